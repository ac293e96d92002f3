/**
 * Decides what a recovery may claim. The verdict is PARTIAL unless every step of the proof succeeds. This folder reads the
 * inputs itself and imports nothing from the planner, so a mistake there can cost data, but cannot hide the loss.
 * `../README.md` explains the proof.
 */
import { ToolError } from '../../errors.ts';
import { ALARM_TYPE, type InternalRaftRequest } from '../../format/proto/rpcpb.ts';
import type { OpenedInput } from '../../input/input.ts';
import { dataVersionOf } from '../../member/data-version.ts';
import type { EffectiveWal, WalEntry } from '../../member/effective-wal.ts';
import { readSnapDirectory } from '../../member/snap-reader.ts';
import { describeV2Keys } from '../../member/v2-data.ts';
import type { Loss } from '../../state/losses.ts';
import { findAnchors } from '../../state/rebuild/anchors.ts';
import { requestIn } from '../../state/shared-history.ts';
import { resolveUntil, type Until } from '../../state/until.ts';
import { TRAITS } from '../../store/versions.ts';
import { auditAbsentWrites, auditDroppedPuts } from './absent-writes.ts';
import { ACCOUNT_WRITES, type AuditCase, nameKeysOf, type RecoveryClaim, type ProvenSource } from './case.ts';
import { auditDatabases, nameDisputedKeys } from './databases.ts';
import { auditEarlierSpans } from './earlier-spans.ts';
import { auditEarlyLeases } from './early-rows.ts';
import { auditEnd, lastWithoutGap } from './end.ts';
import { auditLeaseTtls } from './lease-ttls.ts';
import { auditRestarts } from './restarts.ts';
import { auditRestores } from './restores.ts';
import { auditSecondSource } from './second-source.ts';
import { isFromStart, proveSource } from './source.ts';
import { placeState } from '../../state/comparison.ts';
import { auditValues, nameAlteredValues } from './values.ts';
import { Witnesses } from './witnesses.ts';

/**
 * - `COMPLETE`: the cluster had this state, and acknowledged no write after it. With `--until`: the state at that point.
 * - `CONSISTENT`: the cluster had this state, and no input suggests a later one.
 * - `PARTIAL`: something is lost, guessed or unexplained.
 */
export type RecoveryVerdict = 'COMPLETE' | 'CONSISTENT' | 'PARTIAL';

export interface Audit extends Pick<AuditCase, 'losses' | 'keys' | 'limits' | 'doubt' | 'guessedIndex'> {
  verdict: RecoveryVerdict;
  /** Number of live values that no checksum and no second copy cover. Undefined if the result has no proven source. */
  uncoveredCount: number | undefined;
  /** The databases that are damaged by their own evidence. */
  damaged: Array<{ name: string; damage: string }>;
  /** Whether the result is the state after a committed entry, so that a WAL can continue it. */
  isExact: boolean;
}

const NO_SOURCE: Loss = {
  kind: 'unproven',
  message: 'any key may be wrong or missing: the result has no undamaged source, so nothing confirms it',
};

/**
 * Audits a result against its inputs. `unreadable` has a sentence for each input that could not be opened. Damage is part
 * of the verdict, and is never thrown.
 */
export async function auditResult(
  claim: RecoveryClaim,
  inputs: readonly OpenedInput[],
  context: Pick<AuditCase, 'pacer' | 'disk'> & { unreadable?: readonly string[] },
): Promise<Audit> {
  const { unreadable = [], pacer, disk } = context;
  // A merged backup has such a gap in its origin record, which a salvage may not get.
  const gaps = inputs
    .flatMap(({ damage }) => (claim.source ? [] : damage))
    .filter(({ code }) => code === 'delta.gap')
    .map(({ message }): Loss => ({ kind: 'later-writes', message }));
  // One damaged file cannot confirm or contradict what was salvaged from it, and needs no second pass.
  if (!claim.source && inputs.length === 1 && inputs[0]!.isFile && unreadable.length === 0)
    return {
      verdict: 'PARTIAL',
      losses: [...gaps, NO_SOURCE],
      keys: [],
      limits: [],
      uncoveredCount: undefined,
      damaged: [],
      isExact: false,
    };
  using witnesses = await Witnesses.read(inputs, pacer);
  witnesses.unreadable.push(...unreadable);
  const { source: _, ...audit } = await auditClaim(claim, { witnesses, pacer, disk });
  return { ...audit, losses: [...gaps, ...audit.losses] };
}

type Setting = Pick<AuditCase, 'witnesses' | 'pacer' | 'disk'>;

