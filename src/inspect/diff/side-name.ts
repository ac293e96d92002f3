/** Parses `FILE@REVISION`. */
import { existsLocally } from '../../input/operand.ts';

/** Splits a side's name into path and revision. Revision 0 means the newest. */
export function parseSide(name: string): { path: string; revision: number } {
  const [, path = name, revision = '0'] =
    (existsLocally(name) ? undefined : /^(.+)@(\d+)$/s.exec(name)) ?? [];
  return { path, revision: Number(revision) };
}
