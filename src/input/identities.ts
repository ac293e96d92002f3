/** Reads the secret keys of age from a file. */
import { readFileSync } from 'node:fs';
import { ioError } from '../bytes/disk/io-error.ts';
import { UsageError } from '../errors.ts';

const SECRET_KEY = /^AGE-SECRET-KEY-/m;

/** Throws `io.` errors, and `usage` if the file holds no such key. */
export function readIdentities(path: string): string[] {
  if (SECRET_KEY.test(path))
    throw new UsageError('usage', '--identity takes the path of a file, and not the secret key itself');
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw ioError(error, { operation: 'open', path });
  }
  const keys = text.split('\n').flatMap((line) => (SECRET_KEY.test(line.trim()) ? line.trim() : []));
  if (keys.length > 0) return keys;
  throw new UsageError('usage', `${path} holds no secret key of age`, {
    hint: 'pass the file that age-keygen wrote; SSH keys, plugins and passphrases need the age program',
  });
}
