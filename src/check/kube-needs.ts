/** The things that a Kubernetes cluster needs besides etcd's data: its encryption keys, its CA, its token and its version. */
import { createHash } from 'node:crypto';
import { fromLatin1, latin1 } from '../base/bytes/order.ts';
import { joinWithAnd, plural } from '../base/text/humanize.ts';
import type { Pacer } from '../base/work/pacer.ts';
import type { Keyring } from '../format/kube/encryption.ts';
import { knownPrefixOf } from '../format/kube/registry.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { encodeRevision, RecordView } from '../store/mvcc/record.ts';
import { eachRecord } from '../store/mvcc/records.ts';
import type { KubeTraces, NeededKey, RecordRevision } from './kube-tally.ts';

const CERTIFICATE = /-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g;
/** Number of keys or versions that a sentence names. */
const ITEMS_SHOWN = 5;
const SAMPLED_RECORDS = 1000;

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
  /** The versions of Kubernetes that the live Nodes report, the most used first. Empty if no Node is readable. */
  nodeVersions: NodeVersion[];
  /** For k3s and RKE2, the first 12 hex digits of the SHA-256 of the token that a restore needs. Otherwise empty. */
  tokenHashes: string[];
}

/** The Nodes that report one version of Kubernetes. */
export interface NodeVersion {
  /** Version of the kubelet, such as `v1.33.2`. */
  kubeletVersion: string;
  /** Number of Nodes. */
  nodeCount: number;
}

interface StoredObject {
  revision: number;
  key: string;
  value: Uint8Array;
}

/** Returns undefined if nothing shows that the rows are those of Kubernetes. Reads only the recent records and the Nodes. */
export async function readKubeNeeds(
  { keys, rootCa, recentRevision, lastLease, nodes, tokenHashes }: KubeTraces,
  rows: Pick<BackendView, 'scan' | 'get'>,
  { pacer, keyring }: { pacer: Pacer; keyring?: Keyring | undefined },
): Promise<KubeNeeds | undefined> {
  const decrypt = (value: Uint8Array, key: Uint8Array): Uint8Array => {
    const plain = keyring?.decrypt(value, key);
    return plain instanceof Uint8Array ? plain : value;
  };
  const readObject = ({ main, sub }: RecordRevision): StoredObject | undefined => {
    const record = new RecordView();
    const row = rows.get('key', encodeRevision(main, sub), 'once');
    if (!row || record.decodeValue(row, 0, row.length)) return undefined;
    const key = latin1(row, record.keyStart, record.keyEnd);
    return {
      revision: main,
      key,
      value: decrypt(row.subarray(record.valueStart, record.valueEnd), fromLatin1(key)),
    };
  };
  const recent: StoredObject[] = [];
  await eachRecord(
    rows,
    { pacer, report: () => {} },
    (record, row) => {
      const key = latin1(row.value, record.keyStart, record.keyEnd);
      const value = decrypt(row.value.subarray(record.valueStart, record.valueEnd), fromLatin1(key));
      if (isObject({ key, value }) && !record.isTombstone)
        recent.push({ revision: record.main, key, value: Buffer.from(value) });
    },
    { from: encodeRevision(recentRevision, 0) },
  );
  const lease = lastLease && lastLease.main < recentRevision ? readObject(lastLease) : undefined;
  if (lease && isObject(lease)) recent.unshift(lease);
  const hasTraces = keys.length > 0 || rootCa !== undefined || tokenHashes.length > 0;
  if (recent.length === 0 && nodes.length === 0 && !hasTraces) return undefined;
  // Loaded on demand, since other data does not need the tables of Kubernetes.
  const { decodeKubeletVersion, decodeKubeValue } = await import('../format/kube/value.ts');
  const { membersOf } = await import('../format/kube/members.ts');
  const { isLeaseKey, KubeClock, lastChangeTime } = await import('./kube-clock.ts');
  const clock = new KubeClock();
  for (const { revision, key, value } of recent)
    clock.add(revision, lastChangeTime(decodeKubeValue(value).object), isLeaseKey(key));
  const lastMs = clock.dated().at(-1)?.timeMs;
  const nodeCounts = new Map<string, number>();
  for (const revision of nodes) {
    const node = readObject(revision);
    const version = node && decodeKubeletVersion(node.value);
    if (version) nodeCounts.set(version, (nodeCounts.get(version) ?? 0) + 1);
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
  if (lastMs === undefined && nodeCounts.size === 0 && !hasTraces) return undefined;
  const nodeVersions = Array.from(nodeCounts, ([kubeletVersion, nodeCount]) => ({
    kubeletVersion,
    nodeCount,
  }));
  const configMap = rootCa && decodeKubeValue(decrypt(rootCa.value, rootCa.key)).object;
  const pem = membersOf(configMap?.['data'])['ca.crt'];
  return {
    lastWriteAt: lastMs === undefined ? null : new Date(lastMs).toISOString(),
    caFingerprints: typeof pem === 'string' ? listFingerprints(pem) : [],
    encryptionKeys: keys,
    nodeVersions: nodeVersions.sort((a, b) => b.nodeCount - a.nodeCount),
    tokenHashes,
  };
}

/** Returns whether the first records include an object of Kubernetes. It is for a decision before all records are read. */
export async function holdsObjects(rows: Pick<BackendView, 'scan'>, pacer: Pacer): Promise<boolean> {
  let isFound = false;
  let count = 0;
  await eachRecord(rows, { pacer, report: () => {} }, (record, { value }) => {
    const key = latin1(value, record.keyStart, record.keyEnd);
    isFound = isObject({ key, value: value.subarray(record.valueStart, record.valueEnd) });
    return !isFound && ++count < SAMPLED_RECORDS;
  });
  return isFound;
}

function isObject({ key, value }: Omit<StoredObject, 'revision'>): boolean {
  return knownPrefixOf(key) !== undefined || latin1(value.subarray(0, 4)) === 'k8s\0';
}

/** Returns the only version, or a phrase such as `v1.33.2 on 3 nodes and v1.32.6 on 1 node`. */
export function describeNodeVersions(versions: readonly NodeVersion[]): string {
  if (versions.length === 1) return versions[0]!.kubeletVersion;
  const phrases = versions
    .slice(0, ITEMS_SHOWN)
    .map(({ kubeletVersion, nodeCount }) => `${kubeletVersion} on ${plural(nodeCount, 'node')}`);
  const restCount = versions.length - phrases.length;
  return joinWithAnd(restCount > 0 ? [...phrases, plural(restCount, 'more version')] : phrases);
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

/** Returns a phrase such as `the aescbc key key1 for 12 objects`. It is empty if neither a key nor a token is needed. */
export function describeNeeds(needs: KubeNeeds | null): string {
  const { encryptionKeys: keys = [], tokenHashes = [] } = needs ?? {};
  const phrases = keys.slice(0, ITEMS_SHOWN).map((key) => {
    const isUnchecked = key.provider === 'kms' && key.status === 'unchecked';
    const remark = isUnchecked ? ' (not checked)' : key.status === 'decrypted' ? ' (decrypted)' : '';
    return `${nameKey(key)} for ${plural(key.objectCount, 'object')}${remark}`;
  });
  const restCount = keys.length - phrases.length;
  if (restCount > 0) phrases.push(plural(restCount, 'more key'));
  const hashes = tokenHashes.slice(0, ITEMS_SHOWN).join(' or ');
  if (hashes) phrases.push(`the server token of k3s or RKE2 (hash ${hashes})`);
  return phrases.length > 0 ? joinWithAnd(phrases) : '';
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
