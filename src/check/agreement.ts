/**
 * Checks that the database and the WAL of a member agree. The steps are in `agreement/`:
 *
 * 1. `position`: both belong to one member, and the WAL holds the consistent index.
 * 2. `content`: the revisions above the last compaction match their entries, and `last-write` finds none missing.
 * 3. `rebuilt`: the rest of the state matches, if the WAL begins with an empty store. For a large WAL, this step runs only
 *    if the next one leaves a value unconfirmed.
 * 4. `live-values`: the live values below the last compaction match their entries.
 * 5. `access`: the leases, users and roles match their last entries, in any part of a WAL.
 * 6. `remaining`: etcd can apply the entries after the consistent index.
 *
 * A reader names what it shows. Step 4 then looks only at those keys, and a reader without keys skips the steps 2 to 4.
 */
import { CorruptError, type Finding, RefusedError, type ToolError, throwDamage } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import { type AlarmMember } from '../format/proto/rpcpb.ts';
import { Overlay } from '../store/backend/overlay.ts';
import { findNewestRevision } from '../store/mvcc/newest-revision.ts';
import { MvccStore } from '../store/mvcc/store.ts';
import { originOf, startsHistory } from '../store/schema/origin.ts';
import { compareAccess } from './agreement/access.ts';
import { readAlignmentInput, compareContent, type Coverage } from './agreement/content.ts';
import { compareLiveValues } from './agreement/live-values.ts';
import { checkPosition, isForeignWal } from './agreement/position.ts';
import { compareRebuilt } from './agreement/rebuilt.ts';
import { checkRemaining } from './agreement/remaining.ts';
import { NO_KEYS, type Subject } from './agreement/subject.ts';

/** Size of the largest WAL that is always replayed. A replay takes longer than all other checks together. */
const SMALL_WAL_BYTES = 8 << 20;

interface Comparison extends Coverage {
  /** Whether all live keys were compared, including those below the last compaction. */
  hasComparedAllKeys: boolean;
  /** The mod revisions of the live values that no WAL entry confirms, one for each value. */
  uncoveredRevisions: number[];
  /** The alarms that are active after etcd has applied the WAL. */
  alarms: readonly AlarmMember[];
}

/**
 * Compares the database with the WAL and reports each disagreement to the sink. Returns how much was compared, or
 * undefined if the WAL belongs to another member or does not cover the consistent index. Throws `CorruptError` for a
 * page, record or entry that does not decode.
 */
export async function checkAgreement(subject: Subject): Promise<Comparison | undefined> {
  using _ = subject.pacer.step('comparing with the WAL');
  const { schema, wal } = subject;
  // The database may end before the first WAL entry. That is valid while a database received from the leader is waiting
  // to replace it; see `datadir/start.ts`.
  if (!checkPlacement(subject) || (schema.consistentIndex ?? 0) + 1 < wal.firstIndex) return undefined;
  if (subject.shown === NO_KEYS) {
    await compareAccess(subject);
    const uncompared = {
      revisionCount: 0,
      comparedCount: 0,
      hasComparedAllKeys: false,
      uncoveredRevisions: [],
    };
    return { ...uncompared, alarms: await checkRemaining(subject) };
  }
  const reportedKeys = new Set<string | undefined>();
  const sink = (finding: Finding): void => {
    reportedKeys.add(finding.where.key);
    subject.sink(finding);
  };
  const sinkOfNewKeys = (finding: Finding): void => {
    if (!reportedKeys.has(finding.where.key)) sink(finding);
  };
  const input = await readAlignmentInput(subject);
  const coverage = await compareContent({ ...subject, sink }, input);
  const rebuild = async (): Promise<boolean> =>
    reportedKeys.size === 0 && (await compareRebuilt({ ...subject, sink }));
  const isWalSmall =
    wal.reader.summaries.reduce((sum, { readBytes }) => sum + readBytes, 0) <= SMALL_WAL_BYTES;
  let hasComparedAllKeys = isWalSmall && (await rebuild());
  const comparedAbove = input.revision - coverage.comparedCount;
  let uncoveredRevisions = await compareLiveValues({ ...subject, sink: sinkOfNewKeys }, input, comparedAbove);
  if (!isWalSmall && uncoveredRevisions.length > 0) hasComparedAllKeys = await rebuild();
  if (hasComparedAllKeys) uncoveredRevisions = [];
  // A finding without a key has shown that the database and the WAL differ, and this step would only repeat it.
  if (!reportedKeys.has(undefined)) await compareAccess(subject);
  return { ...coverage, hasComparedAllKeys, uncoveredRevisions, alarms: await checkRemaining(subject) };
}

/** Checks that the database lies on the WAL, without comparing records. Returns whether the two can be compared. */
function checkPlacement(subject: Subject): boolean {
  if (!isDerivedBackup(subject)) return checkPosition(subject);
  const message = 'the database is a backup that starts a new history; restore it instead of copying it';
  subject.sink({ code: 'agreement.origin', severity: 'lossy', where: { file: subject.file }, message });
  return false;
}

function isDerivedBackup({ schema, rows, wal }: Subject): boolean {
  // A member that etcdutl restored from the backup keeps the record, and may pass through the state that it names.
  if (!schema.storedOrigin || wal.isRestored) return false;
  const revision = findNewestRevision(rows, Math.max(1, new MvccStore(new Overlay(rows)).compactRevision));
  return startsHistory(originOf(schema, revision));
}

/**
 * Checks that the database and the WAL agree, and throws the first disagreement as `CorruptError`. Throws
 * `RefusedError` if the WAL belongs to another cluster. If `ignoreClusterId` is set, the function accepts a WAL of
 * another cluster and returns a warning for the operator.
 */
export async function assertAgreement(
  subject: Omit<Subject, 'sink'>,
  { ignoreClusterId = false }: { ignoreClusterId?: boolean | undefined } = {},
): Promise<string | undefined> {
  try {
    await checkAgreement({ ...subject, sink: throwDamage });
    return undefined;
  } catch (error) {
    if (!(error instanceof CorruptError) || !isForeignWal(subject)) throw error;
    const refusal = foreignWal(subject);
    if (!ignoreClusterId) throw refusal;
    await checkRemaining({ ...subject, sink: throwDamage });
    return `${refusal.message}; the result can mix the data of two clusters`;
  }
}

/** Returns the error for a WAL of another cluster. */
export function foreignWal({ file, wal }: Pick<Subject, 'file' | 'wal'>): ToolError {
  const { nodeId, clusterId } = wal.reader.metadata!;
  return new RefusedError(
    'agreement.cluster',
    `the WAL belongs to member ${formatId(nodeId)} of cluster ${formatId(clusterId)}, which the database does not list`,
    { where: { file }, hint: 'use the WAL of this member; --ignore-cluster-id overrides this check' },
  );
}
