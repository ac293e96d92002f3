/** Restores the bytes of arguments that are not UTF-8. Node replaces them with U+FFFD, which would name another key. */
import { readFileSync } from 'node:fs';
import { isFile } from '../../base/fs/directory.ts';
import { decodeString, hasRawBytes } from '../../base/text/go-text.ts';
import { CtlError } from './exit.ts';

const COMMAND_LINE = '/proc/self/cmdline';
const ENVIRONMENT = '/proc/self/environ';

type Variables = Readonly<Record<string, string | undefined>>;

/** Returns the arguments in the form of `decodeString`. Throws if this system does not show their bytes. */
export function exactArguments(argv: readonly string[]): readonly string[] {
  if (!argv.some(isReplaced)) return argv;
  const originals = wordsIn(COMMAND_LINE).filter((word) => isReplaced(word.toString()));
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

/** Like {@link exactArguments}, for the variables of etcdctl. One whose bytes are not visible stays as it is. */
export function exactVariables(environment: Variables): Variables {
  const names = Object.keys(environment).filter(
    (name) => name.startsWith('ETCDCTL_') && isReplaced(environment[name] ?? ''),
  );
  const entries = names.length > 0 ? wordsIn(ENVIRONMENT) : [];
  const exact = names.flatMap((name) => {
    const entry = entries.find((bytes) => bytes.toString() === `${name}=${environment[name]}`);
    return entry ? [[name, decodeString(entry.subarray(name.length + 1))] as const] : [];
  });
  return { ...environment, ...Object.fromEntries(exact) };
}

function wordsIn(path: string): Buffer[] {
  const words = isFile(path) ? readFileSync(path, 'latin1').split('\0') : [];
  return words.map((word) => Buffer.from(word, 'latin1'));
}

const isReplaced = (word: string): boolean => word.includes('\ufffd');

/** Rejects words that Node would change on their way to the operating system. */
export function assertUtf8(words: readonly string[]): void {
  if (words.some(hasRawBytes))
    throw new CtlError('badArguments', 'a path, a command and the name of its lock must be UTF-8');
}
