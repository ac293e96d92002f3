/** Judges one recovery against the true history. */
import { crc32c } from '../../../src/base/hash/crc32c.ts';
import { hasSilentDamage, looksLikeAncestor, reachOf, seemsToEndAt, shownEntries } from './assumptions.ts';
import type { Moment } from './cluster.ts';
import { damagedBytes, hasDamage, type Input, isIntact } from './files.ts';
import { outcomeOf, type Recovery, type Result } from './recovery.ts';
import { ancestorsOf, isSameState, leaseAndValueOf, newestOf, type TrueEntry } from './state.ts';

/** A broken promise. `excuse` names the assumption that exempts it. */
export interface Fault {
  kind: string;
  detail: string;
  excuse?: 'unprotected-bytes' | 'clean-end' | 'like-an-ancestor' | 'without-wal' | undefined;
}

/** A key whose record in the result is not the true one. */
interface WrongKey {
  /** Whether the key is absent, or has a record that it once had. */
  isGenuine: boolean;
  /** Whether the result ends before the last change of the key. */
  isChangedLater: boolean;
  /** Whether the value and the lease are right, and only the revisions or the version differ. */
  isRenumbered: boolean;
  /** Whether any record of the result is altered. One with an altered key is missing under its true key. */
  hasAlteredRecord: boolean;
}

/**
 * The wrong keys that each kind of loss covers, besides those in its `revisions`. A kind without a row covers nothing else.
 */
const COVERAGE: Partial<Record<string, (key: WrongKey) => boolean>> = {
  values: () => true,
  // This loss is in every salvage, which must still account for the keys that it lacks.
  unproven: ({ hasAlteredRecord }) => hasAlteredRecord,
  history: ({ isGenuine }) => isGenuine,
  entries: ({ isGenuine, isRenumbered }) => isGenuine || isRenumbered,
  revisions: ({ isRenumbered }) => isRenumbered,
  'later-writes': ({ isGenuine, isChangedLater, isRenumbered }) =>
    isRenumbered || (isGenuine && isChangedLater),
  uncommitted: ({ isGenuine, isChangedLater }) => isGenuine && isChangedLater,
};

/** The errors with which a recovery may end. Damage in an input is never one. */
export const REFUSALS = [
  'agreement.cluster',
  'mvcc.compacted',
  'mvcc.future',
  'recover.nothing',
  'recover.until',
];

export async function judge(recovery: Recovery, moment: Moment): Promise<Fault[]> {
  const { result, error } = recovery;
  const faults: Fault[] = [];
  if (recovery.hasChangedInput) faults.push({ kind: 'changed-input', detail: 'an input has changed' });
  if (!result && !REFUSALS.includes(outcomeOf(recovery)))
    faults.push({ kind: 'crash', detail: String(error) });
  if ((!result || result.verdict === 'PARTIAL') && mustSucceed(recovery))
    faults.push({
      kind: 'too-strict',
      detail: `${outcomeOf(recovery)}, although the newest input is undamaged`,
    });
  if (!result) return faults;
  const fault = (result.verdict === 'PARTIAL' ? judgePartial : judgeSuccess)(recovery, result, moment);
  const isExcusable = fault && !fault.excuse && fault.kind !== 'unstated-tail';
  // Zeros make a SHA-256 fail, so they never excuse a state that is claimed to be exact.
  const isSalvage = fault?.kind === 'unreported-key';
  if (isExcusable && (await hasSilentDamage(recovery, { isSalvage }))) fault.excuse = 'unprotected-bytes';
  return fault ? [...faults, fault] : faults;
}

/** Returns the entries of the inputs that are not committed, and the states of edited backups. */
export function uncommittedIn(inputs: readonly Input[], { committed }: Moment): TrueEntry[] {
  const entries = inputs.flatMap(({ last, files }) => [
    ...ancestorsOf(last),
    ...files.flatMap(({ records = [] }) => records.flatMap(({ entry }) => entry ?? [])),
  ]);
  return [...new Set(entries)].filter((entry) => !committed.has(entry));
}

/** Returns the entries whose state is that of the result. */
export function matchesOf(
  { inputs, options }: Recovery,
  { state, report }: Result,
  moment: Moment,
): TrueEntry[] {
  const isEdit = ({ index, parent }: TrueEntry): boolean => index === parent?.index;
  const others = uncommittedIn(inputs, moment).filter((entry) => options.keepsTail || isEdit(entry));
  // A rollback cannot restore leases, and says so.
  const { until } = options;
  const isRolledBack =
    until &&
    ('index' in until ? (report.base.index ?? 0) > until.index : report.base.revision > report.revision);
  return [...moment.committed, ...others].filter((entry) =>
    isSameState(entry.state, isRolledBack ? { ...state, bucketsHash: entry.state.bucketsHash } : state),
  );
}

