/** The loss report of a recovery: where its records come from, what is lost, and which keys are affected. */
import { latin1 } from '../bytes/memory/order.ts';
import { plural } from '../bytes/text/humanize.ts';
import { checkAgreement } from '../check/agreement.ts';
import { countWrites, flatten, v3RequestOf, writeOf } from '../check/agreement/writes.ts';
import { affectedBy, ignoreDamage } from '../errors.ts';
import { keyValue } from '../format/proto/mvccpb.ts';
import type { WalEntry } from '../member/effective-wal.ts';
import { schemaOfView } from '../member/schema-reader.ts';
import { RecordView } from '../store/mvcc/record.ts';
import { eachRecord } from '../store/mvcc/records.ts';
import type { ReadableInputs } from './bases.ts';
import type { InputDatabase } from './inputs/database.ts';
import type { RecoveryInputs } from './inputs/inputs.ts';
import type { InputWal } from './inputs/merged-wal.ts';
import { checkLineage } from './lineage.ts';
import type { AffectedKey, Uncertainty, Loss, SourceCount } from '../state/losses.ts';
import { readRecord } from './pages/found-record.ts';
import { addedRecords, type Replayed } from './replay-to.ts';
import type { Salvaged } from './salvage/salvage.ts';

export interface LossReport {
  sources: SourceCount[];
  losses: Loss[];
  /** Yields the keys that may differ from those of the cluster. A key can appear for several reasons. */
  affectedKeys: () => Iterable<AffectedKey>;
  /** Damage that caused no loss by itself, and other facts for the operator. */
  warnings: string[];
}

type Result = Replayed & { salvaged?: Salvaged };
type KnownInputs = ReadableInputs & { recoveryInputs: RecoveryInputs };

export async function reportLosses(result: Result, inputs: KnownInputs): Promise<LossReport> {
  const { recoveryInputs, databases, wal } = inputs;
  const { base, salvaged, point, isAtGoal } = result;
  const inBase = [...base.losses, ...(salvaged ? await unexplainedDamage(salvaged, inputs) : [])];
  const atEnd = isAtGoal ? [] : lossesAtEnd(result, inputs);
  const damage = databases.flatMap(({ name, damage, live }) =>
    damage || !live
      ? `${name} is damaged: ${damage?.message ?? 'its root page lists no bucket of etcd'}`
      : [],
  );
  const forced = inputs.wals.filter(({ wal }) => (base.point?.index ?? Infinity) < wal.lastForcedIndex);
  const lineage = await checkLineage(result, inputs);
  return {
    sources: await countSources(result, inputs),
    losses: [...recoveryInputs.losses, ...inBase, ...result.losses, ...atEnd, ...lineage.losses],
    *affectedKeys() {
      let isIncomplete = inBase.length > 0 || salvaged?.isOpenEnded === true;
      for (const key of salvaged ? uncertainKeys(salvaged) : []) {
        isIncomplete = true;
        yield key;
      }
      if (isIncomplete && base.point && point) {
        const named = namedKeys(wal.entriesIn(base.point.index, point.index), 'replayed');
        yield* distinct(named, deletedKeys(result));
      }
      if (point && !isAtGoal)
        yield* distinct(namedKeys(wal.entriesIn(point.index, wal.lastIndex), 'not-applied'));
    },
    warnings: [
      ...damage,
      ...recoveryInputs.warnings,
      ...result.warnings,
      ...lineage.warnings,
      ...forced.map(
        ({ wal }) =>
          `--force-new-cluster may have dropped acknowledged writes from the WAL, up to entry ${wal.lastForcedIndex}`,
      ),
    ],
  };
}

/** Returns whether a database that was not usable may hold later writes than the result. */
export function mayBeNewer(
  { live, isRootCertain }: InputDatabase,
  result: Replayed,
  readable: ReadableInputs,
): boolean {
  if (live && live.revision > result.revision) return true;
  const isEndKnown =
    isRootCertain && (!live!.isOpenEnded || (live!.index ?? Infinity) <= (result.point?.index ?? 0));
  return !isEndKnown && !reachesEndOfWal(result, readable);
}

/** Returns whether the result has all committed entries of a WAL whose end is intact. */
function reachesEndOfWal({ point }: Replayed, { wals, wal }: ReadableInputs): boolean {
  if (!point || wal.contradicts(point) || wal.reach(point) !== wal.lastIndex) return false;
  return wals.some((one) => one.endLoss === undefined && one.wal.lastIndex === wal.lastIndex);
}

