/** The full verification of a staged backup before its commit. */
import { withFinalNames } from '../bytes/disk/temporary-name.ts';
import type { VerifyReport } from '../check/report.ts';
import { verify } from '../check/verify.ts';
import { CorruptError } from '../errors.ts';
import type { Context } from '../input/context.ts';
import { assertSameRows, type CopiedRows, RowHash } from '../store/rewrite.ts';

/**
 * Verifies the backup and throws the first damage as a `CorruptError`. Notes are ignored. If `written` is given, the
 * same pass compares the rows with it.
 */
export async function assertBackupUndamaged(
  path: string,
  { signal, progress }: Context,
  written?: CopiedRows,
): Promise<VerifyReport> {
  const rowHash = written && new RowHash();
  const report = await verify(path, { rowHash, signal, progress: progress?.('verifying the backup') });
  if (rowHash) assertSameRows(withFinalNames(path), { read: rowHash, written });
  const damage = report.findings.find(({ severity }) => severity !== 'note');
  if (!damage) return report;
  throw new CorruptError(
    damage.code,
    `the backup would be ${report.verdict}: ${withFinalNames(damage.message)}`,
    {
      where: { ...damage.where, file: withFinalNames(path) },
    },
  );
}
