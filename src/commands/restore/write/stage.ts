/** Carries out the plan of a restore. All files are staged and verified, then committed with the database last. */
import { dirname, join } from 'node:path';
import { isDirectory } from '../../../base/fs/directory.ts';
import { type Disk, type Owner, writeSynced } from '../../../base/fs/disk.ts';
import { ownedDisk, readOwner } from '../../../base/fs/ownership.ts';
import { commit, type StagedDirectory, stagedList, stageWithin } from '../../../base/fs/staging.ts';
import type { Context } from '../../../context.ts';
import { encodeSourceRecord, SOURCE_RECORD_NAME } from '../../../datadir/source-record.ts';
import { DATABASE_NAME, RANDOM_TOKEN_NAME } from '../../../format/datadir.ts';
import { assertWritable, locateSnapDir, locateWalDir } from '../../../output/member-target.ts';
import { hasOwnDefaults, type Local } from '../cluster.ts';
import type { DatabaseOutput } from './copies.ts';
import type { DatabaseResult } from './database.ts';
import { stageIncluded } from './included.ts';
import { writeMemberFiles } from './member.ts';
import type { RestorePlan } from '../plan.ts';
import type { RestoreRequest } from '../request.ts';
import { logChanges } from '../upstream-log.ts';

/** Runs all checks without writing. */
export async function rehearsePlan({ source, changes, locals }: RestorePlan): Promise<DatabaseResult> {
  for (const { target } of locals) assertWritable(target.dataDir);
  const result = await source.write(changes, undefined);
  source.assertUnchanged();
  return result;
}

/** The staged directories of a member. Its disk gives new files the owner of the target. */
interface Place extends Local, DatabaseOutput {
  snapDir: string;
  walDir: string;
}

/** Creates the directories of all local members, or none. */
export async function stageAndCommit(
  plan: RestorePlan,
  options: RestoreRequest,
  context: Context,
): Promise<DatabaseResult> {
  const { locals, source, changes, owner } = plan;
  const { pacer } = changes;
  using staged = stagedList<StagedDirectory>();
  const places = locals.map((local) => stageMember(local, staged, { disk: context.disk, owner }));
  if (options.included) stageIncluded(context.disk, staged, options.included);
  const result = await source.write(changes, places as [Place, ...Place[]]);
  logChanges({ ...plan, facts: source.facts }, context);
  for (const { disk, member, snapDir, walDir } of places) {
    writeMemberFiles(disk, { cluster: plan.cluster, member, target: plan.targetVersion, snapDir, walDir });
  }
  if (
    'allMembers' in options.target &&
    options.initialClusterToken === undefined &&
    hasOwnDefaults(options)
  ) {
    const files = {
      [RANDOM_TOKEN_NAME]: Buffer.from(String(result.hash ?? '')),
      [SOURCE_RECORD_NAME]: encodeSourceRecord(plan.sourceRecord),
    };
    // Only a member directory that this run stages can take them.
    for (const { disk, snapDir } of places.filter(
      ({ target }) => !isDirectory(dirname(locateSnapDir(target))),
    ))
      for (const [name, bytes] of Object.entries(files))
        writeSynced(disk, join(dirname(snapDir), name), bytes, 0o600);
  }
  source.assertUnchanged();
  pacer.check();
  // etcd also writes to the directories themselves, so existing ones need the owner too.
  if (owner)
    for (const path of places.flatMap(({ target }) => [target.dataDir, locateWalDir(target)]))
      if (isDirectory(path)) context.disk.setOwner(path, owner);
  await commit(staged);
  return result;
}

/** Stages the directories of a member. The WAL comes first, because a directory with a database looks complete. */
function stageMember(
  local: Local,
  staged: StagedDirectory[],
  given: { disk: Disk; owner: Owner | undefined },
): Place {
  const { target } = local;
  const owner = given.owner ?? readOwner(target.dataDir);
  const walDir = stageWithin(given.disk, staged, locateWalDir(target), owner);
  const snapDir = stageWithin(given.disk, staged, locateSnapDir(target), owner);
  return {
    ...local,
    disk: ownedDisk(given.disk, owner),
    walDir,
    snapDir,
    path: join(snapDir, DATABASE_NAME),
  };
}