function lossesAtEnd(result: Result, inputs: KnownInputs): Loss[] {
  const { point, revision, salvaged } = result;
  const { wal, wals, databases, recoveryInputs } = inputs;
  const losses: Loss[] = [];
  const later = (reason: string): void =>
    void losses.push({
      kind: 'later-writes',
      message: `writes after revision ${revision} may be lost: ${reason}`,
    });
  if (salvaged?.isOpenEnded) {
    const message = `writes after revision ${salvaged.revision} may be lost: the end of the database is damaged`;
    losses.push({ kind: 'later-writes', message });
  }
  if (!point || wal.contradicts(point)) {
    if (wal.lastIndex > 0) later('the WAL does not continue this state');
  } else {
    const reach = wal.reach(point);
    const writeCount = countWrites(wal.entriesIn(point.index, reach));
    const tail = `${describeEntries(point.index + 1, reach)} with ${plural(writeCount, 'write')}`;
    if (writeCount > 0 && result.losses.length === 0)
      losses.push({ kind: 'uncommitted', message: `${tail} may not be committed; --keep-tail applies them` });
    const indexes = databases.map(({ live }) =>
      live && (live.revision > revision || live.isOpenEnded) ? (live.index ?? 0) : 0,
    );
    const last = Math.max(
      wal.lastIndex,
      recoveryInputs.snapshotIndex,
      ...indexes,
      ...wals.map((one) => one.wal.commit),
    );
    if (last > reach)
      later(`entry ${reach + 1} is missing, so ${describeEntries(reach + 1, last)} cannot be applied`);
  }
  if (losses.some(({ kind }) => kind === 'later-writes')) return losses;
  const reason = endOfInputs(result, inputs);
  if (reason !== undefined) later(reason);
  return losses;
}

/** Returns the reason why the inputs may end too early, if there is one. */
function endOfInputs(result: Result, readable: ReadableInputs): string | undefined {
  const { wal, wals, databases } = readable;
  const writerIdOf = (one: InputWal): bigint | undefined => one.wal.reader.metadata?.nodeId;
  for (const damaged of wals.filter(({ endLoss }) => endLoss !== undefined)) {
    const { lastIndex } = damaged.wal;
    const intact = wals.filter((one) => one.endLoss === undefined && one.wal.lastIndex >= lastIndex);
    const isContinued = intact.some(
      (one) => writerIdOf(one) === writerIdOf(damaged) && one.wal.lastIndex > lastIndex,
    );
    // Entries that only one of three members had were not acknowledged. One other member may have been behind.
    if (!isContinued && new Set(intact.map(writerIdOf)).size < 2) return `${damaged.path} ${damaged.endLoss}`;
  }
  if (reachesEndOfWal(result, readable)) return undefined;
  const withRoot = databases.find(({ isRootLost }) => isRootLost);
  if (withRoot) return `the newest root page of ${withRoot.name} is lost`;
  // A member whose database is as new as the result needs its own WAL. A backup never has one.
  const member = databases.find(
    (one) => one.member && (one.live?.revision ?? Infinity) >= result.revision,
  )?.member;
  if (member)
    return member.wal ? `${member.walDir} ends before the database` : `${member.walDir} has no segments`;
  return wals.length > 0 && result.base.kind !== 'backup'
    ? `the WAL ends at entry ${wal.lastIndex}`
    : undefined;
}

function describeEntries(first: number, last: number): string {
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}

/** Returns losses for damage that a check has found, but that the salvage could neither locate nor repair. */
async function unexplainedDamage(
  salvaged: Salvaged,
  { databases, wals, pacer }: KnownInputs,
): Promise<Loss[]> {
  const { rows, records, index } = salvaged;
  const messages: string[] = [];
  for (const { name, digest, file, misplacedMeta } of databases) {
    const isUnconfirmed = records.some(
      ({ origin, holders }) => origin.source === file && (holders & (holders - 1)) === 0,
    );
    if (digest === 'wrong' && isUnconfirmed)
      messages.push(`a value may be wrong: the SHA-256 of ${name} does not match`);
    if (misplacedMeta !== undefined && isUnconfirmed)
      messages.push(`a value may be wrong: a meta page was written to offset ${misplacedMeta} of ${name}`);
  }
  const witness = wals.find(
    ({ wal }) => index !== undefined && wal.firstIndex <= index && index <= wal.lastIndex,
  );
  if (witness && salvaged.losses.length === 0 && !salvaged.isOpenEnded) {
    const file = databases[0]!.name;
    const schema = schemaOfView(rows, file);
    await checkAgreement({
      file,
      rows,
      schema,
      wal: witness.wal,
      sink: ({ code, message }) => affectedBy({ code }) === 'base' && messages.push(message),
      pacer,
    }).catch(ignoreDamage);
  }
  return messages.map((message) => ({ kind: 'values', message }));
}

