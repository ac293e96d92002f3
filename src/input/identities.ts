/** Reads the secret keys of age from a file. */
import { UsageError } from '../errors.ts';
import { readTextFile } from '../base/fs/small-file.ts';

const SECRET_START = 'AGE-SECRET-KEY-';

/** Throws `usage` for a secret key in the place of a path, which any later message would repeat. */
export function assertNotSecretKey(path: string): void {
  if (path.includes(SECRET_START))
    throw new UsageError('usage', 'an argument holds a secret key of age', {
      hint: 'pass the path of its file to --identity',
    });
}

/** Throws `io.` errors, and `usage` if the file holds no such key. */
export function readIdentities(path: string): string[] {
  assertNotSecretKey(path);
  const lines = readTextFile(path).split(/[\r\n]/);
  const keys = lines.map((line) => line.trim()).filter((line) => line.startsWith(SECRET_START));
  if (keys.length > 0) return keys;
  throw new UsageError('usage', `${path} holds no secret key of age`, {
    hint: 'pass the file that age-keygen wrote; SSH keys, plugins and passphrases need the age program',
  });
}
