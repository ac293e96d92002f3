/** `member install --data-dir`: exchanges the data in a volume whose etcd is stopped. It knows no service and no settings. */
import { dirname, join } from 'node:path';
import { isDirectory, isFile, listNames, resolveLinks } from '../../base/fs/directory.ts';
import { type Lock, lockExclusive, type LockOptions } from '../../base/fs/lock.ts';
import { ownedDisk, readOwner } from '../../base/fs/ownership.ts';
import { worstOutcome } from '../../check/outcome.ts';
import { verify } from '../../check/verify.ts';
import type { RefusedError } from '../../errors.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY } from '../../format/datadir.ts';
import { compactTime } from '../../host/doctor/gather/nearby.ts';
import type { Context } from '../../context.ts';
import { memberDatabasePath } from '../../datadir/paths.ts';
import { copyBeside, moveDataAside, putInPlace } from './exchange.ts';
import {
  assertNotOfOtherMember,
  assertNotOfSameCluster,
  assertRevisionHolds,
  assertRoom,
  assertUnwritten,
  isInstalled,
  type RestoredDirectory,
} from './install-checks.ts';
import { ALREADY_INSTALLED, describeExchange, INSTALL_REFUSAL } from './install-plan.ts';
import { carryOut, LOCK_DIRECTORY, lockOutOthers, refusal } from './local-member.ts';
import type { MemberControlPlan, MemberInstallOptions, MemberInstallResult } from './types.ts';
import { readOldData } from './old-data.ts';
import { compareOldData } from './rescue-check.ts';

const NOT_CHECKED = [
  'not checked: whether all old members are stopped, and whether the others get this same restore',
  'not checked: the name, the peer URL, the version, the user and any wal-dir of the etcd that will start',
];

/** Throws `member.refused`, `lock.held` and `io.` errors. */
export async function installInDirectory(
  restored: RestoredDirectory,
  dataDir: string,
  options: MemberInstallOptions,
  context: Context,
): Promise<MemberInstallResult> {
  const place = { dataDir };
  assertDataDirectory(dataDir, restored);
  // A damaged database is read with recover, which refuses a locked one.
  const old = await readOldData(place, restored, context);
  using _ = await lockDatabase(dataDir, { noLock: options.noLock, signal: context.signal });
  const isDone = isInstalled(place, restored);
  const { copy, moveAside, putInPlace: put } = describeExchange(place, restored);
  const report: MemberControlPlan = {
    name: restored.own.name,
    state: 'installed',
    revision: isDone ? null : restored.revision,
    absentNames: [],
    steps: isDone ? [] : [copy, moveAside, put],
    keptPaths: [],
    notes: isDone ? [ALREADY_INSTALLED] : NOT_CHECKED,
    warnings: [],
  };
  const plan = async (): Promise<MemberControlPlan> => {
    if (isDone) {
      await assertStillGood(dataDir, context);
      assertUnwritten(place, restored);
      return report;
    }
    assertNotOfOtherMember(place, restored);
    assertNotOfSameCluster(place, restored);
    assertRoom(place, restored);
    const comparison = { source: restored.source, acceptLoss: options.acceptLoss, refusal: INSTALL_REFUSAL };
    report.warnings = await compareOldData(place, comparison, context);
    if (!options.allowLowerRevision) assertRevisionHolds(old, restored);
    return report;
  };
  const run = async (): Promise<MemberControlPlan> => {
    options.onStep?.(copy);
    const disk = ownedDisk(context.disk, readOwner(old?.memberDir ?? dataDir));
    await copyBeside(restored.memberDir, place, { ...context, disk });
    options.onStep?.(moveAside);
    const keptPaths = moveDataAside(place, compactTime(Date.now()), context.disk);
    options.onStep?.(put);
    putInPlace(place, context.disk);
    return { ...report, keptPaths };
  };
  // In a pod, there is no host to lock.
  const isOnHost = process.getuid?.() === 0 && isDirectory(LOCK_DIRECTORY);
  const lock = (): Promise<Disposable> => lockOutOthers(isOnHost ? LOCK_DIRECTORY : dataDir);
  return await carryOut({ lock, plan, run }, options, context);
}

/** A mistyped path would put the data on no volume, and one of another level would leave etcd on its old data. */
function assertDataDirectory(dataDir: string, restored: RestoredDirectory): void {
  const refuse = (reason: string, hint: string): RefusedError =>
    refusal('install', `${dataDir} ${reason}`, hint);
  if (!isDirectory(dataDir)) throw refuse('is not a directory', "Pass etcd's data directory, or create it.");
  if (isDirectory(join(dataDir, MEMBER_DIRECTORY))) return;
  const hasData = (memberDir: string): boolean =>
    isDirectory(join(memberDir, SNAP_DIRECTORY)) &&
    resolveLinks(memberDir) !== resolveLinks(restored.memberDir);
  const found = [dataDir, ...listNames(dataDir).map((name) => join(dataDir, name, MEMBER_DIRECTORY))].find(
    hasData,
  );
  if (found !== undefined)
    throw refuse('is not the data directory of etcd', `Pass --data-dir ${dirname(found)}.`);
}

async function assertStillGood(dataDir: string, { signal }: Context): Promise<void> {
  const report = await verify(dataDir, { signal });
  if (worstOutcome([report]) !== 'good')
    throw refusal(
      'install',
      `it is already installed, but ${dataDir} is ${report.verdict}`,
      'etcdkit verify shows the findings.',
    );
}

/** Takes the lock, because the table of locks hides an etcd in another container. */
async function lockDatabase(
  dataDir: string,
  options: Omit<LockOptions, 'timeoutMs'>,
): Promise<Lock | undefined> {
  const database = memberDatabasePath(join(dataDir, MEMBER_DIRECTORY));
  return isFile(database) ? await lockExclusive(database, { ...options, timeoutMs: 1 }) : undefined;
}
