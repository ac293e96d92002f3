/** The home directory of the user. */
import { homedir } from 'node:os';

/** Returns whether there is one. A user in a container often has none. */
export function hasHome(): boolean {
  try {
    return homedir() !== '';
  } catch {
    return false;
  }
}
