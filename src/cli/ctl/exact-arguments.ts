/** Restores the bytes of arguments that are not UTF-8. Node replaces them with U+FFFD, which would name another key. */
import { readFileSync } from 'node:fs';
import { isFile } from '../../bytes/disk/directory.ts';
import { decodeString, hasRawBytes } from '../../bytes/text/go-text.ts';
import { CtlError } from './exit.ts';

const COMMAND_LINE = '/proc/self/cmdline';

/** Returns the arguments in the form of `decodeString`. Throws if this system does not show their bytes. */
export function exactArguments(argv: readonly string[]): readonly string[] {
  if (!argv.some(isReplaced)) return argv;
  const words = isFile(COMMAND_LINE) ? readFileSync(COMMAND_LINE, 'latin1').split('\0') : [];
  const originals = words
    .map((word) => Buffer.from(word, 'latin1'))
    .filter((word) => isReplaced(word.toString()));
  originals.splice(0, Math.max(0, originals.length - argv.filter(isReplaced).length));
  return argv.map((word) => {
    if (!isReplaced(word)) return word;
    const original = originals.shift();
    if (original?.toString() === word) return decodeString(original);
    throw new CtlError('badArguments', 'an argument must be UTF-8 on this system, without U+FFFD', {
      hint: 'pass a value on standard input, and a key in txn as "\\xff"',
    });
  });
}

const isReplaced = (word: string): boolean => word.includes('\ufffd');

/** Rejects words that Node would change on their way to the operating system. */
export function assertUtf8(words: readonly string[]): void {
  if (words.some(hasRawBytes)) throw new CtlError('badArguments', 'a path or a command must be UTF-8');
}
