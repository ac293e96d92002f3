/**
 * `snapshot save` from the directory of a stopped member: writes a backup of the database with the WAL applied. A
 * plain copy of `member/snap/db` loses the last acknowledged writes.
 */
import { plural } from '../../bytes/text/humanize.ts';
import { Pacer } from '../../bytes/work/pacer.ts';
import { advised } from '../../check/advice.ts';
import { RefusedError, UsageError } from '../../errors.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import type { Context } from '../../input/context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { runningMember } from '../../member/assert-stopped.ts';
import { describePeers } from '../../member/membership.ts';
import { schemaOfView } from '../../member/schema-reader.ts';
import { type Base, openBase } from '../../state/base.ts';
import {
  describeDisputed,
  DISPUTED_REMEDY,
  type MemberReplay,
  replayMember,
} from '../../state/member-replay.ts';
import { boltSource } from '../../store/rewrite.ts';
import type { Version } from '../../store/versions.ts';
import { OutputFile } from '../output-file.ts';
import { writeBackup, type WrittenBackup } from '../write-backup.ts';

export interface SaveOptions {
  /** The data directory or the member directory. */
  dataDir: string;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** Path of the backup to create. It must not exist. `-` is stdout, and `.gz` is gzip. */
  output: string;
  /** The etcd version whose rules are used to apply the WAL. Defaults to the version of the data. */
  targetVersion?: Version | undefined;
  /** Accepts a WAL even if it belongs to a different cluster than the database. */
  isClusterIdIgnored?: boolean | undefined;
  /** Also applies the entries that are not known to be committed. */
  keepsTail?: boolean | undefined;
  /** Saves what is left, even if writes at the end of the WAL are skipped or lost. */
  acceptsLoss?: boolean | undefined;
}

export interface SaveReport extends MemberReplay, WrittenBackup {
  path: string;
  output: string;
  tookMs: number;
}

/**
 * Saves a backup. Returns after it is verified and committed. The directory is not changed. Throws `recover.loss` if
 * the backup may lack an acknowledged write, unless `acceptsLoss` is set.
 */
export async function saveSnapshot(options: SaveOptions, context: Context): Promise<SaveReport> {
  using input = await openInput(options.dataDir, options, context);
  input.assertSound();
  return await input.withDisplayPaths(saveOpened(input, options));
}

async function saveOpened(input: OpenedInput, options: Omit<SaveOptions, 'dataDir'>): Promise<SaveReport> {
  const began = performance.now();
  const { name: dataDir, files, context } = input;
  const { output } = options;
  if (files.walDir === undefined) {
    throw new UsageError('kind.unknown', `${dataDir} is a file, not the data directory of a member`, {
      hint: 'pass the data directory, or copy the file as it is',
    });
  }
  const file = new OutputFile(output, { inputs: [dataDir, files.walDir] }, context);
  if (input.isLocked()) throw runningMember(files.database);
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('saving') });
  try {
    using base = await openBase(input.files, { isClusterIdIgnored: options.isClusterIdIgnored, pacer });
    const { rows, replay } = await replayMember(base, { ...options, pacer });
    if (!options.acceptsLoss) assertNoLoss(base, replay, dataDir);
    const { source } = base.database;
    // A BoltFile that reads a page for the second time reports a duplicate reference.
    const content = {
      open: () => boltSource(new BoltFile(source)),
      edits: rows.edits(),
      inputBytes: source.size,
    };
    const written = await file.write(async (staged) => {
      const backup = await writeBackup(content, staged, context);
      base.assertUnchanged();
      return backup;
    });
    const { members } = schemaOfView(rows, source.name);
    const warnings = [
      ...replay.warnings,
      ...(replay.loss === undefined ? [] : [replay.loss]),
      ...describePeers(members.length),
    ];
    return { ...replay, ...written, warnings, path: dataDir, output, tookMs: performance.now() - began };
  } catch (error) {
    throw advised(error, dataDir, options.walDir);
  }
}

function assertNoLoss({ loss }: Base, replay: MemberReplay, dataDir: string): void {
  const [{ skippedWriteCount }, disputed] = [replay, describeDisputed(replay)];
  const refuse = (reason: string, hint: string): never => {
    throw new RefusedError('recover.loss', `saving ${dataDir} can lose data: ${reason}`, { hint });
  };
  if (loss !== undefined) refuse(loss, '--accept-loss saves what is left');
  if (disputed) refuse(disputed, `${DISPUTED_REMEDY}, or pass --accept-loss`);
  if (skippedWriteCount === 0) return;
  refuse(
    `its last ${plural(skippedWriteCount, 'write')} may not be committed`,
    '--keep-tail applies the whole WAL; --accept-loss saves only what is known to be committed',
  );
}
