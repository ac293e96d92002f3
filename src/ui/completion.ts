/** The requests of the shell's completion, and the lines that answer them. */
import { type Flags, flagText } from './flags.ts';
import { writeOut } from './output.ts';

type Candidate = readonly [word: string, description?: string];

/** A partial command line that a shell asks to complete. */
export interface CompletionRequest {
  /** Complete words after the program name. */
  words: readonly string[];
  /** Word under the cursor; may be empty. */
  current: string;
}

/**
 * Reads `__complete --current=WORD WORDS...`, and returns undefined for any other command line. The current word is
 * passed as a flag because PowerShell drops empty arguments.
 */
export function readCompletionRequest([first, current = '', ...words]: readonly string[]):
  | CompletionRequest
  | undefined {
  return first === '__complete' ? { words, current: current.replace(/^--current=/, '') } : undefined;
}

function flagCandidates(flags: Flags): Candidate[] {
  return Object.entries(flags).flatMap(([name, { short, text, isHidden }]): Candidate[] => {
    if (isHidden) return [];
    const spellings = short ? [flagText(name), `-${short}`] : [flagText(name)];
    return spellings.map((spelling) => [spelling, text]);
  });
}

/** Returns the words to parse. For a current word such as `--flag=val`, they end with that flag. */
export function wordsToParse(request: CompletionRequest): readonly string[] {
  const flag = findInlineFlag(request);
  return flag ? [...request.words, flag] : request.words;
}

function findInlineFlag({ words, current }: CompletionRequest): string | undefined {
  return words.includes('--') ? undefined : /^(--[^=]+)=/.exec(current)?.[1];
}

/** Prints the candidates if the current word is a flag or the value of `pendingFlag`. Returns whether it is. */
export function completeFlag(
  request: CompletionRequest,
  flags: Flags,
  pendingFlag: string | undefined,
): boolean {
  const { words, current } = request;
  if (pendingFlag === undefined) {
    const isFlag = current.startsWith('-') && !words.includes('--');
    if (isFlag) printWords(flagCandidates(flags), current);
    return isFlag;
  }
  const inlineFlag = findInlineFlag(request);
  const values = flags[pendingFlag]?.words?.map((value): Candidate => [
    inlineFlag ? `${inlineFlag}=${value}` : value,
  ]);
  if (values) printWords(values, current);
  else writeOut('files\n');
  return true;
}

export function printWords(candidates: readonly Candidate[], current: string): void {
  const lines = candidates
    .filter(([word]) => word.startsWith(current))
    .map((parts) => `${parts.join('\t')}\n`);
  writeOut(`words\n${lines.join('')}`);
}