async function auditClaim(
  claim: RecoveryClaim,
  setting: Setting,
): Promise<Audit & { source: ProvenSource | undefined }> {
  const result = placeState(claim.rows, 'the result');
  const audit: AuditCase = {
    ...setting,
    claim,
    result,
    ownWals: new Set(),
    absentWrites: new Map(),
    rivals: new Map(),
    refuted: new Map(),
    losses: [],
    keys: [],
    limits: [],
  };
  const source = claim.source && (await proveSource(audit));
  const isExact = source !== undefined && audit.limits.length === 0 && !isRolledBack(source, audit);
  const confirmedRevision = await auditDatabases(audit, source);
  if (source) await auditRestarts(audit, source);
  if (source) await auditRestores(audit, source);
  if (source?.witness && !source.witness.isSealed) {
    await auditEarlierSpans(audit, source);
    await auditLeaseTtls(audit, source);
    // A rollback takes all its rows from the source, so the derivation must reach that.
    await auditSecondSource(isRolledBack(source, audit) ? { ...audit, result: source } : audit, source);
  }
  const uncoveredCount = source && (await auditValues(audit, source, confirmedRevision));
  if (source) await auditAbsentWrites(audit, source);
  if (source) await auditDroppedPuts(audit, source);
  const doubt = audit.doubt ?? source?.witness?.origin?.doubt;
  if (doubt !== undefined) audit.limits.push(doubt);
  if (source) auditAlarms(audit, source, confirmedRevision);
  await auditEnd(audit, source !== undefined);
  auditV2Keys(audit);
  if (source && claim.until) await auditGoal(claim.until, audit, setting);
  if (source && isRolledBack(source, audit)) await auditRollback(source, audit);
  else if (source?.witness) auditEarlyLeases(audit, source);
  const { losses, keys, limits, guessedIndex, committedIndex } = audit;
  if (!claim.source) losses.push(NO_SOURCE);
  // Another leader may have replaced the entries that are not committed.
  if (losses.length > 0 && committedIndex !== undefined)
    nameKeysOf(setting.witnesses.wals, { after: committedIndex, upTo: Infinity }, 'uncommitted', audit);
  if (losses.length > 0) await nameDisputedKeys(audit, source);
  if (!source) await nameAlteredValues(audit);
  const isProven = source !== undefined && losses.length === 0 && keys.length === 0;
  const verdict = !isProven ? 'PARTIAL' : limits.length > 0 ? 'CONSISTENT' : 'COMPLETE';
  return {
    verdict,
    losses,
    keys,
    limits,
    doubt,
    guessedIndex,
    uncoveredCount,
    damaged: setting.witnesses.databases.flatMap((one) => {
      const damage = one.damage ?? audit.refuted.get(one);
      return damage ? { name: one.name, damage } : [];
    }),
    isExact: isExact && isProven,
    source,
  };
}

/** A CORRUPT alarm shows that some member differs from the others, and the source may be that one. */
function auditAlarms(
  { result, witnesses, losses }: AuditCase,
  { witness, index, revision }: ProvenSource,
  confirmedRevision: number,
): void {
  if (!witness || index === 0 || !result.schema.alarms.some(({ alarm }) => alarm === ALARM_TYPE.corrupt))
    return;
  // A backup does not name its member, so only two directories are certainly of two members.
  const memberIds = witnesses.databases.flatMap((one) =>
    one.damage === undefined && one.revision >= revision
      ? (one.member?.wal?.wal.reader.metadata?.nodeId ?? [])
      : [],
  );
  if (confirmedRevision >= revision && new Set(memberIds).size > 1) return;
  const message = `a value may be wrong: alarm CORRUPT is active, and no other member confirms ${witness.name}`;
  losses.push({ kind: 'values', message });
}

function auditV2Keys({ witnesses, result, losses }: AuditCase): void {
  const [first] = witnesses.wals;
  // A new member stores its storage version only some seconds after its cluster version.
  const { usesV2Store } = TRAITS[dataVersionOf(result.schema, first?.wal)];
  if (usesV2Store && first && !showsV2Store(witnesses, result.index)) {
    const message = `any keys of the v2 API may be lost: ${first.member?.name ?? first.name} lacks entries that no .snap file covers`;
    losses.push({ kind: 'bucket', message });
  }
  for (const { name, wal, member } of witnesses.wals) {
    const message = findV2Keys({ name: member?.name ?? name, snapDir: member?.snapDir, wal });
    if (message) losses.push({ kind: 'bucket', message: `${message}; etcd --force-new-cluster keeps them` });
  }
}

/** Returns whether the files show the whole v2 store: a raft snapshot or the empty store, and all entries since. */
function showsV2Store({ members, wals }: Witnesses, upTo: number): boolean {
  const snaps = members.flatMap(({ snapDir }) => readSnapDirectory(snapDir).snaps);
  const start = Math.max(0, ...snaps.map(({ store, index }) => (store ? index : 0)));
  return lastWithoutGap(wals, start) >= Math.min(upTo, Math.max(...wals.map(({ wal }) => wal.lastIndex)));
}

