/** `member install --data-dir`: exchanges the data in a volume whose etcd is stopped. It knows no service and no settings. */
import { join } from 'node:path';
import { isDirectory, isFile } from '../../bytes/disk/directory.ts';
import { type Lock, lockExclusive, type LockOptions } from '../../bytes/disk/lock.ts';
import { ownedDisk, ownerOf } from '../../bytes/disk/ownership.ts';
import { MEMBER_DIRECTORY } from '../../format/datadir.ts';
import { compactTime } from '../../host/doctor/gather/nearby.ts';
import type { Context } from '../../input/context.ts';
import { memberDatabaseOf } from '../../member/paths.ts';
import { type ControlReport, refusal } from './control.ts';
import { copyBeside, moveDataAside, putInPlace } from './exchange.ts';
import {
  assertNotOfOtherMember,
  assertRevisionHolds,
  assertRoom,
  isInstalled,
  type RestoredDirectory,
} from './install-checks.ts';
import { ALREADY_INSTALLED, exchangeStepsOf, type InstallOptions } from './install-plan.ts';
import { carryOut } from './local-member.ts';

const NOT_CHECKED = [
  'not checked: whether all old members are stopped, and whether the others get this same restore',
  'not checked: the name, the peer URL, the version, the user and any wal-dir of the etcd that will start',
];

/** Throws `member.refused`, `lock.held` and `io.` errors. */
export async function installInDirectory(
  restored: RestoredDirectory,
  dataDir: string,
  options: InstallOptions,
  context: Context,
): Promise<ControlReport> {
  const place = { dataDir };
  // A mistyped path would put the data on no volume.
  if (!isDirectory(dataDir))
    throw refusal('install', `${dataDir} is not a directory`, "Pass etcd's data directory, or create it.");
  using _ = await lockDatabase(dataDir, { noLock: options.noLock, signal: context.signal });
  const isDone = isInstalled(place, restored);
  const { copy, moveAside, putInPlace: put } = exchangeStepsOf(place, restored);
  const report: ControlReport = {
    name: restored.own.name,
    steps: isDone ? [] : [copy, moveAside, put],
    state: 'installed',
    absent: [],
    revision: isDone ? undefined : restored.revision,
    keptPaths: [],
    notes: isDone ? [ALREADY_INSTALLED] : NOT_CHECKED,
  };
  const plan = async (): Promise<ControlReport> => {
    if (isDone) return report;
    assertNotOfOtherMember(place, restored);
    assertRoom(place, restored);
    if (!options.allowsLowerRevision) assertRevisionHolds(place, restored);
    return report;
  };
  const run = async (): Promise<ControlReport> => {
    options.onStep(copy);
    const disk = ownedDisk(context.disk, ownerOf(dataDir));
    await copyBeside(restored.memberDir, place, { ...context, disk });
    options.onStep(moveAside);
    const keptPaths = moveDataAside(place, compactTime(Date.now()), context.disk);
    options.onStep(put);
    putInPlace(place, context.disk);
    return { ...report, keptPaths };
  };
  return await carryOut({ plan, run }, options, context);
}

/** Takes the lock, because the table of locks hides an etcd in another container. */
async function lockDatabase(
  dataDir: string,
  options: Omit<LockOptions, 'timeoutMs'>,
): Promise<Lock | undefined> {
  const database = memberDatabaseOf(join(dataDir, MEMBER_DIRECTORY));
  return isFile(database) ? await lockExclusive(database, { ...options, timeoutMs: 1 }) : undefined;
}
