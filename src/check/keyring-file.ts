/** Reads the EncryptionConfiguration of an API server. No error quotes the file, because it holds keys. */
import { readFileSync } from 'node:fs';
import { ioError } from '../base/fs/io-error.ts';
import { UsageError } from '../errors.ts';
import { Keyring } from '../format/kube/encryption.ts';
import type { JsonValue } from '../format/proto/json-ids.ts';
import { parseYaml } from '../format/yaml.ts';

const KEYRING_HINT = "pass the file of the API server's --encryption-provider-config";

/** Throws `io.` errors, and `usage` if the file is not such a configuration. */
export function readKeyring(path: string): Keyring {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw ioError(error, { operation: 'open', path });
  }
  let keyring: Keyring;
  try {
    keyring = new Keyring(parseYaml(text, { logLevel: 'error', schema: 'failsafe' }) as JsonValue);
  } catch {
    throw new UsageError('usage', `${path} is neither YAML nor JSON`, { hint: KEYRING_HINT });
  }
  if (keyring.isEmpty) throw new UsageError('usage', `${path} lists no resources`, { hint: KEYRING_HINT });
  return keyring;
}
