/** Hints for an invalid command line. It may have a typo, or be meant for etcd or etcdctl. */
import { UsageError } from '../errors.ts';
import { flagText } from '../ui/flags.ts';
import { GLOBAL_FLAGS } from '../ui/shared-flags.ts';
import { COMMAND_NAMES, loadCommand, commandVerb } from './commands.ts';
import { findCtlCommand } from '../commands/ctl/line.ts';
import { CTL_COMMANDS } from '../commands/ctl/table.ts';
import { parseFlags, type CommandSelection, unknownCommand } from '../ui/parser.ts';
import { similarNames } from '../ui/suggest.ts';

/** Returns the error of the command line, with a hint at the command that it may mean. */
export async function withSuggestion(
  problem: UsageError,
  argv: readonly string[],
  { path, unknown }: CommandSelection,
): Promise<UsageError> {
  if (await hasOnlyServerFlags(argv))
    return new UsageError('usage', 'etcdkit needs a command', {
      hint: `to start a server with the flags of etcd, put serve before them; run etcdkit serve ${flagText('help')}`,
    });
  const ctl = findCtlCommand(argv, CTL_COMMANDS, 'etcdkit ctl');
  const ctlName = ['ctl', ...ctl.path].join(' ');
  if (unknown) {
    const withNoun = path.length === 0 ? commandsWithVerb(unknown.word) : [];
    const inCtl = ctl.path.length > path.length ? [ctlName] : [];
    const named = [...withNoun, ...inCtl];
    const isInFull = withNoun.length > 0 || ctl.path.includes(unknown.word);
    const similar = isInFull ? [] : similarNames(unknown.word, unknown.choices);
    return unknownCommand(unknown.word, ['etcdkit', ...path], similar.length > 0 ? similar : named);
  }
  if (ctl.problem) return problem;
  return new UsageError('usage', problem.message, {
    hint: `to use a running cluster, put ctl before the command; run etcdkit ${ctlName} ${flagText('help')}`,
  });
}

/** Returns whether the line has a flag of `serve`, and no word that could be a command. */
async function hasOnlyServerFlags(argv: readonly string[]): Promise<boolean> {
  const { flags: own, hasGoFlags } = await loadCommand('serve');
  const { words, flags } = parseFlags(argv, { ...GLOBAL_FLAGS, ...own }, [], hasGoFlags);
  const isOwn = (name: string): boolean => Object.hasOwn(own, name) && !Object.hasOwn(GLOBAL_FLAGS, name);
  return words.length === 0 && flags.some(({ name }) => isOwn(name));
}

function commandsWithVerb(word: string): string[] {
  const verb = word === 'list' ? 'ls' : word;
  return COMMAND_NAMES.filter((name) => commandVerb(name) === verb);
}
