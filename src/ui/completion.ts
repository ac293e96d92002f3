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

export function flagCandidates(flags: Flags): Candidate[] {
  return Object.entries(flags).flatMap(([name, { short, text, isHidden }]): Candidate[] => {
    if (isHidden) return [];
    const spellings = short ? [flagText(name), `-${short}`] : [flagText(name)];
    return spellings.map((spelling) => [spelling, text]);
  });
}

export function printWords(candidates: readonly Candidate[], current: string): void {
  const lines = candidates
    .filter(([word]) => word.startsWith(current))
    .map((parts) => `${parts.join('\t')}\n`);
  writeOut(`words\n${lines.join('')}`);
}