function judgeSuccess(recovery: Recovery, result: Result, moment: Moment): Fault | undefined {
  const { inputs, options } = recovery;
  const { committed, acknowledged } = moment;
  const { verdict, state, report } = result;
  const hasLimits = report.limits.length > 0;
  const matches = matchesOf(recovery, result, moment);
  const newest = newestOf(matches);
  if (!newest) {
    const isInherited = inputs.some(({ lossyState }) => lossyState);
    const kind = isInherited ? 'false-state-from-lossy-result' : 'false-state';
    return { kind, detail: `${verdict}, but ${describeDifference(result, moment)}` };
  }
  const { until } = options;
  if (until) {
    const distanceOf = (entry: TrueEntry): number =>
      'index' in until ? entry.index - until.index : entry.state.revision - until.revision;
    const isRight = matches.some((entry) => (hasLimits ? distanceOf(entry) <= 0 : distanceOf(entry) === 0));
    return isRight ? undefined : { kind: 'wrong-point', detail: `${verdict} at entry ${newest.index}` };
  }
  const end = `the result ends at entry ${newest.index} of history ${newest.history}, revision ${state.revision}`;
  const reached = newestOf(matches.filter((entry) => committed.has(entry)));
  if (!reached && !hasLimits) return { kind: 'unstated-tail', detail: `${end}, which is not committed` };
  // A recreated cluster can look like an old copy of the one before it. The report must then state that doubt.
  const isStatedDoubt = hasLimits && looksLikeAncestor(acknowledged, newest);
  const lacksWrite = reached !== undefined && reached.serial < acknowledged.serial;
  if (lacksWrite && !isStatedDoubt && hasCurrentMajority(inputs, moment)) {
    const detail = `${end}, but entry ${acknowledged.index} of history ${acknowledged.history} was acknowledged`;
    return { kind: 'majority-lacks-write', detail };
  }
  const later = inputs
    // A raft snapshot holds no key, and its index means nothing in another history.
    .map((input) =>
      input.last.history === newest.history
        ? input
        : { ...input, files: input.files.filter(({ kind }) => kind !== 'snapshot') },
    )
    .flatMap((input) => shownEntries(input, committed))
    .filter((entry) => entry.serial > newest.serial && entry.serial <= acknowledged.serial);
  if (later.length === 0) return undefined;
  const isOldCopy = later.every((entry) => looksLikeAncestor(entry, newest));
  const isCleanEnd = matches.some((entry) =>
    seemsToEndAt({ ...entry, serial: newest.serial }, inputs, committed),
  );
  const detail = `${end}, but an input has entry ${later[0]!.index}`;
  const excuse = isCleanEnd ? 'clean-end' : undefined;
  return { kind: 'ignored-later-input', detail, excuse: isOldCopy ? 'like-an-ancestor' : excuse };
}

/** Returns whether the inputs have the current, undamaged directories of a majority of the voters. */
function hasCurrentMajority(
  inputs: readonly Input[],
  { directories, acknowledged: { voters } }: Moment,
): boolean {
  const given = directories.filter(({ label }) => inputs.some((one) => one.label === label && isIntact(one)));
  return voters.filter((id) => given.some(({ memberId }) => memberId === id)).length > voters.length / 2;
}

function describeDifference({ state }: Result, { committed }: Moment): string {
  const nearest = newestOf([...committed].filter((entry) => entry.state.revision === state.revision));
  if (!nearest) return `revision ${state.revision} was never committed`;
  const names = new Set([...state.keys.keys(), ...nearest.state.keys.keys()]);
  const wrong = [...names].filter((key) => state.keys.get(key) !== nearest.state.keys.get(key));
  return `revision ${state.revision} had other ${wrong.length > 0 ? `keys: ${wrong.join(' ')}` : 'leases, users or roles'}`;
}

/** Compares the keys with the newest state that the inputs reach. Any one of their histories may be the target. */
function judgePartial(recovery: Recovery, result: Result, moment: Moment): Fault | undefined {
  const { committed } = moment;
  const reaches = recovery.inputs.flatMap((input) => {
    const reach = reachOf(input, committed);
    // The readable pages of a damaged database can lead further than its WAL.
    const isInBase = (entry: TrueEntry): boolean =>
      committed.has(entry) && entry.state.revision === result.report.base.revision;
    const salvaged = result.report.base.kind === 'salvaged records' && ancestorsOf(input.last).find(isInBase);
    return reach && salvaged && salvaged.state.revision > reach.state.revision ? salvaged : (reach ?? []);
  });
  const targets = reaches.filter(
    (entry) => !reaches.some(({ history, serial }) => history === entry.history && serial > entry.serial),
  );
  const lists = targets.map((target) => unreportedKeys(target, { recovery, result, moment }));
  const [fewest = []] = lists.sort((a, b) => a.length - b.length);
  return fewest.length > 0 ? { kind: 'unreported-key', detail: fewest.join('; ') } : undefined;
}

interface Judged {
  recovery: Recovery;
  result: Result;
  moment: Moment;
}

