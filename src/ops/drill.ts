/**
 * `drill`: rehearses a recovery from a real backup in a new directory. It verifies the backup, checks that a damaged
 * copy is detected, and restores three members. It then verifies, defragments and hashes each member.
 */
import { copyFileSync, existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathArgument } from '../bytes/text/shell.ts';
import type { VerifyReport } from '../check/report.ts';
import { CorruptError, describeWhere, RefusedError, ToolError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import type { Context } from '../input/context.ts';
import { openInput, type OpenedInput } from '../input/input.ts';
import { openDatabase } from '../store/database.ts';
import { hashKV, hashOpened } from './inspect/hashkv.ts';
import { defragment } from './maintenance/defrag.ts';
import { restoreOpened } from './snapshot/restore.ts';
import { verifyOpened, verifySnapshot } from './snapshot/verify.ts';

/** The three members that a drill restores. No server is started on these URLs. */
export const DRILL_CLUSTER = [
  'a=http://127.0.0.1:12380',
  'b=http://127.0.0.1:22380',
  'c=http://127.0.0.1:32380',
];
const DRILL_TOKEN = 'etcdkit-drill';

/** A completed step and its outcome. */
export interface DrillStep {
  what: string;
  outcome: string;
  tookMs: number;
}

export interface DrillReport {
  directory: string;
  steps: DrillStep[];
}

interface DrillOptions {
  /** Working directory. It must not exist yet. */
  directory: string;
  onStep?: (step: DrillStep) => void;
}

/** Runs the drill on the backup at `path`. Throws at the first step that fails. */
export async function drill(path: string, options: DrillOptions, context: Context): Promise<DrillReport> {
  using input = await openInput(path, {}, context);
  return await input.withDisplayPaths(runSteps(input, options));
}

async function runSteps(input: OpenedInput, options: DrillOptions): Promise<DrillReport> {
  const { context } = input;
  const { directory, onStep } = options;
  if (existsSync(directory)) {
    throw new RefusedError('restore.target-exists', `${directory} exists`, {
      hint: 'choose a directory that does not exist yet',
    });
  }
  context.disk.makeDirectory(directory, 0o700);
  const steps: DrillStep[] = [];
  const step = async <T>(what: string, run: () => Promise<{ outcome: string; value: T }>): Promise<T> => {
    const began = performance.now();
    const { outcome, value } = await run();
    const done = { what, outcome, tookMs: performance.now() - began };
    steps.push(done);
    onStep?.(done);
    return value;
  };

  await step(`verify ${basename(input.name)}`, async () => ({
    outcome: describeGood(await verifyOpened(input)),
    value: undefined,
  }));
  await step('flip one bit in a copy, verify it', async () => ({
    outcome: await damageAndFind(input.database, directory, context),
    value: undefined,
  }));
  const hash = await step('hashkv of the backup', async () => {
    const report = await hashOpened(input, { revision: 0 });
    return { outcome: `${report.hash} at revision ${report.hashRevision}`, value: report };
  });
  const members = await step('restore into three members', async () => {
    const report = await restoreOpened(input, {
      target: { allMembers: directory },
      initialCluster: DRILL_CLUSTER.join(','),
      token: DRILL_TOKEN,
      // The hash is compared at the revision of the backup, which a bump would compact.
      bump: 0,
    });
    const dirs = report.members.map(({ dataDir }) => dataDir).filter((dir) => dir !== undefined);
    return {
      outcome: `cluster ${formatId(report.clusterId)}: ${dirs.map((dir) => basename(dir)).join(', ')}`,
      value: dirs,
    };
  });
  for (const member of members) {
    const name = basename(member);
    await step(`verify ${name}`, async () => ({
      outcome: describeGood(await verifySnapshot(member, {}, context)),
      value: undefined,
    }));
    await step(`defrag ${name}`, async () => {
      const report = await defragment({ dataDir: member }, { timeoutMs: 1000 }, context);
      return {
        outcome: `${report.sizeBeforeBytes} → ${report.sizeAfterBytes} bytes, ${report.recordCount} records`,
        value: undefined,
      };
    });
    await step(`hashkv ${name}`, async () => {
      const report = await hashKV(member, { revision: hash.hashRevision }, context);
      if (report.hash !== hash.hash) {
        throw new ToolError(
          'unexpected',
          `hashkv of ${name} is ${report.hash}, but the backup's is ${hash.hash}`,
        );
      }
      return { outcome: `${report.hash}, matches the backup`, value: undefined };
    });
  }
  return { directory, steps };
}

function describeGood({ path, verdict, damageCount, findings, totalBytes }: VerifyReport): string {
  if (verdict === 'GOOD') return `GOOD, ${totalBytes} bytes accounted for`;
  if (verdict === 'GOOD with notes') return `GOOD with notes, ${totalBytes} bytes accounted for`;
  const first = findings[0];
  throw new (verdict === 'DAMAGED' ? CorruptError : ToolError)(
    first?.code ?? 'unexpected',
    `${path} is ${verdict} (${damageCount} findings): ${first?.message ?? ''}`,
    {
      hint: `etcdkit snapshot verify ${pathArgument(path)}`,
    },
  );
}

/**
 * Copies the backup and damages the copy by flipping the lowest bit of a revision in the middle of a leaf. Returns the
 * finding that `verify` reports for the copy.
 */
async function damageAndFind(path: string, directory: string, context: Context): Promise<string> {
  const offset = offsetOfRevision(path);
  const copy = join(directory, 'one-bit-flipped.db');
  copyFileSync(path, copy);
  const fd = context.disk.openForUpdate(copy);
  try {
    context.disk.write(fd, Uint8Array.of(byteAt(path, offset) ^ 1), offset);
  } finally {
    context.disk.close(fd);
  }
  const report = await verifySnapshot(copy, {}, context);
  const found = report.findings.find((finding) => finding.where.page !== undefined);
  if (report.verdict !== 'DAMAGED' || !found) {
    throw new ToolError(
      'unexpected',
      `bit 0 of byte ${offset} was flipped, but verify reports ${report.verdict}`,
    );
  }
  const { file: _, ...where } = found.where;
  return `DAMAGED: ${found.message} [${describeWhere(where)}]`;
}

function byteAt(path: string, offset: number): number {
  using database = openDatabase(path);
  const byte = new Uint8Array(1);
  database.source.readInto(offset, byte);
  return byte[0]!;
}

/** Returns the file offset of the last byte of a main revision. */
function offsetOfRevision(path: string): number {
  using database = openDatabase(path);
  const { bolt } = database;
  const bucket = bolt.bucket('key');
  const leaf = bucket && bolt.leaves(bucket).next();
  if (!leaf || leaf.count === 0)
    throw new ToolError('schema.bucket', `${path} holds no keys to rehearse with`);
  return leaf.fileOffset(leaf.keyStart(leaf.count >> 1) + 7);
}
