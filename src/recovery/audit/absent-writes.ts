/**
 * Checks the writes of the WAL that the source does not show. Each has failed, or a stale page has lost it.
 * `verify` reports only those that cannot have failed.
 */
import { fromLatin1, partitionPoint } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import type { AbsentWrite } from '../../check/agreement/subject.ts';
import type { EffectiveWal } from '../../member/effective-wal.ts';
import { scanLastPosition } from '../../state/last-position.ts';
import { findAnchors } from '../../state/rebuild/anchors.ts';
import { writeIn } from '../../state/shared-history.ts';
import type { AuditCase } from './case.ts';
import type { ProvenSource } from './source.ts';
import { isCopy } from './witnesses.ts';

/** Records a loss for the writes that must have succeeded, and a doubt for one that only a refusal can explain. */
export async function auditAbsentWrites(audit: AuditCase, source: ProvenSource): Promise<void> {
  const { absentWrites, result, losses, keys, pacer } = audit;
  const lost = new Set<string>();
  let doubtful: AbsentWrite | undefined;
  for (const [{ wal }, writes] of absentWrites) {
    const guarded = writes.filter(({ needsRefusal }) => !needsRefusal);
    for (const { key } of await findNeeded(guarded, wal.around(source.index), source, pacer)) lost.add(key);
    doubtful ??= writes.find(
      ({ needsRefusal, index }) => needsRefusal && !hasSecondMember(index, audit, source),
    );
  }
  for (const key of lost) keys.push({ key: fromLatin1(key), doubt: 'not-applied' });
  if (lost.size > 0) {
    const message = `${source.witness!.name} has more revisions than entries, unless it has lost some of ${plural(lost.size, 'key')}`;
    losses.push({ kind: 'compacted-keys', message });
  }
  if (!doubtful || result.revision < source.revision) return;
  // Free pages can hold later revisions of an unfinished commit, but the WAL then leads to them too.
  const { name, source: file, metas } = source.witness!;
  const { revision } = await scanLastPosition({ source: file, pageSize: metas!.pageSize, pacer });
  if (revision > result.revision && !audit.claim.until) {
    const message = `${name} lacks the write of entry ${doubtful.index}, and its free pages reach revision ${revision}`;
    losses.push({ kind: 'entries', message });
  } else audit.doubt = `nothing shows that etcd refused entry ${doubtful.index}, whose write is absent`;
}

/** Returns whether another database has applied the entry at `index` too. The audit compares it with the result. */
function hasSecondMember(index: number, { witnesses }: AuditCase, { witness }: ProvenSource): boolean {
  return witnesses.databases.some(
    (other) => other.index >= index && !other.damage && !other.origin && !isCopy(other, witness),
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
