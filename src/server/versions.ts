/** Reads and writes the versions stored in the database: cluster, storage and downgrade target. */
import { latin1 } from '../base/bytes/order.ts';
import type { Backend } from '../store/backend/backend.ts';
import { CLUSTER_VERSION, DOWNGRADE } from '../store/schema/buckets.ts';
import { decodeDowngrade, type Downgrade } from '../store/schema/state.ts';
import { formatFull, type MinorVersion, parseVersion, traitsOf } from '../store/versions.ts';

const STORAGE_VERSION = Buffer.from('storageVersion');
const TERM = Buffer.from('term');

/** Returns the cluster version, or undefined if it is not set. */
export function clusterVersionOf(backend: Backend): MinorVersion | undefined {
  const value = backend.get('cluster', Buffer.from(CLUSTER_VERSION));
  return value && parseVersion(latin1(value));
}

/** Returns the stored storage version, such as `3.6.0`, or an empty string. */
export function storedVersionOf(backend: Backend): string {
  const value = backend.get('meta', STORAGE_VERSION);
  return value ? latin1(value) : '';
}

/** Returns the stored or inferred storage version, or an empty string. etcd v3.6 server/storage/schema. */
export function storageVersionOf(backend: Backend): string {
  const stored = storedVersionOf(backend);
  if (stored !== '') return stored;
  return backend.get('meta', TERM) ? '3.5.0' : '';
}

/** Sets the storage version. The schemas of 3.5 to 3.7 differ only in this row. */
export function setStorageVersion(backend: Backend, version: MinorVersion): void {
  if (traitsOf(version).hasStorageVersion)
    backend.put('meta', STORAGE_VERSION, Buffer.from(formatFull(version)));
  else backend.delete('meta', STORAGE_VERSION);
}

/** Returns the current or most recent downgrade. */
export function downgradeOf(backend: Backend): Downgrade {
  const value = backend.get('cluster', Buffer.from(DOWNGRADE));
  return value ? decodeDowngrade(value) : { targetVersion: '', isEnabled: false };
}
