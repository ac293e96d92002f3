/** Help and shell completion of `ctl`. */
import { completeFlag, type CompletionRequest, printWords, wordsToParse } from '../../ui/completion.ts';
import { describeCommand, describeFlags, exampleText, helpParser } from '../../ui/help.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { inheritedFlags } from '../../ui/global-flags.ts';
import { writeOut } from '../../ui/output.ts';
import { RESPONSE_FORMATS } from './formats.ts';
import { CTL_FLAGS } from './global-flags.ts';
import { commandsUnder, type CtlLine, findCtlCommand, wordsAfter } from './line.ts';
import { CTL_COMMANDS, CTL_GROUPS } from './table.ts';

/** Returns the words that can follow `path`, each with its summary. */
function listCtlWords(path: readonly string[]): [word: string, summary: string][] {
  return wordsAfter(path, CTL_COMMANDS).map((word) => {
    const name = [...path, word].join(' ');
    return [word, CTL_COMMANDS.find((command) => command.name === name)?.summary ?? CTL_GROUPS[name]!];
  });
}

/** Returns the global flags that apply to a command. Most commands print one response. */
function selectFlags(command: CtlLine['command']): Flags {
  return inheritedFlags(CTL_FLAGS, command && { formats: RESPONSE_FORMATS, ...command });
}

/** Returns the help text of a command, a group or `ctl` itself. */
export async function ctlHelpText({ command, path }: CtlLine, program: string): Promise<string> {
  const words = [program, ...path].join(' ');
  const help = helpParser().scriptName(words);
  let footer;
  if (command) footer = describeCommand(help, command, program);
  else {
    help.usage(`${words} <command> [flags]\n\n${CTL_GROUPS[path.join(' ')]!}`);
    for (const [word, summary] of listCtlWords(path)) help.command(word, summary);
    const examples = exampleText(commandsUnder(path, CTL_COMMANDS).slice(0, 3), program);
    footer = `${examples}\nRun ${words} <command> ${flagText('help')} for details on a command.\n`;
  }
  describeFlags(
    help,
    selectFlags(command),
    'Global flags (also as variables, such as ETCDCTL_DIAL_TIMEOUT):',
  );
  return `${await help.getHelp()}\n\n${footer}`;
}

/** Prints the candidates for the current word, in the format of `cli/completions.ts`. */
export function printCtlCompletions(request: CompletionRequest): void {
  const { words, current } = request;
  if (words.includes('--')) return writeOut('files\n');
  const { command, path, pendingFlag } = findCtlCommand(wordsToParse(request), CTL_COMMANDS, '');
  if (completeFlag(request, { ...selectFlags(command), ...command?.flags }, pendingFlag)) return;
  return printWords(
    command ? (command.operands.words ?? []).map((word) => [word]) : listCtlWords(path),
    current,
  );
}
