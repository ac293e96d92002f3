/** Writes a backup to a staged file, and verifies it in full before its commit. */
import { dirname } from 'node:path';
import { freeSpace, type StagedFile } from '../base/fs/staging.ts';
import { startSha256 } from '../base/hash/sha256.ts';
import { humanizeBytes } from '../base/text/humanize.ts';
import { Pacer } from '../base/work/pacer.ts';
import type { VerifyReport } from '../check/report.ts';
import { type CheckOptions, verify } from '../check/verify.ts';
import { CorruptError, RefusedError } from '../errors.ts';
import { TRAILER_SIZE } from '../format/backup/trailer.ts';
import type { Context } from '../context.ts';
import { outputTo, whileSyncing, writeTrailer } from '../store/new-file.ts';
import {
  assertSameRows,
  BOLT_DRY_RUN,
  boltOutput,
  type CopiedRows,
  type Edits,
  rewrite,
  RowHash,
  type RowSource,
} from '../store/rewrite.ts';

export interface BackupContent {
  /** Returns the rows. It is called once for each pass. */
  open: () => RowSource;
  edits?: Edits | undefined;
  /** Size of the inputs. The exact size of the backup is computed only if twice this size would not fit. */
  inputBytes: number;
}

export interface WrittenBackup {
  /** Size with the trailer. */
  sizeBytes: number;
  /** CRC-32C over all buckets, as printed by `snapshot status`. */
  hash: number;
  sha256: Uint8Array;
}

/**
 * Writes, syncs and verifies a backup. A worker computes the SHA-256 while the content is verified. Throws
 * `restore.space` if the backup does not fit, and `CorruptError` if it is damaged.
 */
export async function writeBackup(
  content: BackupContent,
  staged: StagedFile,
  context: Context,
): Promise<WrittenBackup> {
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('writing') });
  await assertFits(content, staged.path, pacer);
  const written = await rewrite(content.open(), content.edits, boltOutput(outputTo(staged.file)), pacer);
  using digest = startSha256({ path: staged.temporary, length: written.sizeBytes });
  await whileSyncing(staged.file, () => assertBackupUndamaged(staged.temporary, context, written));
  const sha256 = await digest.result;
  writeTrailer(staged.file, sha256, written.sizeBytes);
  return { sizeBytes: written.sizeBytes + sha256.length, hash: written.hash, sha256 };
}

async function assertFits(
  { open, edits, inputBytes }: BackupContent,
  path: string,
  pacer: Pacer,
): Promise<void> {
  const freeBytes = freeSpace(dirname(path));
  if (freeBytes >= 2 * inputBytes) return;
  const sizeBytes = (await rewrite(open(), edits, BOLT_DRY_RUN, pacer)).sizeBytes + TRAILER_SIZE;
  if (freeBytes >= sizeBytes) return;
  const sizes = `${humanizeBytes(sizeBytes)} are needed, and ${humanizeBytes(freeBytes)} are free`;
  throw new RefusedError('restore.space', `cannot write ${path}: ${sizes}`, {
    hint: 'write to another disk',
  });
}

/**
 * Verifies the backup and throws the first damage as a `CorruptError`. Notes are ignored. If `written` is given, the
 * same pass compares the rows with it.
 */
export async function assertBackupUndamaged(
  path: string,
  { signal, progress }: Context,
  written?: CopiedRows,
  checks: Pick<CheckOptions, 'follower' | 'rowHash'> = {},
): Promise<VerifyReport> {
  // The caller has already judged the alarms and the objects in the rows that it wrote.
  const isStrict = written === undefined;
  const rowHash = written && new RowHash();
  const report = await verify(path, {
    rowHash,
    ...checks,
    isStrict,
    signal,
    progress: progress?.('verifying the backup'),
  });
  if (rowHash) assertSameRows(path, { read: rowHash, written });
  const damage = report.findings.find(({ severity }) => severity !== 'note');
  if (!damage) return report;
  throw new CorruptError(damage.code, `the backup would be ${report.verdict}: ${damage.message}`, {
    where: { ...damage.where, file: path },
  });
}
