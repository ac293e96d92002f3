/** The loss report of a recovery: where its records come from, what is lost, and which keys are affected. */
import { collectGarbage } from '../../base/bytes/garbage.ts';
import { fromLatin1, latin1 } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { damageBetween } from '../../check/agreement/writes.ts';
import { findZeroedValues } from '../../check/zeroed-values.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import { findDisputedKeys } from '../evidence/comparison.ts';
import { scanPuts } from '../evidence/last-position.ts';
import {
  type AffectedKey,
  distinct,
  type Loss,
  namedKeys,
  type SourceCount,
  type Uncertainty,
} from '../evidence/losses.ts';
import { countRevisions } from '../evidence/ranges.ts';
import { encodeRevision, RecordView } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { layeringOf } from '../../store/backend/backend.ts';
import { type ReadableInputs, UndecidedDifference } from './bases.ts';
import { readRecord } from './pages/found-record.ts';
import { scanRoots } from './pages/page-scan.ts';
import { addedRecords, type Replayed } from './replay-to.ts';
import type { BehindGap } from './salvage/behind-gap.ts';
import type { Salvaged } from './salvage/salvage.ts';

/** Number of keys from which their index is worth a garbage collection. */
const MANY_KEYS = 100_000;

export interface LossReport {
  /** Counts the records of each source, which takes one pass over them. */
  countSources: () => Promise<SourceCount[]>;
  losses: Loss[];
  /**
   * Yields the keys that may differ from those of the cluster. A key can appear for several reasons. `guessedIndex` is the
   * first entry whose outcome is unknown.
   */
  affectedKeys: (guessedIndex?: number) => Iterable<AffectedKey>;
  /** Frees the index of a salvage. `affectedKeys` must not be called afterwards. */
  releaseKeys: () => void;
  /** Damage that caused no loss by itself, and other facts for the operator. */
  warnings: string[];
  /** The warnings that name the damage of a database. */
  damageWarnings: string[];
}

/** A state that a base was advanced to. */
export interface Attempt extends Replayed {
  salvaged?: Salvaged;
  behindGap?: BehindGap;
  /** An undamaged state that the salvage has overtaken, although no common record shows that they share a history. */
  rival?: Replayed;
}

/** Lists what the planner knows to be lost. The audit adds what it cannot prove. */
export async function reportLosses(result: Attempt, inputs: ReadableInputs): Promise<LossReport> {
  const { databases, wal, pacer } = inputs;
  const { base, salvaged, behindGap, rival, point, isAtGoal } = result;
  const losses = [...base.losses, ...result.losses];
  if (salvaged && (salvaged.isOpenEnded || (await mayHaveOldRoot(salvaged, inputs)))) {
    const message = `writes after revision ${salvaged.revision} may be lost: the end of the database is damaged`;
    losses.push({ kind: 'later-writes', message });
  }
  if (behindGap) losses.push(describeGap(behindGap));
  if (behindGap?.after === 0 && base.kind === 'empty database' && wal.termAt(1) !== undefined) {
    const message =
      'the member was probably restored, and the keys of that backup are missing; add it to the inputs';
    losses.push({ kind: 'compacted-keys', message, isOfAnyKey: true });
  }
  const altered = databases.find(
    ({ name, digest }) =>
      digest === 'wrong' &&
      salvaged &&
      (name === base.path || salvaged.records.some(({ origin }) => origin.path === name)),
  );
  // A zeroed object explains the wrong SHA-256, and the audit names its key.
  if (altered && (await findZeroedValues(salvaged!.rows, [], pacer)).length === 0) {
    const message = `the damage in ${altered.name} can be in any key: only its SHA-256 shows it`;
    losses.push({ kind: 'values', message, isOfAnyKey: true });
  }
  for (const { name, damage } of salvaged ? databases : [])
    if (name === base.path && damage?.code === 'agreement.state' && damage.where?.key !== undefined)
      losses.push({
        kind: 'compacted-keys',
        message: `any key from before the last compaction may be missing: ${name} contradicts its WAL: ${damage.message}`,
        revisions: [{ first: 1, last: Math.max(1, base.compactRevision) }],
        isOfAnyKey: true,
      });
    else if (name === base.path && damage?.code === 'agreement.state')
      losses.push({
        kind: 'bucket',
        message: `a lease, user or role may be old or missing: ${damage.message}`,
      });
  const damage = databases.flatMap(({ name, damage, live, digest }) => {
    const certainty = damage instanceof UndecidedDifference ? 'may be damaged' : 'is damaged';
    const state = digest === 'good' ? 'matches its SHA-256, but contradicts another input' : certainty;
    return damage || !live
      ? `${name} ${state}: ${damage?.message ?? 'its root page lists no bucket of etcd'}`
      : [];
  });
  const disputed = await findDisputedKeys(result.rows, rival ? [rival.rows] : [], pacer);
  const inGap = behindGap ? await findKeysInGap(result, inputs) : [];
  return {
    countSources: () => countSources(result, inputs),
    losses,
    releaseKeys() {
      if (!salvaged || salvaged.keys.size < MANY_KEYS) return;
      salvaged.keys.clear();
      collectGarbage();
    },
    *affectedKeys(guessedIndex = Infinity) {
      if (salvaged) yield* uncertainKeys(salvaged, databases);
      const unrebuilt = (salvaged?.unapplied ?? []).map(({ after, upTo }) => wal.entriesIn(after, upTo));
      yield* distinct(...unrebuilt.map((entries) => namedKeys(entries, 'not-applied')));
      if (salvaged) yield* distinct(absentKeys(salvaged, inputs));
      yield* disputed;
      yield* inGap;
      if (rival)
        yield* distinct(namedKeys(wal.entriesIn(rival.point?.index ?? 0, wal.lastIndex), 'replayed'));
      const isExact = !salvaged && base.losses.length === 0;
      const certainUpTo = Math.min(
        guessedIndex - 1,
        behindGap?.after ?? Infinity,
        isExact ? Infinity : (base.point?.index ?? Infinity),
      );
      const last = behindGap?.upTo ?? point?.index;
      if (last !== undefined && certainUpTo < last)
        yield* distinct(namedKeys(wal.entriesIn(certainUpTo, last), 'replayed'), deletedKeys(result));
      if (isAtGoal) return;
      const after = last ?? 0;
      const unapplied = [
        wal.entriesIn(after, wal.lastIndex),
        ...wal.uncertain.map((span) => span.entries({ after: behindGap?.after ?? after, upTo: Infinity })),
      ];
      yield* distinct(...unapplied.map((entries) => namedKeys(entries, 'not-applied')));
    },
    damageWarnings: damage,
    warnings: [
      ...damage,
      ...result.warnings,
      ...(behindGap?.isCompacted
        ? [
            `the intact entries up to ${behindGap.upTo} were applied too, and the result is compacted above every revision that they name`,
          ]
        : []),
    ],
  };
}

