/**
 * Checks that every input belongs to the history of the result. The proof starts at the newest database that the
 * result uses, and only leads to older inputs: both sides of a restore continue the same backup, so a common ancestor
 * proves nothing.
 *
 * An input without proof is a loss if the result uses it, or if it shows signs of a fork. Otherwise it is a warning,
 * because a compaction removes the proof for most old backups.
 */
import { affectedBy } from '../errors.ts';
import type { Pair } from '../store/backend/backend.ts';
import { BoltView } from '../store/backend/bolt-view.ts';
import { encodeRevision } from '../store/mvcc/record.ts';
import { shareMember, type ReadableInputs } from './bases.ts';
import type { InputDatabase } from './inputs/database.ts';
import type { InputWal } from './inputs/merged-wal.ts';
import {
  compareRevision,
  compareWals,
  hasWritten,
  lastWritesOf,
  leadsTo,
  rowsAt,
  writeIn,
} from '../state/shared-history.ts';
import type { Loss } from '../state/losses.ts';
import { comparePositions, type FoundRecord, readRecord } from './pages/found-record.ts';
import { scanRecords } from './pages/page-scan.ts';
import type { Replayed } from './replay-to.ts';
import type { Salvaged } from './salvage/salvage.ts';

type Result = Replayed & { salvaged?: Salvaged };

/** The position of a database in its history, and its records. */
interface State {
  revision: number;
  index: number | undefined;
  term: number | undefined;
  rowsAt(revision: number): Promise<Pair[]>;
}

interface StoredState extends State {
  lastWrites: Pair[][];
}

/** An input without proof. `unused` means that nothing speaks against it, and that the result does not depend on it. */
interface UnprovenInput {
  path: string;
  verdict: keyof typeof LOSSES | 'unused';
}

const LOSSES = {
  mixed: 'may belong to another history than the other inputs, so the result may mix two histories',
  differs: 'differs from the other inputs, so it is damaged or has another history',
  newer: 'is not part of the result, and may hold later writes from the other side of a restore',
};

export async function checkLineage(
  result: Result,
  readable: ReadableInputs,
): Promise<{ losses: Loss[]; warnings: string[] }> {
  const unproven = await findUnproven(result, readable);
  const unused = unproven.filter(({ verdict }) => verdict === 'unused').map(({ path }) => path);
  return {
    losses: unproven.flatMap(({ path, verdict }) =>
      verdict === 'unused' ? [] : { kind: 'history', message: `${path} ${LOSSES[verdict]}` },
    ),
    warnings:
      unused.length > 0
        ? [`not used, and not provably from the same history as the result: ${unused.join(', ')}`]
        : [],
  };
}

async function findUnproven(result: Result, readable: ReadableInputs): Promise<UnprovenInput[]> {
  const { base, salvaged } = result;
  const { databases, wals } = readable;
  const inputs = new Set([...databases.map((one) => one.member?.wal ?? one.member ?? one), ...wals]);
  if (inputs.size < 2) return [];
  const newestFile = salvaged?.records.findLast(({ origin }) => origin.source)?.origin.path;
  const anchor = databases.find(({ name }) => name === (newestFile ?? base.path));
  // The live tree of that file was rejected, perhaps because it has another history.
  const older = base.kind === 'older meta page' ? anchor?.older : undefined;
  const anchorState = anchor && (await stateOf(anchor, readable, older));
  const provenWals = findProvenWals(result, readable, anchor, anchorState);
  // A salvaged result holds the records of every input, so a comparison with it would prove nothing.
  const reference: State = (salvaged && anchorState) ?? {
    revision: result.revision,
    index: result.point?.index,
    term: result.point?.term,
    rowsAt: (revision) => Promise.resolve(rowsAt(result.rows, revision) ?? []),
  };
  const evidence = { ...readable, result, provenWals, anchor, reference };

  const unproven: UnprovenInput[] = [];
  /** The databases that are part of the result's history, by their own WAL. */
  const ancestors = new Map<InputWal | undefined, State>();
  for (const database of databases) {
    const { member } = database;
    if (
      (database === anchor && !older) ||
      (member && (member === anchor?.member || provenWals.has(member.wal!)))
    )
      continue;
    const state = await stateOf(database, readable);
    const verdict = await judgeDatabase(database, state, evidence);
    if (verdict) unproven.push({ path: database.name, verdict });
    else ancestors.set(member?.wal, state);
  }
  for (const wal of wals.filter((one) => !provenWals.has(one))) {
    const verdict = await judgeWal(wal, ancestors.get(wal), evidence);
    if (verdict) unproven.push({ path: wal.path, verdict });
  }
  return unproven;
}

/** Returns the WALs that lead to the newest database of the result, and those that overlap with them. */
function findProvenWals(
  { base }: Result,
  { wals }: ReadableInputs,
  anchor: InputDatabase | undefined,
  state: StoredState | undefined,
): Set<InputWal> {
  const isFirst = (one: InputWal): boolean => {
    const { wal } = one;
    if (base.point?.index === 0) return wal.spans()[0]?.firstIndex === 1 && wal.hasNormalEntry;
    if (anchor?.member?.wal) return one === anchor.member.wal;
    return state !== undefined && (state.revision === 1 || leadsTo(wal, state.lastWrites, state));
  };
  const proven = new Set(wals.filter(isFirst));
  for (const { wal } of proven)
    for (const other of wals)
      if (!proven.has(other) && compareWals(wal, other.wal) === 'same') proven.add(other);
  return proven;
}

