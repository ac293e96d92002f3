/** `wal verify`: verifies a WAL and checks that it matches the other files of its member. */
import type { Layer, VerifyReport } from '../../../check/report.ts';
import { verifyWal } from '../../../check/verify-wal.ts';
import type { Finding } from '../../../errors.ts';
import type { Context } from '../../../input/context.ts';
import { openInput } from '../../../input/input.ts';
import { reportForEngine, unreadableReport, withRecoverCommand } from '../../verdict.ts';

export interface VerifyLogOptions {
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  onFinding?: (finding: Finding & { layer: Layer }) => void;
}

/** Verifies the WAL. Damage is returned in the report instead of thrown. */
export async function verifyLogOf(
  path: string,
  options: VerifyLogOptions,
  context: Context,
): Promise<VerifyReport> {
  const { onFinding } = options;
  try {
    using input = await openInput(path, options, context);
    const { walDir, databaseCopy, damage } = input;
    const checking = verifyWal(input.path, {
      walDir,
      databaseCopy,
      damage,
      signal: context.signal,
      progress: context.progress?.(`verifying the WAL of ${path}`),
      onFinding: onFinding && input.withDisplayPathsFor(onFinding),
    });
    return withRecoverCommand(reportForEngine(await input.finish(checking), input), options);
  } catch (error) {
    return withRecoverCommand(unreadableReport(path, error, onFinding), options);
  }
}
