/** `snapshot verify`: produces one report for each path. */
import { isFile } from '../../bytes/disk/directory.ts';
import { Pacer } from '../../bytes/work/pacer.ts';
import { assertNotCrlf } from '../../check/file-cause.ts';
import { worstOutcome } from '../../check/outcome.ts';
import type { ClusterMatch, Layer, VerifyReport } from '../../check/report.ts';
import { verify, type VerifyOptions } from '../../check/verify.ts';
import { type Finding, ToolError } from '../../errors.ts';
import type { Context } from '../../input/context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import {
  type LayerFindingSink,
  reportForEngine,
  unreadableReport,
  withRecoverCommand,
  withRecoveryPlan,
} from '../verdict.ts';

export interface VerifySnapshotOptions extends Pick<VerifyOptions, 'follower'> {
  layers?: readonly Layer[] | undefined;
  isQuick?: boolean;
  walDir?: string | undefined;
  /** Compares an undamaged input with a cluster. Errors of the server are thrown. */
  compare?: (input: OpenedInput) => Promise<ClusterMatch>;
  /** Receives each finding before the report is returned. */
  onFinding?: (path: string, finding: Finding & { layer: Layer }) => void;
}

/** Checks one backup, database or directory. Damage is returned in the report, not thrown. */
export async function verifySnapshot(
  path: string,
  options: VerifySnapshotOptions,
  context: Context,
): Promise<VerifyReport> {
  try {
    using input = await openInput(path, options, context);
    const checked = await input.finish(verifyOpened(input, options));
    const report = await input.finish(withRecoveryPlan(checked, input, options.walDir));
    if (!options.compare || worstOutcome([report]) !== 'good') return report;
    return { ...report, cluster: await input.finish(options.compare(input)) };
  } catch (error) {
    if (error instanceof ToolError && error.code === 'rpc.status') throw error;
    const report = unreadableReport(path, error, (finding) => options.onFinding?.(path, finding));
    return withRecoverCommand(report, options);
  }
}

/** Like `verifySnapshot`, for an input that is already open. */
export function verifyOpened(input: OpenedInput, options: VerifySnapshotOptions = {}): Promise<VerifyReport> {
  const onFinding = input.withDisplayPathsFor<Finding & { layer: Layer }>((finding) =>
    options.onFinding?.(input.name, finding),
  );
  return check(input, options, onFinding).catch((error: unknown) =>
    unreadableReport(input.name, error, onFinding),
  );
}

async function check(
  input: OpenedInput,
  options: VerifySnapshotOptions,
  onFinding: LayerFindingSink,
): Promise<VerifyReport> {
  const { name, path, walDir, databaseCopy, level } = input;
  const { signal, progress } = input.context;
  const { layers, isQuick = false } = options;
  const hasPages = !isQuick && (layers === undefined || layers.includes('pages'));
  if (isFile(path)) await assertNotCrlf(input, new Pacer({ signal }));
  const report = await verify(path, {
    layers,
    isQuick,
    walDir,
    databaseCopy,
    damage: hasPages ? input.ownDamage : input.damage,
    level,
    signal,
    progress: progress?.(`verifying ${name}`),
    onFinding,
    follower: options.follower,
  });
  return reportForEngine(report, input);
}
