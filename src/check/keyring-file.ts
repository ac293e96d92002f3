/** Reads the EncryptionConfiguration of an API server. No error quotes the file, because it holds keys. */
import { UsageError } from '../errors.ts';
import { Keyring } from '../format/kube/encryption.ts';
import type { JsonValue } from '../format/proto/json-ids.ts';
import { parseGoYaml } from '../format/yaml.ts';
import { readTextFile } from '../base/fs/small-file.ts';

const KEYRING_HINT = "pass the file of the API server's --encryption-provider-config";

/** Throws `io.` errors, and `usage` if the file is not such a configuration. */
export function readKeyring(path: string): Keyring {
  const { value, fault } = parseGoYaml(readTextFile(path));
  if (fault !== undefined)
    throw new UsageError('usage', `cannot read ${path}: ${fault}`, { hint: KEYRING_HINT });
  const keyring = new Keyring(value as JsonValue);
  if (keyring.isEmpty) throw new UsageError('usage', `${path} lists no resources`, { hint: KEYRING_HINT });
  return keyring;
}
