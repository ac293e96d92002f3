/** Reads the EncryptionConfiguration of an API server, from a file or from a bundle. No error quotes the file, because it holds keys. */
import { UsageError } from '../errors.ts';
import { Keyring } from '../format/kube/encryption.ts';
import type { JsonValue } from '../format/proto/json-ids.ts';
import { parseGoYaml } from '../format/yaml.ts';
import { decodeText, readTextFile } from '../base/fs/small-file.ts';
import { joinWithAnd } from '../base/text/humanize.ts';
import { INCLUDED_DIRECTORY } from '../format/archive/entry-name.ts';
import { textAt } from '../format/kube/members.ts';
import type { IncludedFiles } from '../input/included-files.ts';

const KIND = 'EncryptionConfiguration';
const KIND_FIELD = new RegExp(`\\bkind["']?\\s*:\\s*["']?${KIND}\\b`);
const KEYRING_HINT = "pass the file of the API server's --encryption-provider-config";

/** Keys, and their origin as the subject of a sentence. */
export interface LabeledKeyring {
  keyring: Keyring;
  label: string;
}

/** Throws `io.` errors, and `usage` if the file is not such a configuration. */
export function readKeyring(path: string): Keyring {
  const { value, fault } = parseGoYaml(readTextFile(path));
  if (fault !== undefined)
    throw new UsageError('usage', `cannot read ${path}: ${fault}`, { hint: KEYRING_HINT });
  const keyring = new Keyring(value as JsonValue);
  if (keyring.isEmpty) throw new UsageError('usage', `${path} lists no resources`, { hint: KEYRING_HINT });
  return keyring;
}

/** Returns undefined unless the file has the kind of such a configuration. One that does not parse has no keys. */
export function decodeEncryptionConfiguration(bytes: Uint8Array): JsonValue | undefined {
  const text = decodeText(bytes);
  if (!KIND_FIELD.test(text)) return undefined;
  const { value, fault } = parseGoYaml(text);
  if (fault !== undefined) return {};
  return textAt(value as JsonValue, 'kind') === KIND ? (value as JsonValue) : undefined;
}

/** Adds the configurations among the files of `backup --include` to `keyring`. Returns undefined if there is none. */
export function findIncludedKeys(files: IncludedFiles, keyring = new Keyring()): LabeledKeyring | undefined {
  const paths: string[] = [];
  for (const [name, bytes] of files) {
    const configuration = decodeEncryptionConfiguration(bytes);
    if (configuration === undefined) continue;
    keyring.add(configuration);
    paths.push(name.slice(INCLUDED_DIRECTORY.length));
  }
  if (paths.length === 0) return undefined;
  return { keyring, label: `the included ${paths.length > 1 ? 'set of ' : ''}${joinWithAnd(paths)}` };
}
