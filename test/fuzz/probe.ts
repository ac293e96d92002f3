/**
 * Runs every read-only command, and defrag to a new file, on one path. Each must finish in time with an allowed outcome
 * and leave the input unchanged.
 */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, statSync } from 'node:fs';
import type { Layer, VerifyReport } from '../../src/check/report.ts';
import { verify } from '../../src/check/verify.ts';
import { ToolError } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import { hashkv } from '../../src/commands/hashkv/hashkv.ts';
import { defrag } from '../../src/commands/defrag/defrag.ts';
import { snapshotStatus } from '../../src/commands/status/status.ts';
import { hastyDisk } from '../support/faulty-disk.ts';
import { cpuMs, isFull } from '../support/tier.ts';
import type { Watchdog } from './watchdog.ts';

/** CPU time limit for one call on a small damaged file. Only `test:full` checks it. */
const STEP_LIMIT_MS = 2000;
const INTERNAL = /undefined|NaN|\[object|TypeError|RangeError/;

const CONTEXT = plainContext({ disk: hastyDisk() });

/** Outcome of an operation: its value or an allowed error. */
export type End<T> = { value: T; error?: undefined } | { value?: undefined; error: ToolError };

export async function endOf<T>(
  what: string,
  run: () => Promise<T>,
  limitMs = STEP_LIMIT_MS,
): Promise<End<T>> {
  const before = cpuMs();
  let end: End<T>;
  try {
    end = { value: await run() };
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'unexpected') throw error;
    assertReadable(error.message);
    end = { error };
  }
  const tookMs = cpuMs() - before;
  if (isFull) assert.ok(tookMs < limitMs, `${what} took ${tookMs.toFixed(0)} ms`);
  return end;
}

/** Asserts that a message contains no placeholder for a missing value. */
function assertReadable(message: string): void {
  assert.doesNotMatch(message, INTERNAL);
}

export interface Outcome {
  report: VerifyReport;
  isDefragmented: boolean;
}

interface ProbeOptions {
  watchdog: Watchdog;
  /** Name reported to the watchdog. */
  name: string;
  /** A path that does not exist, on the same disk. */
  output: string;
  /** Runs only verify, with these layers, for a file that lacks etcd's schema. */
  layers?: readonly Layer[];
}

/** `bytes` is the content of the file at `path`. It is undefined for a directory, which the caller checks. */
export async function probe(
  path: string,
  bytes: Uint8Array | undefined,
  options: ProbeOptions,
): Promise<Outcome> {
  const { watchdog, name, output } = options;
  const before = statSync(path, { bigint: true }).mtimeNs;
  watchdog.step(`verify: ${name}`);
  const verified = await endOf('verify', () => verify(path, { layers: options.layers }));
  const report = verified.value;
  assert.ok(report, `verify threw ${verified.error?.code}: ${verified.error?.message}`);
  for (const { message } of report.findings) assertReadable(message);
  let isDefragmented = false;
  if (!options.layers) {
    watchdog.step(`status: ${name}`);
    await endOf('status', () => snapshotStatus(path, CONTEXT));
    watchdog.step(`hashkv: ${name}`);
    await endOf('hashkv', () => hashkv(path, {}, CONTEXT));
    watchdog.step(`defrag: ${name}`);
    const defragged = await endOf('defrag', () => defrag(path, { timeout: 1, output }, CONTEXT));
    isDefragmented = defragged.value !== undefined;
    rmSync(output, { force: true });
  }
  if (bytes) {
    assert.equal(statSync(path, { bigint: true }).mtimeNs, before, 'the input was written to');
    assert.ok(Buffer.compare(readFileSync(path), bytes) === 0, 'the input was changed');
  }
  return { report, isDefragmented };
}
