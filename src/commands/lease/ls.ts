/** `lease ls`: lists the leases of a state and their attached keys. */
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, type FindingSink, findingOf } from '../../errors.ts';
import { type Lease, lease as leaseMessage } from '../../format/proto/leasepb.ts';
import type { Context } from '../../context.ts';
import { readState } from '../../replay/state.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import { leaseWords } from '../../store/mvcc/key-value.ts';
import { LeaseIdSet } from '../../store/schema/lease-ids.ts';
import { OrderedKeys } from '../kv/ordered.ts';

export interface LeaseOptions {
  /** Whether to list the keys of each lease in addition to counting them. */
  hasKeys: boolean;
  walDir: string | undefined;
  report: FindingSink;
}

export interface ListedLease extends Lease {
  keyCount: number;
  /** Sorted keys, decoded as `latin1`. Empty unless `hasKeys` is set. */
  keys: string[];
}

/** Calls `take` for each lease in id order until it returns false. */
export async function listLeases(
  path: string,
  { hasKeys, walDir, report }: LeaseOptions,
  context: Context,
  take: (lease: ListedLease) => boolean,
): Promise<void> {
  const { disk, signal } = context;
  await readState(path, { walDir, report }, context, async ({ rows }) => {
    const pacer = new Pacer({ signal });
    const ids = new LeaseIdSet();
    for (const { id } of leasesOf(rows, report)) {
      const { leaseLow, leaseHigh } = leaseWords(id);
      ids.add(leaseLow, leaseHigh);
    }
    const rank = ({ lease }: KeyEntry): number => {
      const { leaseLow, leaseHigh } = leaseWords(lease);
      return ids.indexOf(leaseLow, leaseHigh);
    };
    const counts = new Uint32Array(ids.count);
    using grouped = hasKeys ? new OrderedKeys(disk, { rank, isDescending: false }) : undefined;
    using directory = await KeyDirectory.read(rows, { disk, pacer, report });
    for (const entry of directory.live()) {
      if (entry.lease === 0n || rank(entry) < 0) continue;
      counts[rank(entry)]!++;
      grouped?.add(entry);
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    const entries = grouped?.entries();
    let index = 0;
    // Findings are ignored here, because the first loop over the leases already reported them.
    for (const lease of leasesOf(rows, () => {})) {
      const keyCount = counts[index++]!;
      const keys = entries ? [...next(entries, keyCount)] : [];
      if (!take({ ...lease, keyCount, keys })) return;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  });
}

function* next(entries: Iterator<KeyEntry, void>, count: number): Generator<string, void> {
  for (let left = count; left > 0; left--) {
    const { value } = entries.next();
    if (value) yield value.key;
  }
}

const ID_SIZE = 8;

function* leasesOf(rows: BackendView, report: FindingSink): Generator<Lease, void> {
  for (const { key, value, at = -1 } of rows.scan('lease')) {
    try {
      const lease = leaseMessage.decode(value);
      if (key.length !== ID_SIZE || Buffer.from(key).readBigInt64BE() !== lease.id)
        throw new CorruptError(
          'schema.lease',
          `lease ${lease.id.toString(16)} is stored under the wrong key`,
        );
      yield lease;
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      const where = { bucket: 'lease', ...(at < 0 ? {} : { offset: at - key.length }) };
      report({ ...findingOf(error), code: 'schema.lease', where });
    }
  }
}
