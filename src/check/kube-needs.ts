/** The things that a Kubernetes cluster needs besides etcd's data: its encryption keys and its CA. */
import { createHash } from 'node:crypto';
import { fromLatin1, latin1 } from '../base/bytes/order.ts';
import { joinWithAnd, plural } from '../base/text/humanize.ts';
import type { Pacer } from '../base/work/pacer.ts';
import type { Keyring } from '../format/kube/encryption.ts';
import { knownPrefixOf } from '../format/kube/registry.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { encodeRevision } from '../store/mvcc/record.ts';
import { eachRecord } from '../store/mvcc/records.ts';
import type { KubeTraces, NeededKey } from './kube-tally.ts';

const CERTIFICATE = /-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g;
/** Number of keys that a sentence names. */
const KEYS_SHOWN = 5;

export const OLD_KEYS_HINT =
  'use the configuration from the time of the backup; without it, the API server cannot read those objects';

/** The facts of a database that holds Kubernetes objects. */
export interface KubeNeeds {
  /** Estimated time of the last write, from the times in the newest objects. */
  lastWriteAt: string | null;
  /** SHA-256 in hex of each certificate of the cluster's CA. Empty if its ConfigMap is absent or unreadable. */
  caFingerprints: string[];
  /** The keys that the live objects need, the most used first. */
  encryptionKeys: NeededKey[];
}

/** Returns undefined if nothing shows that the rows are those of Kubernetes. Reads only the recent records. */
export async function readKubeNeeds(
  { keys, rootCa, recentRevision }: KubeTraces,
  rows: Pick<BackendView, 'scan'>,
  { pacer, keyring }: { pacer: Pacer; keyring?: Keyring | undefined },
): Promise<KubeNeeds | undefined> {
  const decrypt = (value: Uint8Array, key: Uint8Array): Uint8Array => {
    const plain = keyring?.decrypt(value, key);
    return plain instanceof Uint8Array ? plain : value;
  };
  const recent: Array<{ revision: number; key: string; value: Uint8Array }> = [];
  await eachRecord(
    rows,
    { pacer, report: () => {} },
    (record, row) => {
      const key = latin1(row.value, record.keyStart, record.keyEnd);
      const value = decrypt(row.value.subarray(record.valueStart, record.valueEnd), fromLatin1(key));
      const isObject = knownPrefixOf(key) !== undefined || latin1(value.subarray(0, 4)) === 'k8s\0';
      if (isObject && !record.isTombstone)
        recent.push({ revision: record.main, key, value: Buffer.from(value) });
    },
    { from: encodeRevision(recentRevision, 0) },
  );
  if (recent.length === 0 && keys.length === 0 && !rootCa) return undefined;
  // Loaded on demand, since other data does not need the tables of Kubernetes.
  const { decodeKubeValue } = await import('../format/kube/value.ts');
  const { membersOf } = await import('../format/kube/members.ts');
  const { isLeaseKey, KubeClock, lastChangeTime } = await import('./kube-clock.ts');
  const clock = new KubeClock();
  for (const { revision, key, value } of recent)
    clock.add(revision, lastChangeTime(decodeKubeValue(value).object), isLeaseKey(key));
  const lastMs = clock.dated().at(-1)?.timeMs;
  if (lastMs === undefined && keys.length === 0 && !rootCa) return undefined;
  const configMap = rootCa && decodeKubeValue(decrypt(rootCa.value, rootCa.key)).object;
  const pem = membersOf(configMap?.['data'])['ca.crt'];
  return {
    lastWriteAt: lastMs === undefined ? null : new Date(lastMs).toISOString(),
    caFingerprints: typeof pem === 'string' ? listFingerprints(pem) : [],
    encryptionKeys: keys,
  };
}

/** Returns the SHA-256 in hex of each certificate in a PEM text. */
export function listFingerprints(pem: string): string[] {
  return Array.from(pem.matchAll(CERTIFICATE), ([, body]) =>
    createHash('sha256').update(Buffer.from(body!, 'base64')).digest('hex'),
  );
}

/** Returns whether an API server with the configuration cannot read these objects. */
const isUnusable = ({ status }: NeededKey): boolean => status === 'missing' || status === 'wrong';

function nameKey({ provider, name }: NeededKey): string {
  if (provider === 'identity') return 'the provider identity';
  return provider === 'kms' ? `the KMS ${name}` : `the ${provider} key ${name}`;
}

/** Returns a phrase such as `the aescbc key key1 for 12 objects`. */
export function describeKeys(keys: readonly NeededKey[]): string {
  const phrases = keys.slice(0, KEYS_SHOWN).map((key) => {
    const isUnchecked = key.provider === 'kms' && key.status === 'unchecked';
    const remark = isUnchecked ? ' (not checked)' : key.status === 'decrypted' ? ' (decrypted)' : '';
    return `${nameKey(key)} for ${plural(key.objectCount, 'object')}${remark}`;
  });
  const restCount = keys.length - phrases.length;
  return joinWithAnd(restCount > 0 ? [...phrases, plural(restCount, 'more key')] : phrases);
}

/** Returns a sentence for each key that `file` lacks, or has with another secret. */
export function describeUnusableKeys(keys: readonly NeededKey[], file: string): string[] {
  return keys.filter(isUnusable).map((key) => {
    const objects = plural(key.objectCount, 'object');
    return key.status === 'missing'
      ? `${file} lacks ${nameKey(key)} for ${objects}`
      : `${nameKey(key)} in ${file} does not decrypt ${objects}`;
  });
}
