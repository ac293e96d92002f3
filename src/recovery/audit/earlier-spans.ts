/**
 * Compares the source with the entries before a gap in its WAL. `verify` compares only those after the last gap.
 *
 * The lost entries can have changed any row that has no history, so only the revisions are compared here. The last anchor of a
 * span ties its entries to them.
 */
import { fromLatin1, latin1, showBytes } from '../../bytes/memory/order.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { alignmentInputOf, compareContent } from '../../check/agreement/content.ts';
import type { Subject } from '../../check/agreement/subject.ts';
import { countPossibleRevisions, damageBetween } from '../../check/agreement/writes.ts';
import { type Finding, ignoreDamage } from '../../errors.ts';
import { type EntrySpan, isCertainSpan } from '../../member/effective-wal.ts';
import type { PlacedState } from '../../state/comparison.ts';
import { type Anchor, findAnchors } from '../../state/rebuild/anchors.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import type { AuditCase } from './case.ts';
import { type EntryLink, linkedEntries, type ProvenSource, replayLinks } from './source.ts';

/** A contradiction between the source and an entry. The keys are `latin1`. */
interface Conflict {
  message: string;
  keys: string[];
}

/** Records a loss for each span that contradicts a revision of the source. */
export async function auditEarlierSpans(audit: AuditCase, source: ProvenSource): Promise<void> {
  const { ownWals, losses, keys, pacer } = audit;
  for (const owner of ownWals)
    for (const span of owner.wal.spans().filter(isCertainSpan)) {
      if (span.lastIndex >= source.index) continue;
      const upTo = lastAppliedIn(span, source);
      const entries = span.entries({ after: 0, upTo });
      const anchor = (await findAnchors(source.rows, entries, pacer).catch(ignoreDamage))?.at(-1);
      if (!anchor) continue;
      const rest = { owner, span, after: anchor.index, upTo };
      const conflict =
        (await findWrongRevision(anchor, rest, source, pacer).catch(ignoreDamage)) ??
        (await findWrongTombstone(anchor, rest, source, audit).catch(ignoreDamage));
      if (!conflict) continue;
      const message = `any key may be wrong: ${source.witness!.name} contradicts ${owner.name}: ${conflict.message}`;
      losses.push({ kind: 'values', message });
      for (const key of conflict.keys) keys.push({ key: fromLatin1(key), doubt: 'conflict' });
    }
}

/** Returns the last entry of a span that a state has applied. The leader of a term never replaces its own entries. */
export function lastAppliedIn(span: EntrySpan, { index, term }: PlacedState): number {
  const isOfSameLeader = span.termAt(Math.min(span.lastIndex, index)) === term;
  return Math.min(isOfSameLeader ? span.lastIndex : span.commit, index);
}

/** Compares the revisions between the compaction and the anchor. */
async function findWrongRevision(
  { index, revision }: Anchor,
  { owner, span }: EntryLink,
  source: ProvenSource,
  pacer: Pacer,
): Promise<Conflict | undefined> {
  if (revision <= source.compactRevision) return undefined;
  const findings: Finding[] = [];
  const subject: Subject = {
    file: owner.name,
    rows: new AtRevision(source.rows, revision),
    schema: { ...source.schema, consistentIndex: index, term: span.termAt(index) },
    wal: owner.wal.endingWith(span),
    sink: (finding) => findings.push(finding),
    pacer,
  };
  await compareContent(subject, await alignmentInputOf(subject));
  const found = findings.find(({ code }) => code === 'agreement.content');
  return found && { message: found.message, keys: found.where.key === undefined ? [] : [found.where.key] };
}

/**
 * Applies the entries after the anchor again, and looks for a deleted key whose tombstone has a flipped bit. Any other
 * difference proves nothing, because the leases, alarms and permissions at these entries are unknown.
 */
async function findWrongTombstone(
  { revision }: Anchor,
  rest: EntryLink,
  source: ProvenSource,
  audit: AuditCase,
): Promise<Conflict | undefined> {
  const revisions = { after: revision, upTo: revision + countPossibleRevisions(linkedEntries([rest])) };
  const stored = await findDeletedKeys(source.rows, revisions, audit.pacer);
  if (stored.size === 0) return undefined;
  const rows = new Overlay(new AtRevision(source.rows, revision));
  for (const bucket of ['alarm', 'auth'])
    for (const { key } of source.rows.scan(bucket)) rows.delete(bucket, key);
  const replayed = await replayLinks([rest], { ...source, rows }, audit, {});
  if (!replayed) return undefined;
  const logged = await findDeletedKeys(replayed.rows, { after: revision, upTo: Infinity }, audit.pacer);
  const surplus = [...stored].filter((key) => !logged.has(key));
  for (const key of logged) {
    if (stored.has(key)) continue;
    const altered = surplus.find((other) => damageBetween(fromLatin1(key), fromLatin1(other)));
    if (altered === undefined) continue;
    const [deleted, found] = [key, altered].map((name) => showBytes(fromLatin1(name)));
    return {
      message: `an entry deletes key ${deleted}, but its tombstone has key ${found}`,
      keys: [key, altered],
    };
  }
  return undefined;
}

/** Returns the `latin1` keys of the tombstones with `after < revision <= upTo`. */
async function findDeletedKeys(
  rows: BackendView,
  { after, upTo }: { after: number; upTo: number },
  pacer: Pacer,
): Promise<Set<string>> {
  const keys = new Set<string>();
  const to = upTo === Infinity ? undefined : encodeRevision(upTo + 1, 0);
  await eachRecord(
    rows,
    { pacer },
    ({ isTombstone, keyStart, keyEnd }, { value }) => {
      if (isTombstone) keys.add(latin1(value.subarray(keyStart, keyEnd)));
    },
    { from: encodeRevision(after + 1, 0), to },
  );
  return keys;
}
