/** Selects the global flags that apply to a command, for its help and its completion. */
import type { Command } from './command.ts';
import type { Flags } from './flags.ts';

/** Returns those of `globals` that the command uses and does not override. Without a command, it returns all. */
export function inheritedFlags(globals: Flags, command: Omit<Command, 'run'> | undefined): Flags {
  if (!command) return globals;
  const { flags, formats, unusedFlags = [], isInEtcdutl } = command;
  const omitted = new Set([...Object.keys(flags), ...unusedFlags]);
  if (!isInEtcdutl) omitted.add('compat');
  if (formats?.includes('json') === false) omitted.add('json');
  if (formats && formats.length < 2) omitted.add('write-out');
  return Object.fromEntries(
    Object.entries(globals)
      .filter(([name]) => !omitted.has(name))
      .map(([name, flag]) => [name, name === 'write-out' && formats ? { ...flag, words: formats } : flag]),
  );
}