function unreportedKeys(reach: TrueEntry, { recovery, result, moment }: Judged): string[] {
  const { inputs, options } = recovery;
  const { until } = options;
  const isPast = ({ index, state }: TrueEntry): boolean =>
    until !== undefined && ('index' in until ? index > until.index : state.revision > until.revision);
  const lineage = ancestorsOf(reach);
  const chain = lineage.slice(lineage.findIndex((entry) => !isPast(entry)));
  const target = chain[0]!;
  const known = [...moment.committed, ...uncommittedIn(inputs, moment)];
  const accepted = known.filter(
    (entry) =>
      !isPast(entry) &&
      (entry.serial >= target.serial || (options.keepsTail && !moment.committed.has(entry))),
  );
  const { state, report } = result;
  // A new cluster numbers its revisions anew. If none of its keys is readable, all its changes are later writes.
  const isUnreadHistory =
    inputs.every((input) => input.last.history !== target.history || !hasReadableKey(input)) &&
    known.some((entry) => entry.history < target.history && isSameState(entry.state, state));
  return [...new Set([...state.keys.keys(), ...target.state.keys.keys()])].flatMap((key) => {
    const [found, truth] = [state.keys.get(key), target.state.keys.get(key)];
    const hasFound = (entry: TrueEntry): boolean => entry.state.keys.get(key) === found;
    if (found === truth || result.names(key)) return [];
    if (
      accepted.some(
        (entry) => hasFound(entry) && entry.state.revision <= Math.max(state.revision, target.state.revision),
      )
    )
      return [];
    // The report of the earlier result has accounted for its keys.
    if (inputs.some(({ lossyState }) => lossyState && lossyState.keys.get(key) === found)) return [];
    const changedAt = lastChangeOf(key, chain);
    const wrong = {
      isGenuine: found === undefined || known.some(hasFound),
      isRenumbered: leaseAndValueOf(found) === leaseAndValueOf(truth),
      isChangedLater: changedAt > state.revision || isUnreadHistory,
      hasAlteredRecord: [...state.keys].some(
        ([name, record]) => !known.some((entry) => entry.state.keys.get(name) === record),
      ),
    };
    const isCovered =
      report.losses.some(({ kind }) => COVERAGE[kind]?.(wrong)) ||
      (wrong.isGenuine && isInStatedRange(result, key, changedAt));
    const show = (record = 'absent'): string => `${record.slice(0, 24)} (CRC ${crc32c(Buffer.from(record))})`;
    return isCovered ? [] : `${key} is ${show(found)}, but ${show(truth)} since revision ${changedAt}`;
  });
}

/** Returns the revision at which a key got the record that it has in the first of these entries, which run backwards. */
function lastChangeOf(key: string, chain: readonly TrueEntry[]): number {
  const record = chain[0]!.state.keys.get(key);
  return chain.find((entry) => entry.parent?.state.keys.get(key) !== record)?.state.revision ?? 0;
}

/** Returns whether a loss has the last change of a key among its revisions. Below a compaction, it covers only a missing key. */
function isInStatedRange({ report, state }: Result, key: string, changedAt: number): boolean {
  return report.losses.some(
    ({ kind, revisions = [] }) =>
      (kind !== 'compacted-keys' || !state.keys.has(key)) &&
      revisions.some(({ first, last }) => first <= changedAt && changedAt <= last),
  );
}

function hasReadableKey({ files }: Input): boolean {
  return files.some((file) => damagedBytes(file)?.includes('/k/'));
}

/** Returns whether the newest input is undamaged, and the others are readable and do not contradict it. */
function mustSucceed({ inputs, options }: Recovery): boolean {
  const last = newestOf(inputs.map((input) => input.last))!;
  const newest = inputs.filter((input) => input.last === last);
  if (options.until || !newest.every(isIntact)) return false;
  const lineage = new Set(ancestorsOf(last));
  const directory = newest.find(({ kind }) => kind === 'directory');
  const commit = Math.max(...newest.map((input) => input.commit ?? input.last.index));
  if (commit < last.index && !options.keepsTail) return false;
  const isCommonWrite = (entry: TrueEntry): boolean =>
    lineage.has(entry) &&
    entry.parent?.history === last.history &&
    entry.state.revision > entry.parent.state.revision;
  return inputs.every((input) => {
    if (input.kind === 'edited' || input.lossyState || input.last.history !== last.history) return false;
    // Without a WAL of the newest input, only a common write tells an overwritten tail from another cluster's writes.
    const isOverwritten = directory
      ? input.last.index <= commit
      : input.last.term < last.term && ancestorsOf(input.last).some(isCommonWrite);
    const isOldBackup =
      directory !== undefined && input.kind === 'backup' && !hasDamage(input.files[0]!, 'flipped', 'stale');
    return (lineage.has(input.last) || isOverwritten) && (isIntact(input) || isOldBackup);
  });
}