/** Returns whether the salvage may have followed an old root page. Only a WAL can show that it has not. */
async function mayHaveOldRoot(
  { index = Infinity }: Salvaged,
  { databases, wal, pacer }: ReadableInputs,
): Promise<boolean> {
  if (wal.lastIndex > 0) return false;
  for (const { isRootCertain, hasBrokenRoot, live, damage, lenient: source, pageSize } of databases) {
    if (!isRootCertain || hasBrokenRoot || live!.index === undefined) return true;
    const [newest] = damage ? await scanRoots({ source, pageSize, pacer }) : [];
    if (newest && newest.index! > index) return true;
  }
  return false;
}

/** Returns the keys that a damaged backup has written after the state from which the gap was crossed. */
async function findKeysInGap(
  { base, replay }: Attempt,
  { databases, pacer }: ReadableInputs,
): Promise<AffectedKey[]> {
  const keys = new Set<string>();
  for (const { lenient: source, pageSize } of databases.filter(({ member, damage }) => !member && damage))
    await scanPuts({ source, pageSize, pacer }, ({ value }, revision) => {
      if (revision > (replay?.revision ?? base.revision)) keys.add(latin1(keyValue.decode(value).key));
      return true;
    });
  return Array.from(keys, (key) => ({ key: fromLatin1(key), doubt: 'other-history' }));
}

function describeGap({ after, missing }: BehindGap): Loss {
  const count = countRevisions(missing);
  if (count === 0)
    return {
      kind: 'entries',
      message: `the entries after ${after} were applied to a state that may not be theirs`,
      isOfAnyKey: true,
    };
  const lost = `${plural(count, 'WAL entry', 'WAL entries')} ${count === 1 ? 'is' : 'are'} lost, first entry ${missing[0]!.first}`;
  return {
    kind: 'entries',
    message: `${lost}; any key may lack a write, and the later revisions differ`,
    entries: missing,
    isOfAnyKey: true,
  };
}

/** Doubts about the bytes of a record. They matter even if the key has a later record. */
const DAMAGE_UNCERTAINTIES: ReadonlyArray<Uncertainty | undefined> = ['zero-sector', 'conflict', 'history'];

