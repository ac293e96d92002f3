/** The default environment of an operation. */
import { realDisk } from '../bytes/disk/disk.ts';
import type { Context } from '../input/context.ts';

export type { Context, Log } from '../input/context.ts';

const silent = (): void => {};

/** Returns a context that uses the real disk and has no logging or progress reporting. */
export function plainContext(over: Partial<Context> = {}): Context {
  return { log: { debug: silent, info: silent, warn: silent }, disk: realDisk(), ...over };
}
