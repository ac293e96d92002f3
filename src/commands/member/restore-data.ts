/** The data of `member restore`: a cluster of this host's member alone, written in its data directory. */
import { dirname, join } from 'node:path';
import { readOwner } from '../../base/fs/ownership.ts';
import { render } from '../../base/text/render.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { WritePlace } from '../../check/last-write.ts';
import { examineWal } from '../../check/later-writes.ts';
import type { Context } from '../../context.ts';
import { findMemberDir } from '../../datadir/paths.ts';
import type { SourceRecord } from '../../datadir/source-record.ts';
import { MEMBER_DIRECTORY, WAL_DIRECTORY } from '../../format/datadir.ts';
import { dataPlaceOf } from '../../host/host.ts';
import { OpenedInput } from '../../input/input.ts';
import { openRunningCopy } from '../../output/capture/running-copy.ts';
import { knownVersion } from '../../store/versions.ts';
import { restoreCommand } from '../restore/command.ts';
import type { RestoreResult } from '../restore/result.ts';
import { STAGING_NAME } from './exchange.ts';
import type { LocalMember } from './local-member.ts';
import { findCurrentData, findOldData, type OldFiles } from './old-data.ts';
import type { Receipt } from './receipt.ts';
import { placeReceipt } from './stopped-members.ts';

export interface DataRequest {
  /** A backup, or else the data of this host. */
  input: string | OldFiles;
  /** The point of that backup, as `--until` takes it. */
  until: string | undefined;
  receipts: readonly Receipt[];
  acceptLoss: boolean | undefined;
  isDryRun: boolean;
}

interface SourceFacts {
  source: SourceRecord;
  isAuthEnabled: boolean;
}

export interface RestoredData extends SourceFacts {
  result: RestoreResult;
  /** The place of each receipt's last write, if this is a rescue. */
  places: WritePlace[];
}

export const stagingPathOf = (member: LocalMember): string =>
  join(dataPlaceOf(member.host).dataDir, STAGING_NAME);

/**
 * Writes the data into {@link stagingPathOf}. A dry run only checks the input, of which it copies a running member. Throws
 * like `restore`.
 */
export async function restoreAlone(
  member: LocalMember,
  request: DataRequest,
  context: Context,
): Promise<RestoredData> {
  const { input, until, receipts, acceptLoss, isDryRun } = request;
  const { facts } = member.model;
  const { name, peerUrls, minor } = facts.settings;
  using copy = typeof input === 'object' && facts.isRunning ? await copyRunning(input, context) : undefined;
  const files = typeof input === 'string' ? undefined : copy ? toFiles(copy.path) : input;
  const old = files ?? findOldData(dataPlaceOf(member.host));
  const owner = member.owner ?? readOwner(join(dataPlaceOf(member.host).dataDir, MEMBER_DIRECTORY));
  // Data that an earlier command has set aside does not show where the cluster ended.
  const ownEnd = findCurrentData(member) ? [] : [undefined];
  let source!: SourceFacts;
  const result = await restoreCommand.callWithin(
    files?.memberDir ?? (input as string),
    {
      allMembers: stagingPathOf(member),
      initialCluster: peerUrls.map((url) => `${name}=${url}`).join(),
      sourceWalDir: files && findSeparateWal(files),
      keepTail: files !== undefined || findMemberDir(input as string) !== undefined,
      owner: owner && `${owner.uid}:${owner.gid}`,
      until,
      acceptLoss,
      dryRun: isDryRun,
      fromCommand: {
        versionMax: knownVersion(`3.${minor}`),
        forMember: {
          old: old && { path: old.memberDir, walDir: findSeparateWal(old) },
          stoppedRevisions: [...ownEnd, ...receipts.map(({ revision }) => revision)],
          onSource: (facts) => (source = facts),
        },
      },
    },
    context,
  );
  const walDir = (files ?? findWalOwner(source.source, member))?.walDir;
  const needsWal = source.source.isRescue && walDir !== undefined && receipts.length > 0;
  const wal = needsWal ? (await examineWal(walDir, new Pacer({ signal: context.signal })))?.wal : undefined;
  const places = receipts.map((receipt) => placeReceipt(receipt, source.source, wal));
  return { ...source, result: render(result, context), places };
}

async function copyRunning({ memberDir, walDir }: OldFiles, context: Context): Promise<OpenedInput> {
  return await openRunningCopy(new OpenedInput(memberDir, { walDir }, context), { hasDatabase: true });
}

const toFiles = (memberDir: string): OldFiles => ({ memberDir, walDir: join(memberDir, WAL_DIRECTORY) });

const findSeparateWal = ({ memberDir, walDir }: OldFiles): string | undefined =>
  dirname(walDir) === memberDir ? undefined : walDir;

/** The result of `recover` has no WAL, so that of this host stands in for it. */
function findWalOwner({ paths: [path] }: SourceRecord, member: LocalMember): OldFiles | undefined {
  const memberDir = path === undefined ? undefined : findMemberDir(path);
  return memberDir === undefined ? findCurrentData(member) : toFiles(memberDir);
}
