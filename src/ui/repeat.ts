/** Builds a command line from that of the running command. */
import { argument, option, sh, type ShellText } from '../base/text/shell.ts';
import { formatUntil } from '../recovery/evidence/until-text.ts';
import type { Until } from '../recovery/evidence/until.ts';

/** Flags that shape only the output of one run. */
const NOT_REPEATED = ['verbose', 'quiet', 'json', 'write-out'];

/** Returns the command `name` with the operands and flags of `call`, except for the flags in `omitted`. */
export function repeatCommand(
  name: string,
  {
    operands,
    given,
    flags,
  }: { operands: readonly string[]; given: ReadonlyMap<string, string>; flags: object },
  omitted: readonly string[],
  until?: Until,
): ShellText {
  const words = [...given].flatMap(([flag, text]) => {
    if (NOT_REPEATED.includes(flag) || omitted.includes(flag)) return [];
    if (flag === 'until' && until) return option(flag, formatUntil(until));
    const value = (flags as Record<string, unknown>)[flag];
    if (typeof value === 'boolean') return value ? option(flag) : [];
    return (Array.isArray(value) ? (value as string[]) : [text]).map((item) => option(flag, item));
  });
  return sh`etcdkit ${[name.split(' ').map(argument), operands.map(argument), words]}`;
}