/** Doubts about the bytes of a record. They matter even if the key has a later record. */
const DAMAGE_UNCERTAINTIES: ReadonlyArray<Uncertainty | undefined> = ['zero-sector', 'conflict', 'history'];

/** Yields the records that may be damaged, and the live keys whose newest record is not certain. */
function* uncertainKeys({
  keys,
  newest,
  records,
  revision,
  lost,
  partial,
  contradictedRevision,
  isOpenEnded,
}: Salvaged): Generator<AffectedKey> {
  for (const record of records.filter(({ doubt }) => DAMAGE_UNCERTAINTIES.includes(doubt)))
    yield { key: keyValue.decode(readRecord(record)).key, doubt: record.doubt!, revision: record.main };
  const lastHole = Math.max(lost.at(-1)?.last ?? 0, partial.at(-1)?.last ?? 0);
  const lastLost = isOpenEnded ? revision : Math.max(lastHole, contradictedRevision);
  for (let id = 0; id < keys.idCount; id++) {
    if (!keys.seek(id) || keys.main > revision) continue;
    const { main, size, doubt = main <= lastLost ? 'may-be-old' : undefined } = newest[id]!;
    if (doubt && !DAMAGE_UNCERTAINTIES.includes(doubt) && size !== 0)
      yield { key: keys.keyOf(id), doubt, revision: main };
  }
}

function* namedKeys(entries: Iterable<WalEntry>, doubt: Uncertainty): Generator<AffectedKey> {
  for (const entry of entries) {
    const request = requestIn(entry);
    const op = request?.leaseRevoke ? undefined : writeOf(request);
    for (const { requestPut: put, requestDeleteRange: range } of op ? flatten(op) : []) {
      const key = (put ?? range)?.key.slice();
      const rangeEnd = range?.rangeEnd.length ? range.rangeEnd.slice() : undefined;
      if (key) yield { key, rangeEnd, doubt, index: entry.index };
    }
  }
}

/** Yields the keys that the replay deleted. The revocation of a lease does not name its keys. */
function* deletedKeys(result: Result): Generator<AffectedKey> {
  const record = new RecordView();
  for (const { key, value } of addedRecords(result)) {
    record.decodeRevision(key, 0, key.length);
    if (record.isTombstone)
      yield { key: keyValue.decode(value).key, doubt: 'replayed', revision: record.main };
  }
}

/** Yields each key or range once. */
function* distinct(...lists: Array<Iterable<AffectedKey>>): Generator<AffectedKey> {
  const seen = new Set<string>();
  for (const list of lists) {
    for (const affected of list) {
      const { key, rangeEnd = new Uint8Array() } = affected;
      const identity = `${key.length} ${latin1(key)}${latin1(rangeEnd)}`;
      if (!seen.has(identity)) yield affected;
      seen.add(identity);
    }
  }
}

function requestIn(entry: WalEntry): ReturnType<typeof v3RequestOf> {
  try {
    return v3RequestOf(entry);
  } catch (error) {
    return ignoreDamage(error);
  }
}

async function countSources(result: Result, { wals, pacer }: KnownInputs): Promise<SourceCount[]> {
  const { base, salvaged, revision } = result;
  const sources: SourceCount[] = [];
  const sourceOf = ({ path, by }: Omit<SourceCount, 'recordCount'>): SourceCount => {
    let source = sources.find((one) => one.by === by && one.path === path);
    if (!source) sources.push((source = { path, by, recordCount: 0 }));
    return source;
  };
  if (salvaged) {
    for (const { main, origin } of salvaged.records) if (main <= revision) sourceOf(origin).recordCount++;
  } else if (base.revision > 1) {
    const source = sourceOf({ path: base.path, by: 'tree' });
    await eachRecord(result.rows, { pacer }, ({ main }) => main <= base.revision && ++source.recordCount > 0);
  }
  for (const _ of addedRecords(result)) sourceOf({ path: wals[0]!.path, by: 'WAL' }).recordCount++;
  return sources;
}