interface KnownInputs extends ReadableInputs {
  result: Result;
  provenWals: ReadonlySet<InputWal>;
  /** The newest database that the result uses. */
  anchor: InputDatabase | undefined;
  /** The state with which other databases are compared. */
  reference: State;
}

/** Returns undefined if the database is part of the result's history. */
async function judgeDatabase(
  { name, member, damage, live }: InputDatabase,
  state: StoredState,
  { result, provenWals, anchor, reference }: KnownInputs,
): Promise<UnprovenInput['verdict'] | undefined> {
  if (state.revision === 1) return undefined;
  const revision = Math.min(state.revision, reference.revision);
  const relation = compareRevision(await state.rowsAt(revision), await reference.rowsAt(revision));
  if (relation === 'different') return 'differs';
  if ([...provenWals].some(({ wal }) => leadsTo(wal, state.lastWrites, state))) return undefined;
  if (!member && provenWals.size > 0 && damage && affectedBy(damage) === 'base') return 'differs';
  if (relation === 'same') return undefined;
  const isOnlySource = ({ origin, holders }: FoundRecord): boolean =>
    origin.path === name && (holders & (holders - 1)) === 0;
  if (result.salvaged?.records.some(isOnlySource)) return 'mixed';
  // A restore lies between two backups without a common member, and nothing shows which of them came first.
  const isOtherCluster =
    live && anchor?.live && !anchor.member && !shareMember(live.schema, anchor.live.schema);
  const mayBeNewer = isOtherCluster || (isRestored(state) && !isRestored(reference));
  return mayBeNewer && !result.isAtGoal ? 'newer' : 'unused';
}

/** Returns whether a state has more revisions than entries, which only a restore causes. */
function isRestored({ revision, index = Infinity }: State): boolean {
  return revision > index + 1;
}

/** Returns undefined if the result holds the writes of the WAL. `own` is its database, if that has been proven. */
async function judgeWal(
  { wal }: InputWal,
  own: State | undefined,
  { result, provenWals, reference }: KnownInputs,
): Promise<UnprovenInput['verdict'] | undefined> {
  if (!wal.hasNormalEntry) return undefined;
  const { from = 0, to = 0 } = result.replay ?? {};
  const isApplied = wal.spans().some(({ firstIndex, lastIndex }) => firstIndex <= to && lastIndex > from);
  const hasRebuilt = provenWals.size === 0 && result.salvaged?.records.some(({ origin }) => !origin.source);
  if ((to > from && isApplied) || hasRebuilt) return 'mixed';
  if (own?.index !== undefined) {
    const unapplied = { after: own.index, upTo: wal.lastIndex };
    if (hasWritten(wal.entries(unapplied), await reference.rowsAt(own.revision + 1))) return undefined;
    let hasWrites = false;
    for (const entry of wal.entries(unapplied)) hasWrites ||= writeIn(entry) !== undefined;
    if (!hasWrites && !wal.isRestored) return undefined;
  }
  return (wal.isRestored || provenWals.size === 0) && !result.isAtGoal ? 'newer' : 'unused';
}

/** Reads records from a tree. Where that is damaged, it scans all pages, once. */
async function stateOf(
  database: InputDatabase,
  { pacer }: ReadableInputs,
  tree = database.live ?? database.older,
): Promise<StoredState> {
  const { name: path, file: source, sectors, lenient, pageSize } = database;
  const rows = tree && new BoltView(tree.source);
  let scanned: Promise<FoundRecord[]> | undefined;
  const scan = (): Promise<FoundRecord[]> =>
    (scanned ??= scanRecords(
      { source: lenient, pageSize, pacer },
      { path, source, sectors, by: 'page scan' },
      new Uint8Array(Math.ceil(source.size / pageSize)),
      { settledRevision: 0, isObsolete: () => false },
    ));
  const isEndKnown = tree !== undefined && !tree.isOpenEnded;
  // The revision of a tombstone has no second copy in its value, so it may be damaged.
  const puts = isEndKnown ? [] : (await scan()).filter(({ isTombstone }) => !isTombstone);
  const revision = puts.reduce((highest, { main }) => Math.max(highest, main), tree?.revision ?? 1);
  const read = async (at: number): Promise<Pair[]> => {
    const found = rows && rowsAt(rows, at);
    if (found && (found.length > 0 || isEndKnown)) return found;
    const copies = (await scan()).filter(({ main }) => main === at);
    return [...new Map(copies.map((record) => [record.sub, record])).values()]
      .sort(comparePositions)
      .map((one) => ({ key: encodeRevision(at, one.sub, one.isTombstone), value: readRecord(one) }));
  };
  const lastWrites = isEndKnown ? lastWritesOf(rows!, revision) : [await read(revision)];
  return { revision, index: tree?.index, term: tree?.schema.term, lastWrites, rowsAt: read };
}
