/**
 * Checks the writes of the WAL that the source does not show. Each has failed, or a stale page has lost it.
 * `verify` reports only those that cannot have failed.
 *
 * The WAL has no outcomes. So an absent write below the compaction is assumed to have failed, if it can have and
 * another entry can have made its revision. Only the keys and leases that no later entry writes show that a compare
 * held, or that a lease existed. An absent write that an alarm or a permission may have refused is a limit, which the
 * origin record keeps.
 */
import { latin1, partitionPoint } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import type { AbsentWrite } from '../../check/agreement/subject.ts';
import { flatten, isInRange } from '../../check/agreement/writes.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import { findAnchors } from '../evidence/rebuild/anchors.ts';
import { writeIn } from '../evidence/shared-history.ts';
import type { ScanRange } from '../../store/backend/backend.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord, type TakeRecord } from '../../store/mvcc/records.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import {
  type AuditCase,
  reportLoss,
  nameKeys,
  type LossesAndLimits,
  type ProvenSource,
  type SourceGaps,
} from './case.ts';
import { isCopy } from './scans.ts';

/** Reports a loss for absent writes that must have succeeded, and a doubt if only a refusal can explain one. */
export async function* auditAbsentWrites(
  audit: AuditCase,
  source: ProvenSource & SourceGaps,
): LossesAndLimits {
  const { result, pacer } = audit;
  const lost = new Set<string>();
  let doubtful: AbsentWrite | undefined;
  for (const [{ wal }, writes] of source.absentWrites) {
    const conditional = writes.filter(({ needsRefusal }) => !needsRefusal);
    for (const { key } of await findNeeded(conditional, wal.around(source.index), source, pacer))
      lost.add(key);
    doubtful ??= writes.find(
      ({ needsRefusal, index }) => needsRefusal && !hasSecondMember(index, audit, source),
    );
  }
  yield nameKeys(lost, 'not-applied');
  if (lost.size > 0) {
    const message = `${source.scan!.name} has more revisions than entries, unless it has lost some of ${plural(lost.size, 'key')}`;
    yield reportLoss('compacted-keys', message);
  }
  if (!doubtful || result.revision < source.revision) return;
  // Free pages can hold later revisions of an unfinished commit, but the WAL then leads to them too.
  const { name, facts } = source.scan!;
  const { revision } = await facts.lastPosition();
  if (revision > result.revision && !audit.claim.until) {
    const message = `${name} lacks the write of entry ${doubtful.index}, and its free pages reach revision ${revision}`;
    yield reportLoss('entries', message);
  } else yield { doubt: `nothing shows that etcd refused entry ${doubtful.index}, whose write is absent` };
}

/** Returns whether another database has applied the entry at `index` too. The audit compares it with the result. */
function hasSecondMember(index: number, { scans }: AuditCase, { scan }: ProvenSource): boolean {
  return scans.databases.some(
    (other) => other.index >= index && !other.damage && !other.origin && !isCopy(other, scan),
  );
}

/** Returns the writes without which the entries between two anchors are too few for the revisions between them. */
async function findNeeded(
  writes: readonly AbsentWrite[],
  wal: EffectiveWal,
  { rows, index, revision }: ProvenSource,
  pacer: Pacer,
): Promise<AbsentWrite[]> {
  if (writes.length === 0) return [];
  const entries = wal.entries({ after: wal.lastForcedIndex, upTo: index });
  const anchors = [...(await findAnchors(rows, entries, pacer)), { index, revision }];
  const byAnchor = new Map<number, AbsentWrite[]>();
  for (const write of writes) {
    const next = partitionPoint(anchors, (anchor) => anchor.index < write.index);
    if (next > 0) (byAnchor.get(next) ?? byAnchor.set(next, []).get(next)!).push(write);
  }
  const needed: AbsentWrite[][] = [];
  for (const [next, absent] of byAnchor) {
    const [from, to] = [anchors[next - 1]!, anchors[next]!];
    const absentIndexes = new Set(absent.map((write) => write.index));
    let unexplainedCount = to.revision - from.revision;
    for (const entry of wal.entries({ after: from.index, upTo: to.index })) {
      if (writeIn(entry) && !absentIndexes.has(entry.index)) unexplainedCount--;
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    // A higher count shows a false anchor.
    if (unexplainedCount > 0 && unexplainedCount <= absentIndexes.size) needed.push(absent);
  }
  return needed.flat();
}

/** Reports the keys that etcd's own compaction has dropped; see `findRecreatedKeys`. */
export async function* auditDroppedPuts(
  { result, ownWals, pacer }: AuditCase,
  { compactRevision, index }: ProvenSource,
): LossesAndLimits {
  if (compactRevision <= 0) return;
  const deleted = new Set<string>();
  const visit: TakeRecord = ({ main, isTombstone, keyStart, keyEnd }, { value }) => {
    const key = latin1(value, keyStart, keyEnd);
    if (isTombstone && main === compactRevision) deleted.add(key);
    else deleted.delete(key);
    return main === compactRevision || deleted.size > 0;
  };
  await eachRecord(result.rows, { pacer }, visit, { from: encodeRevision(compactRevision, 0) });
  const wal = [...ownWals].find((own) => own.wal.termAt(index) !== undefined)?.wal;
  for (const entry of wal?.entries({ after: 0, upTo: index }, 'backward') ?? []) {
    if (deleted.size === 0) return;
    if (pacer.isDue()) await pacer.yieldIfDue();
    const op = writeIn(entry);
    const ranges: ScanRange[] = [];
    for (const { requestDeleteRange: deletion, requestPut: put } of op ? flatten(op) : []) {
      // etcd refuses the overlap with any other deletion.
      if (deletion && scanOf(deletion).to === undefined) ranges.push(scanOf(deletion));
      else if (deletion) deleted.delete(latin1(deletion.key));
      if (!put || !deleted.delete(latin1(put.key)) || !ranges.some((range) => isInRange(put.key, range)))
        continue;
      yield { keys: [{ key: Uint8Array.from(put.key), doubt: 'not-applied', index: entry.index }] };
      const message = `etcd has probably lost a put of entry ${entry.index} in its compaction at ${compactRevision}`;
      yield reportLoss('compacted-keys', message);
    }
  }
}
