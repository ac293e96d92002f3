/**
 * Compares the source with the entries before a gap in its WAL. `verify` compares only those after the last gap.
 *
 * The lost entries can have changed any row that has no history, and can have repeated any put. So only a flipped bit in a
 * tombstone or in the lease of a record counts here. `values.ts` compares the values.
 *
 * The comparison needs two unique puts before the gap.
 */
import { fromLatin1, latin1, showBytes } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { align } from '../../check/agreement/alignment.ts';
import { readAlignmentInput } from '../../check/agreement/content.ts';
import { keyOfChange, type StoredChange } from '../../check/agreement/revisions.ts';
import {
  countPossibleRevisions,
  damageBetween,
  differingPart,
  flatten,
  isInRange,
} from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import type { RequestOp } from '../../format/proto/rpcpb.ts';
import { type EntrySpan, isCertainSpan } from '../../datadir/effective-wal.ts';
import type { PlacedState } from '../evidence/comparison.ts';
import { type Anchor, findAnchors } from '../evidence/rebuild/anchors.ts';
import { writeIn } from '../evidence/shared-history.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { type AuditCase, reportLoss, nameKeys, type LossesAndLimits, type ProvenSource } from './case.ts';
import { type EntryLink, linkedEntries, replayLinks } from './links.ts';

/** A contradiction between the source and an entry. The keys are `latin1`. */
interface Conflict {
  message: string;
  keys: string[];
}

/** Number of anchors that place a span among the revisions. A lost entry may have repeated the put of a single one. */
const ANCHORS_MIN = 2;

/** Reports each span that contradicts a revision of the source. */
export async function* auditEarlierSpans(audit: AuditCase, source: ProvenSource): LossesAndLimits {
  const { ownWals, pacer } = audit;
  const links = [...ownWals].flatMap((owner) =>
    owner.wal
      .spans()
      .filter(isCertainSpan)
      .map((span) => ({ owner, span, after: span.firstIndex - 1, upTo: lastAppliedIn(span, source) })),
  );
  const comparedFrom = Math.min(...links.flatMap(({ after, upTo }) => (upTo === source.index ? after : [])));
  const earlier = links.filter(({ after, upTo }) => upTo < source.index && after < comparedFrom);
  if (earlier.length === 0) return;
  const anchors = (await findAnchors(source.rows, linkedEntries(links), pacer).catch(ignoreDamage)) ?? [];
  for (const link of earlier) {
    const own = anchors.filter(({ index }) => link.after < index && index <= link.upTo);
    if (own.length < ANCHORS_MIN) continue;
    const anchor = own.at(-1)!;
    const rest = { ...link, after: anchor.index };
    const conflict =
      (await findWrongRevision(anchor, link, source, pacer).catch(ignoreDamage)) ??
      (await findWrongTombstone(anchor, rest, source, audit).catch(ignoreDamage));
    if (!conflict) continue;
    const message = `a key may be wrong: ${source.scan!.name} contradicts ${link.owner.name}: ${conflict.message}`;
    yield reportLoss('values', message);
    yield nameKeys(conflict.keys, 'conflict');
  }
}

/** Returns the last entry of a span that a state has applied. The leader of a term never replaces its own entries. */
export function lastAppliedIn(span: EntrySpan, { index, term }: PlacedState): number {
  const isOfSameLeader = span.termAt(Math.min(span.lastIndex, index)) === term;
  return Math.min(isOfSameLeader ? span.lastIndex : span.commit, index);
}

/** Aligns the revisions between the compaction and the anchor with their entries, and looks for a flipped bit. */
async function findWrongRevision(
  { index, revision }: Anchor,
  { owner, span }: EntryLink,
  source: ProvenSource,
  pacer: Pacer,
): Promise<Conflict | undefined> {
  if (revision <= source.compactRevision) return undefined;
  const input = await readAlignmentInput({
    file: owner.name,
    rows: new AtRevision(source.rows, revision),
    schema: { ...source.schema, consistentIndex: index },
    wal: owner.wal.endingWith(span),
    sink() {},
    pacer,
  });
  // The request for the compaction may follow the span.
  const { differences } = await align({ ...input, floorIndex: Infinity, isComplete: false });
  for (const { kind, index: at, revision: differing } of differences) {
    if (kind === 'lost') continue;
    const [entry] = span.entries({ after: at - 1, upTo: at });
    const ops = flatten(writeIn(entry!)!);
    for (const change of input.revisions.changesAt(differing)) {
      const written = findKeyBeforeFlip(change, ops);
      if (!written) continue;
      const message = `revision ${differing} differs in one bit from entry ${at}, which writes key ${showBytes(written)}`;
      return { message, keys: [latin1(written), latin1(keyOfChange(change))] };
    }
  }
  return undefined;
}

/** Returns the key that one of the operations writes, if a bit has flipped in the key of its tombstone, or in its lease. */
function findKeyBeforeFlip(change: StoredChange, ops: readonly RequestOp[]): Uint8Array | undefined {
  const key = keyOfChange(change);
  if (!change.isTombstone) {
    const hasFlippedLease = ({ requestPut: put }: RequestOp): boolean =>
      put !== undefined &&
      differingPart(put, change) === 'lease' &&
      damageBetween(leaseKey(put.lease), leaseKey(change.lease)) === 'bit';
    return ops.some(hasFlippedLease) ? key : undefined;
  }
  const ranges = ops.flatMap(({ requestDeleteRange: deletion }) => (deletion ? scanOf(deletion) : []));
  const isDeleted = (candidate: Uint8Array): boolean => ranges.some((range) => isInRange(candidate, range));
  if (isDeleted(key)) return undefined;
  const flipped = Uint8Array.from(key);
  for (let bit = 0; bit < 8 * key.length; bit++) {
    flipped.set(key);
    flipped[bit >>> 3]! ^= 1 << (bit & 7);
    if (isDeleted(flipped)) return flipped;
  }
  return undefined;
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
