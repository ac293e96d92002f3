/** `lease ls`: lists the leases of a state and their attached keys. */
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, type FindingSink, findingOf } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { type Lease, lease as leaseMessage } from '../../format/proto/leasepb.ts';
import type { Context } from '../../context.ts';
import { readState } from '../../state/state.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import { leaseWords } from '../../store/mvcc/key-value.ts';
import { LeaseIdSet } from '../../store/schema/lease-ids.ts';
import type { WithItems } from '../../ui/operation.ts';
import { shownText } from '../../base/text/shown-text.ts';
import { OrderedKeys } from '../../inspect/keys/ordered.ts';
import type { SchemaOptions } from '../../ui/state-options.ts';

/** The options of `leaseLs`. */
export interface LeaseLsOptions extends SchemaOptions {
  /** Lists the keys of each lease in addition to counting them. */
  keys?: boolean | undefined;
}

/** A lease. */
export interface LeaseLsItem {
  /** Id of the lease. */
  id: string;
  /** The granted time to live. */
  ttlMs: number;
  /** The time that was left at the last checkpoint, if one was stored. */
  remainingTtlMs: number | null;
  /** Number of live keys that are attached to the lease. */
  keyCount: number;
  /** These keys in byte order, with the option `keys`. A key that is not printable is escaped as in Go. */
  keys: string[] | null;
}

export async function leaseLs(
  path: string,
  { keys: hasKeys, walDir, onFinding: report, onItem }: WithItems<LeaseLsOptions, LeaseLsItem>,
  context: Context,
): Promise<void> {
  const { disk, signal } = context;
  await readState(path, { walDir, report, takesNewest: true }, context, async ({ rows }) => {
    const pacer = new Pacer({ signal, progress: context.progress?.('reading') });
    const ids = new LeaseIdSet();
    for (const { id } of readLeases(rows, report)) {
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
    for (const { id, ttl, remainingTtl } of readLeases(rows, () => {})) {
      const keyCount = counts[index++]!;
      const lease = {
        id: formatId(BigInt.asUintN(64, id)),
        ttlMs: ttl * 1000,
        remainingTtlMs: remainingTtl > 0 ? remainingTtl * 1000 : null,
        keyCount,
        keys: entries ? [...takeKeys(entries, keyCount)] : null,
      };
      if (!(await onItem(lease))) return;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  });
}

function* takeKeys(entries: Iterator<KeyEntry, void>, count: number): Generator<string, void> {
  for (let left = count; left > 0; left--) {
    const { value } = entries.next();
    if (value) yield shownText(Buffer.from(value.key, 'latin1'));
  }
}

const ID_SIZE = 8;

function* readLeases(rows: BackendView, report: FindingSink): Generator<Lease, void> {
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
