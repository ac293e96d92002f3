/** Builds a command line from that of the running command. */
import { argument, pathArgument } from '../bytes/text/shell.ts';
import { formatUntil } from '../state/until-text.ts';
import type { Until } from '../state/until.ts';
import type { CommandCall } from './command.ts';
import { flagText } from './flags.ts';

/** Flags that shape only the output of one run. */
const NOT_REPEATED = ['verbose', 'json', 'write-out'];

/** Returns the command `name` with the operands and flags of `call`, except for the flags in `omitted`. */
export function repeatCommand(
  name: string,
  { operands, given, flags }: Pick<CommandCall, 'operands' | 'given'> & { flags: object },
  omitted: readonly string[],
  until?: Until,
): string {
  const words = [...given].flatMap(([flag, text]) => {
    if (NOT_REPEATED.includes(flag) || omitted.includes(flag)) return [];
    if (flag === 'until' && until) return `${flagText(flag)} ${argument(formatUntil(until))}`;
    const value = (flags as Record<string, unknown>)[flag];
    if (typeof value === 'boolean') return value ? flagText(flag) : [];
    return (Array.isArray(value) ? (value as string[]) : [text]).map(
      (one) => `${flagText(flag)} ${argument(one)}`,
    );
  });
  return ['etcdkit', name, ...operands.map(pathArgument), ...words].join(' ');
}