function findV2Keys({
  name,
  snapDir,
  wal,
}: {
  name: string;
  snapDir: string | undefined;
  wal: EffectiveWal;
}): string | undefined {
  try {
    if (snapDir !== undefined) return describeV2Keys({ name, snapDir, wal }, { warn() {} });
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
  }
  // Without a readable raft snapshot, only the WAL can show them.
  const [first] = wal.cluster.v2Writes;
  return first && `${name} may have keys of the v2 API (${first.request})`;
}

/** Records a loss unless the result is at the point that `until` names. */
async function auditGoal(until: Until, audit: AuditCase, setting: Setting): Promise<void> {
  const { claim, result, losses, limits, pacer } = audit;
  const missed = (message: string): void => void losses.push({ kind: 'later-writes', message });
  if ('index' in until && until.index === result.index) return;
  const searched = 'revision' in until ? undefined : claim.searched;
  const history = searched ? placeState(searched.rows, 'the history') : result;
  const entries = (): Iterable<WalEntry> =>
    [...audit.ownWals]
      .flatMap(({ wal }) => wal.spans())
      .sort((a, b) => a.firstIndex - b.firstIndex)[0]
      ?.entries({ after: 0, upTo: history.index }) ?? [];
  const isStart = [...audit.ownWals].some(({ wal }) => isFromStart(wal));
  const point = await resolveUntil(until, { ...history, entries, isFromStart: isStart, pacer }).catch(
    (error: unknown) => {
      if (error instanceof ToolError && error.code === 'recover.until') return undefined;
      throw error;
    },
  );
  if (point?.revision !== result.revision)
    return missed(`revision ${result.revision} is not provably the point that --until names`);
  // A later deletion of the key, or a later write before that time, would move the point.
  const needsEnd = 'deletedKey' in until || ('timeMs' in until && point.revision === history.revision);
  if (!needsEnd) return;
  const whole = await auditClaim({ ...claim, ...searched, until: undefined, keepsHistory: true }, setting);
  const [reason] = whole.losses.filter(({ kind }) => kind !== 'uncommitted' || 'timeMs' in until);
  if (reason || !whole.source)
    missed(`the point may be later, because the history has holes${reason ? `: ${reason.message}` : ''}`);
  else if (point.revision < whole.source.compactRevision)
    missed('the point may be earlier, because a compaction has removed the history before it');
  else if (whole.limits.length > 0) limits.push(`the point may be later, because ${whole.limits[0]}`);
}

function isRolledBack(source: ProvenSource, { claim: { until }, result }: AuditCase): boolean {
  return (
    result.revision < source.revision ||
    (until !== undefined && 'index' in until && until.index < source.index)
  );
}

/**
 * Only keys have a history. Records a limit for the other rows, unless a WAL shows that they have not changed since the
 * result. Records a loss if it shows that users or roles have.
 */
async function auditRollback(
  source: ProvenSource,
  { claim, result, ownWals, losses, limits, pacer }: AuditCase,
): Promise<void> {
  const until = claim.until!;
  const wal = [...ownWals].find((one) => one.wal.termAt(source.index) !== undefined)?.wal;
  const precedesResult = async (change: number): Promise<boolean> => {
    if (!wal) return false;
    const after = Math.max(change, wal.firstIndex - 1);
    if ('index' in until) return after <= until.index;
    const [anchor] = await findAnchors(source.rows, wal.entries({ after, upTo: source.index }), pacer);
    return anchor !== undefined && anchor.revision <= result.revision + 1;
  };
  // etcd 3.4 stores leases ahead of its consistent index.
  if (!(await precedesResult(lastRequestOf(['leaseGrant', 'leaseRevoke'], wal, Infinity))))
    limits.push(`the leases are those of revision ${source.revision}`);
  const changed = lastRequestOf(ACCOUNT_WRITES, wal, source.index);
  const hasHadAccounts = (source.schema.authRevision ?? 1) > 1;
  if (!hasHadAccounts || (await precedesResult(changed))) return;
  const message = `the users and roles are those of revision ${source.revision}`;
  if (changed === 0) limits.push(message);
  else losses.push({ kind: 'bucket', message: `${message}, and entry ${changed} has changed them` });
}

/** Returns the index of the last entry with one of the requests, or 0. */
function lastRequestOf(
  names: ReadonlyArray<keyof InternalRaftRequest>,
  wal: EffectiveWal | undefined,
  upTo: number,
): number {
  for (const entry of wal?.entries({ after: 0, upTo }, 'backward') ?? []) {
    const request = requestIn(entry);
    if (names.some((name) => request?.[name])) return entry.index;
  }
  return 0;
}