/** Yields the records that may be damaged, and the live keys whose newest record has an uncertain origin. */
function* uncertainKeys(
  { keys, newest, records, revision }: Salvaged,
  databases: ReadableInputs['databases'],
): Generator<AffectedKey> {
  const contradicted = new Set(databases.flatMap(({ contradictedKeys }) => [...contradictedKeys]));
  // The record of a missing key may still exist, under a damaged name.
  const missing = databases.flatMap(({ damage }) =>
    damage?.code === 'agreement.state' && damage.where?.key !== undefined
      ? [fromLatin1(damage.where.key)]
      : [],
  );
  const isContradicted = (id: number): boolean =>
    contradicted.size > 0 &&
    newest.get(id)!.origin.by !== 'WAL' &&
    (contradicted.has(latin1(keys.keyOf(id))) || missing.some((key) => damageBetween(key, keys.keyOf(id))));
  for (const record of records.filter(({ doubt }) => DAMAGE_UNCERTAINTIES.includes(doubt)))
    yield { key: keyValue.decode(readRecord(record)).key, doubt: record.doubt!, revision: record.main };
  for (let id = 0; id < keys.idCount; id++) {
    if (!keys.seek(id) || keys.main > revision) continue;
    const { main, size, doubt } = newest.get(id)!;
    if (doubt && !DAMAGE_UNCERTAINTIES.includes(doubt) && size !== 0)
      yield { key: keys.keyOf(id), doubt, revision: main };
    else if (!doubt && isContradicted(id)) yield { key: keys.keyOf(id), doubt: 'conflict', revision: main };
  }
}

/** Yields the keys without any record that a WAL shows to be missing, or has written into a lost page. */
function* absentKeys(
  { keys, uncovered }: Salvaged,
  { databases, wal }: ReadableInputs,
): Generator<AffectedKey> {
  const isAbsent = ({ key, rangeEnd }: AffectedKey): boolean => !rangeEnd && keys.find(key) === -1;
  for (const name of databases.flatMap(({ contradictedKeys }) => [...contradictedKeys])) {
    const affected = { key: fromLatin1(name), doubt: 'not-applied' } as const;
    if (isAbsent(affected)) yield affected;
  }
  for (const { after, upTo } of uncovered)
    for (const affected of namedKeys(wal.entriesIn(after, upTo), 'not-applied'))
      if (isAbsent(affected)) yield affected;
}

/** Yields the keys that the replay deleted. The revocation of a lease does not name its keys. */
function* deletedKeys(result: Attempt): Generator<AffectedKey> {
  const record = new RecordView();
  for (const { key, value } of addedRecords(result)) {
    record.decodeRevision(key, 0, key.length);
    if (record.isTombstone)
      yield { key: keyValue.decode(value).key, doubt: 'replayed', revision: record.main };
  }
}

async function countSources(result: Attempt, inputs: ReadableInputs): Promise<SourceCount[]> {
  const { base, salvaged, revision } = result;
  const walPath = inputs.wals[0]?.path ?? '';
  const sources: SourceCount[] = [];
  const findOrAddSource = ({ path, by }: Omit<SourceCount, 'recordCount'>): SourceCount => {
    let source = sources.find((counted) => counted.by === by && counted.path === path);
    if (!source) sources.push((source = { path, by, recordCount: 0 }));
    return source;
  };
  if (salvaged) {
    for (const { main, origin } of salvaged.records)
      if (main <= revision) findOrAddSource(origin).recordCount++;
  } else if (base.revision > 1) {
    const filledCount =
      base.kind === 'salvaged records' ? layeringOf(base.rows, 'key').changedKeys.length : 0;
    findOrAddSource({ path: base.path, by: 'tree' }).recordCount =
      (await countBaseRecords(result, inputs)) - filledCount;
    if (filledCount > 0) findOrAddSource({ path: walPath, by: 'WAL' }).recordCount = filledCount;
  }
  for (const { value } of addedRecords(result))
    if (value.length > 0) findOrAddSource({ path: walPath, by: 'WAL' }).recordCount++;
  return sources;
}

/** Returns the number of records that the result has kept of its base. The walk of its tree has usually counted them. */
async function countBaseRecords(
  { base, rows }: Attempt,
  { databases, pacer }: ReadableInputs,
): Promise<number> {
  const { facts } = databases.find(({ name }) => name === base.path)!;
  const history = await (base.kind === 'older meta page' ? facts.older! : facts.live).findHistory(rows);
  const end = encodeRevision(base.revision + 1, 0);
  let count = history?.recordCount ?? 0;
  if (!history) await eachRecord(rows, { pacer }, () => void count++, { to: end });
  const filledKeys = new Set(layeringOf(base.rows, 'key').changedKeys);
  for (const name of history ? new Set(layeringOf(rows, 'key').changedKeys) : []) {
    const isKept = rows.get('key', fromLatin1(name)) !== undefined;
    if (filledKeys.has(name)) count += Number(isKept);
    else if (!isKept && name < latin1(end)) count--;
  }
  return count;
}
