/** `recover`: writes a verified backup from damaged databases, data directories, backups and WALs. */
import { isUtf8 } from 'node:buffer';
import { realpathSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { nearestExisting } from '../bytes/disk/directory.ts';
import { commitAllNew, discard, type StagedFile, stageFile } from '../bytes/disk/staging.ts';
import { Pacer } from '../bytes/work/pacer.ts';
import { UsageError } from '../errors.ts';
import type { Context } from '../input/context.ts';
import { openDamagedInput } from '../input/damaged-input.ts';
import type { OpenedInput } from '../input/input.ts';
import { RecoveryInputs } from '../recovery/inputs/inputs.ts';
import type { AffectedKey, Uncertainty, Loss } from '../state/losses.ts';
import { type RecoveryOptions, planRecovery, type RecoveryPlan } from '../recovery/plan.ts';
import { viewSource } from '../store/rewrite.ts';
import { assertAbsent, assertOutside } from './output-path.ts';
import { writeBackup } from './write-backup.ts';

export interface RecoverOptions extends RecoveryOptions {
  /** Path of the backup to create. It must not exist. If it is omitted, only the plan is made. */
  output?: string | undefined;
  /** Path of a new file that lists every loss and every affected key, one JSON object per line. */
  lost?: string | undefined;
  /** WAL directory of the only data directory among the inputs, if it is outside of it. */
  walDir?: string | undefined;
}

/** The keys that are affected for one reason. */
export interface AffectedGroup {
  doubt: Uncertainty;
  count: number;
  /** The first few keys. */
  examples: AffectedKey[];
}

export interface RecoverReport extends Omit<RecoveryPlan, 'rows' | 'affectedKeys'> {
  paths: string[];
  /** The inputs that can know a higher revision than the result, which a restore must exceed. */
  laterPaths: string[];
  affected: AffectedGroup[];
  /** Whether the result certainly holds everything that the inputs describe. */
  isComplete: boolean;
  /** Undefined if only the plan was made. */
  backup: { path: string; sizeBytes: number; sha256: Uint8Array } | undefined;
  tookMs: number;
}

const EXAMPLES_MAX = 10;
const FILE_MODE = 0o600;
const LOST_CHUNK_SIZE = 1 << 16;

/**
 * Recovers the newest state that the inputs allow. A loss is returned in the report, not thrown. The inputs are not
 * changed. Throws `recover.nothing` if they hold no data, and `lock.held` if etcd is running on one of them.
 */
export async function recover(
  paths: readonly string[],
  options: RecoverOptions,
  context: Context,
): Promise<RecoverReport> {
  for (const output of [options.output, options.lost].filter((path) => path !== undefined)) {
    assertAbsent(output);
    assertOutside(output, ...paths, ...(options.walDir === undefined ? [] : [options.walDir]));
  }
  if (options.lost !== undefined && options.output !== undefined && isSamePath(options.lost, options.output))
    throw new UsageError(
      'usage',
      `the backup and the list of losses cannot both be written to ${options.lost}`,
    );
  const inputs: OpenedInput[] = [];
  try {
    for (const path of new Set(paths))
      inputs.push(await openDamagedInput(path, { walDir: options.walDir }, context));
    if (options.walDir !== undefined && inputs.every((input) => input.isFile))
      inputs.push(await openDamagedInput(options.walDir, {}, context));
    return await inputs.reduce(
      (work, input) => input.withDisplayPaths(work),
      recoverOpened(inputs, options, context),
    );
  } finally {
    for (const input of inputs) input[Symbol.dispose]();
  }
}

/** Like `recover`, for inputs that are already open. `accept` can throw to prevent the writing. */
export async function recoverOpened(
  inputs: readonly OpenedInput[],
  options: RecoverOptions,
  context: Context,
  accept: (plan: RecoverReport) => void = () => {},
): Promise<RecoverReport> {
  const began = performance.now();
  const { signal, progress, disk } = context;
  const pacer = new Pacer({ signal, progress: progress?.('reading') });
  using recoveryInputs = await RecoveryInputs.read(inputs, pacer);
  const { rows, affectedKeys, ...plan } = await planRecovery(recoveryInputs, options, pacer).catch(
    (error: unknown) => {
      // A concurrent writer explains any other error.
      recoveryInputs.assertUnchanged();
      throw error;
    },
  );
  const affected = groupByUncertainty(affectedKeys());
  const isComplete = plan.losses.length === 0 && affected.length === 0;
  const paths = inputs.map(({ name }) => name);
  const laterPaths = recoveryInputs.namesBeyond(plan.revision);
  const report: RecoverReport = {
    ...plan,
    paths,
    laterPaths,
    affected,
    isComplete,
    backup: undefined,
    tookMs: 0,
  };
  accept(report);

  const staged: StagedFile[] = [];
  const stage = (path: string): StagedFile =>
    staged[staged.push(stageFile(disk, path, { mode: FILE_MODE })) - 1]!;
  try {
    if (options.output !== undefined) {
      const inputBytes = recoveryInputs.sizeBytes;
      const content = { open: () => viewSource(rows, inputBytes), inputBytes };
      const { sizeBytes, sha256 } = await writeBackup(content, stage(options.output), context);
      report.backup = { path: options.output, sizeBytes, sha256 };
    }
    const losses = inputs.reduce((shown, input) => input.withDisplayPaths(shown), plan.losses);
    if (options.lost !== undefined) writeLost(losses, affectedKeys(), stage(options.lost));
    recoveryInputs.assertUnchanged();
    // The backup is committed last, so it never exists without its list of losses.
    commitAllNew(staged.toReversed());
  } finally {
    discard(staged);
  }
  return { ...report, tookMs: performance.now() - began };
}

function isSamePath(a: string, b: string): boolean {
  const folderOf = (path: string): string => realpathSync(nearestExisting(dirname(resolve(path))));
  return basename(a) === basename(b) && folderOf(a) === folderOf(b);
}

function groupByUncertainty(keys: Iterable<AffectedKey>): AffectedGroup[] {
  const groups = new Map<Uncertainty, AffectedGroup>();
  for (const key of keys) {
    const group = groups.get(key.doubt) ?? { doubt: key.doubt, count: 0, examples: [] };
    groups.set(key.doubt, group);
    if (group.count++ < EXAMPLES_MAX) group.examples.push(key);
  }
  return [...groups.values()];
}

function writeLost(losses: readonly Loss[], keys: Iterable<AffectedKey>, staged: StagedFile): void {
  let [text, position] = ['', 0];
  const flush = (): void => {
    const bytes = Buffer.from(text);
    staged.write(bytes, position);
    [text, position] = ['', position + bytes.length];
  };
  const add = (line: object): void => {
    text += `${JSON.stringify(line)}\n`;
    if (text.length >= LOST_CHUNK_SIZE) flush();
  };
  for (const { kind, message, revisions } of losses) {
    if (!revisions) add({ loss: kind, message });
    for (const range of revisions ?? []) add({ loss: kind, ...range });
  }
  for (const key of keys) add(affectedJson(key));
  flush();
}

/** Returns a key as JSON. Bytes that are not UTF-8 are also given as base64. */
export function affectedJson({
  key,
  rangeEnd,
  doubt,
  revision,
  index,
}: AffectedKey): Record<string, string | number | undefined> {
  return {
    ...bytesJson('key', key),
    ...(rangeEnd && bytesJson('rangeEnd', rangeEnd)),
    doubt,
    revision,
    index,
  };
}

function bytesJson(name: string, bytes: Uint8Array): Record<string, string> {
  const buffer = Buffer.from(bytes);
  return {
    [name]: buffer.toString(),
    ...(!isUtf8(buffer) && { [`${name}Base64`]: buffer.toString('base64') }),
  };
}
