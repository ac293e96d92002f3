/**
 * Compares the data of the voters from which a new member is copied. It fetches a backup of each, because etcd's own hash
 * can crash a member that has a damaged page.
 */
import { join } from 'node:path';
import { onDispose } from '../../base/closing.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { TemporaryDirectory } from '../../base/fs/temporary-directory.ts';
import { sh } from '../../base/text/shell.ts';
import { hintSteps, step } from '../../base/text/step.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { parseId } from '../../format/ids.ts';
import { hostFlags } from '../../host/doctor/restore-steps.ts';
import { type ClusterModel, entryOfPeer, nameOfPeer, type ServingPeer } from '../../host/doctor/model.ts';
import { assertRoomForCopy } from '../../output/capture/capture.ts';
import { fetchDatabase } from '../../output/capture/member-backup.ts';
import { compareCommand } from '../compare/command.ts';
import type { CompareResult } from '../compare/result.ts';
import { refusal } from './local-member.ts';

/** Throws `member.refused` unless the other voters are shown to have the same records. */
export async function assertVotersEqual(
  { facts, serving }: ClusterModel,
  connection: Omit<EndpointOptions, 'endpoint'>,
  context: Context,
): Promise<void> {
  const copyFrom = sh`etcdkit member replace ${[hostFlags(facts), sh`--copy-from NAME`]}`;
  const difference = await findDifference(serving, connection, context).catch((error: unknown) => {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    throw refusal('replace', `the data of the other voters was not compared: ${error.message}`, [
      ...hintSteps(error),
      step('To skip the comparison, name a member that has the right data', copyFrom),
    ]);
  });
  if (difference === undefined) return;
  const choice =
    'Decide which data is right, as in "etcdkit runbook corrupt-member", and name a member that has it';
  throw refusal('replace', difference, step(choice, copyFrom));
}

/** Keeps two backups at a time. */
async function findDifference(
  [first, ...others]: readonly ServingPeer[],
  connection: Omit<EndpointOptions, 'endpoint'>,
  context: Context,
): Promise<string | undefined> {
  const directory = new TemporaryDirectory('copy');
  using _ = onDispose(() => directory.remove());
  const sizeBytes = first!.status.sizeBytes + Math.max(...others.map(({ status }) => status.sizeBytes));
  assertRoomForCopy({ subject: 'two voters', sizeBytes, file: directory.path }, directory.path);
  const fetchBackup = async (voter: ServingPeer): Promise<string> => {
    const { id } = entryOfPeer(voter)!;
    const path = join(directory.path, `${id}.db`);
    const server = { ...connection, endpoint: voter.status.clientUrl, memberId: parseId(id) };
    await fetchDatabase(server, { path, hasTrailer: true }, context);
    return path;
  };
  const reference = await fetchBackup(first!);
  for (const other of others) {
    const path = await fetchBackup(other);
    const result = await compareCommand.callWithin([reference, path], {}, context);
    const difference = describeDifference(result, [first!, other].map(nameOfPeer));
    if (difference !== undefined) return difference;
    removeTree(context.disk, path);
  }
  return undefined;
}

function describeDifference(result: CompareResult, names: readonly string[]): string | undefined {
  const { verdict, inputs, clusters, data, conflicts, divergences } = result;
  const damaged = inputs.findIndex(({ damageCount }) => damageCount > 0);
  if (damaged >= 0) return `the data of ${names[damaged]} is damaged: ${inputs[damaged]!.damage?.message}`;
  // After a compaction between the backups, they have no revision to hash. Their common records can still conflict.
  const isEqual = verdict === 'same' || (data === null && clusters.length === 1);
  if (isEqual && conflicts.length === 0) return undefined;
  const [divergence] = divergences;
  const place = divergence ? `, first at revision ${divergence.revision}` : '';
  return `the data of ${names.join(' and ')} differs${place}`;
}
