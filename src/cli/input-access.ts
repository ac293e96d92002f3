/** Reads the global flags that are needed to reach an input. */
import { readFileSync } from 'node:fs';
import { ioError } from '../bytes/disk/io-error.ts';
import { UsageError } from '../errors.ts';
import type { Context } from '../input/context.ts';
import type { CommandCall } from './command.ts';

const SECRET_KEY = /^AGE-SECRET-KEY-/m;

/** Throws if an identity file is unreadable, or holds no secret key of age. */
export function inputAccessOf({
  flags,
  given,
}: Pick<CommandCall, 'flags' | 'given'>): Pick<Context, 'identities' | 'networkTimeoutMs'> {
  return {
    identities: flags.identity.flatMap(readIdentities),
    // The default of the flag is meant for a lock, and is too short for a network.
    networkTimeoutMs: given.has('timeout') ? flags.timeout : undefined,
  };
}

function readIdentities(path: string): string[] {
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
