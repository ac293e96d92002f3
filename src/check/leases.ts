/** Checks the rows of bucket `lease`. The key is an 8-byte id, and the value is a leasepb.Lease with the same id. */
import { plural } from '../base/text/humanize.ts';
import { compareBytes } from '../base/bytes/order.ts';
import { ToolError } from '../errors.ts';
import type { BoltFile } from '../format/bolt/file.ts';
import type { Page } from '../format/bolt/page.ts';
import { lease } from '../format/proto/leasepb.ts';
import { TTL_MAX } from '../store/apply/leases.ts';
import type { LeaseIdSet } from '../store/schema/lease-ids.ts';

const ID_SIZE = 8;

/** Adds the lease ids of a leaf to `ids`, and reports malformed rows to the checker. */
export function checkLeaseRows(page: Page, ids: LeaseIdSet, bolt: BoltFile): void {
  for (let i = 0; i < page.count; i++) {
    const at = page.keyStart(i) - page.start;
    const problem = addLease(page, i, ids);
    if (problem) bolt.checker.found('schema.lease', page, problem, at);
  }
}

function addLease(page: Page, index: number, ids: LeaseIdSet): string | undefined {
  const key = page.key(index);
  if (key.length !== ID_SIZE) return `a lease id has ${key.length} bytes, expected ${ID_SIZE}`;
  const view = new DataView(key.buffer, key.byteOffset, ID_SIZE);
  ids.add(view.getUint32(4), view.getUint32(0));
  const id = view.getBigInt64(0);
  try {
    const value = page.value(index);
    const row = lease.decode(value);
    if (row.id !== id)
      return `lease ${id.toString(16)} is stored with the different id ${row.id.toString(16)}`;
    if (row.ttl <= 0n) return `lease ${id.toString(16)} has a time to live of ${row.ttl} s`;
    if (row.ttl > TTL_MAX)
      return `lease ${id.toString(16)} has a time to live of ${row.ttl} s, above etcd's maximum of ${TTL_MAX} s`;
    const { ttl, remainingTtl } = row;
    const isCanonical = compareBytes(lease.encode({ id, ttl, remainingTtl }), value) === 0;
    return isCanonical
      ? undefined
      : `the row of lease ${id.toString(16)} holds fields that etcd does not write`;
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    return `the row of lease ${id.toString(16)} does not decode: ${error.message}`;
  }
}

/** A restore keeps the leases, because a holder that is still running would not notice their end. */
export function describeLeasedKeys(count: number | null): string[] {
  if (!count) return [];
  const keys = `${plural(count, 'key')} with a lease ${count === 1 ? 'returns' : 'return'}`;
  return [`${keys}: a lock or a leader's key names its holder of that time, until the lease expires`];
}
