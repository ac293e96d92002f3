/** The options and the inputs that `kv restore` refuses before it writes. */
import { latin1, showBytes } from '../../base/bytes/order.ts';
import { isEtcdError } from '../../client/kv.ts';
import { CorruptError, type Finding, RefusedError, throwDamage, UsageError } from '../../errors.ts';
import { parseRegistryKey } from '../../format/kube/registry.ts';
import { decodeKubeHead } from '../../format/kube/value.ts';
import type { State } from '../../state/state.ts';
import { schemaOfView } from '../../datadir/schema-reader.ts';
import { hasCorruptAlarm } from '../../store/schema/state.ts';
import { describePart } from '../../store/schema/origin.ts';
import { contradiction, flagText } from '../../ui/flags.ts';
import type { KvRestoreOptions } from './types.ts';

/** Returns the condition for a write. Throws `usage` for options that do not fit together. */
export function readGuard(options: KvRestoreOptions): NonNullable<KvRestoreOptions['if']> {
  const { deleteExtra, previewRev, dryRun } = options;
  const guard = options.if ?? (deleteExtra ? 'unchanged' : 'absent');
  if (deleteExtra && guard !== 'unchanged')
    throw new UsageError('usage', `${flagText('delete-extra')} cannot be used with --if ${guard}`);
  if (guard === 'any' && previewRev !== undefined) {
    throw new UsageError('usage', '--if any writes without a guard, so it takes no --preview-rev', {
      hint: 'pass --if unchanged to protect the changes since the preview',
    });
  }
  if (guard === 'unchanged' && previewRev === undefined && !dryRun) {
    const flag = deleteExtra ? flagText('delete-extra') : '--if unchanged';
    throw new UsageError('usage', `${flag} needs --preview-rev, the revision of a reviewed preview`, {
      hint: 'add --dry-run, which prints the preview and the complete command',
    });
  }
  return guard;
}

/** Throws `usage` unless the prefixes suit `toPrefix` and `deleteExtra`. An unset shell variable must not select all keys. */
export function assertPrefixes(
  key: string,
  { prefix, rangeEnd, toPrefix, deleteExtra }: KvRestoreOptions,
): void {
  if (toPrefix === undefined && !deleteExtra) return;
  const name = deleteExtra ? 'delete-extra' : 'to-prefix';
  if (rangeEnd !== undefined) throw contradiction(name, 'range-end');
  if (!prefix) throw new UsageError('usage', `${flagText(name)} needs ${flagText('prefix')}`);
  if (toPrefix === '')
    throw new UsageError('usage', `${flagText('to-prefix')} needs a value that is not empty`);
  if (deleteExtra && key === '')
    throw new UsageError('usage', `${flagText('delete-extra')} needs a prefix that is not empty`);
}

export function assertNoDamage(finding: Finding | undefined, path: string): void {
  if (!finding) return;
  // A recovery cannot find the changed byte, so this needs the usual advice.
  if (finding.code === 'backup.digest') throwDamage(finding);
  throw new CorruptError(finding.code, `${path} may have wrong or old keys: ${finding.message}`, {
    hint: 'write a sound backup with etcdkit recover first, and restore the keys from that',
  });
}

/** Throws `kv.incomplete` if the input may lack a key of the prefix, which would then be deleted as an extra one. */
export function assertComplete(
  { path, origin, rows }: State,
  prefix: string,
  { isEmpty }: { isEmpty: boolean },
): void {
  const isCovered = prefix.startsWith(origin?.prefix ?? '');
  const reasons = [
    origin?.isLossy && 'comes from a partial recovery',
    origin?.doubt !== undefined && `is in doubt: ${origin.doubt}`,
    hasCorruptAlarm(schemaOfView(rows, path)) && 'has the alarm CORRUPT',
    !isCovered && describePart(origin!.prefix!),
    isEmpty && `has no key with the prefix ${showBytes(Buffer.from(prefix))}`,
  ];
  const reason = reasons.find(Boolean);
  if (!reason) return;
  throw new RefusedError('kv.incomplete', `nothing was deleted: ${path} ${reason}`, {
    hint: `use an input that has the whole prefix, or leave out ${flagText('delete-extra')}`,
  });
}

/** Returns whether an API server has stored the key, also under a prefix of its own. `key` is `latin1`. */
export function isKubeObject(key: string, value: Uint8Array): boolean {
  const { encoding, apiVersion, creationTimestamp, name } = decodeKubeHead(value);
  // A registry of services can have a prefix of that name too.
  const place = parseRegistryKey(key);
  if (place && (place.kind !== undefined || apiVersion !== undefined || encoding === 'cbor')) return true;
  if (encoding === 'protobuf' || encoding === 'encrypted') return true;
  return apiVersion !== undefined && creationTimestamp !== undefined && key.endsWith(`/${name}`);
}

const KUBE_REFUSALS = {
  'to-prefix': ['its value names its own key', 'write its manifest with etcdkit k8s extract'],
  'delete-extra': ['only the API server can clean up after it', 'roll back with etcdkit k8s diff --revert'],
} as const;

/** Throws `kv.kubernetes` for a Kubernetes object. */
export function assertPlainKey(
  flag: keyof typeof KUBE_REFUSALS,
  { key, value }: { key: Uint8Array; value: Uint8Array },
): void {
  if (!isKubeObject(latin1(key), value)) return;
  const [reason, hint] = KUBE_REFUSALS[flag];
  const message = `${flagText(flag)} refuses ${showBytes(key)}: it is a Kubernetes object, and ${reason}`;
  throw new RefusedError('kv.kubernetes', message, { hint });
}

/** Returns `kv.preview`. */
export const refuseReview = (reason: string, cause?: unknown): RefusedError =>
  new RefusedError('kv.preview', `nothing was written: ${reason}`, {
    hint: 'review a new preview: replace --preview-rev and --preview-id with --dry-run',
    cause,
  });

/** Runs a read at the revision of the preview. Throws `kv.preview` if that is compacted. */
export async function readReviewed<T>(revision: number, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    if (!isEtcdError(error, 'has been compacted')) throw error;
    throw refuseReview(
      `revision ${revision} is compacted, so the changes since the preview are unknown`,
      error,
    );
  }
}
