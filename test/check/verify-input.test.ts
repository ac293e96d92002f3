import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { VerifyReport } from '../../src/check/report.ts';
import { plainContext } from '../../src/context.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { filesIn, plantMember } from './directories.ts';
import { hurry } from './writer.ts';
import { buildDatabase, put, sealed, text } from '../store/database-builder.ts';
import { fixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { SimulatedMember, walPath } from '../support/simulated-member.ts';
import { unchanged } from '../support/unchanged.ts';
import { puts } from '../support/workloads.ts';

const context = plainContext();

test('passes on the layers, quick and WAL directory options', async (t) => {
  const path = fixture('snap/snap-3.6.db');
  const checked = async (options: Parameters<typeof verifySnapshot>[1]): Promise<string[]> => {
    const report = await unchanged(path, () => verifySnapshot(path, options, context));
    assert.equal(report.verdict, 'GOOD');
    return report.layers.filter(({ status }) => status === 'checked').map(({ layer }) => layer);
  };
  assert.deepEqual(await checked({}), ['SHA-256', 'pages', 'history', 'schema']);
  assert.deepEqual(await checked({ layers: ['pages'] }), ['pages']);
  assert.deepEqual(await checked({ isQuick: true }), ['SHA-256']);

  const directory = scratch(t);
  plantMember(directory);
  const elsewhere = await verifySnapshot(directory, { walDir: join(directory, 'nowhere') }, context);
  assert.match(elsewhere.findings[0]!.message, /there is no WAL at .*nowhere/);
});

test('reports each finding with its path', async (t) => {
  const path = join(scratch(t), 'bad.db');
  writeFileSync(path, sealed(buildDatabase({ records: [put(2, 'a', { modRevision: 3 })] })));
  const told: unknown[] = [];
  const report = await verifySnapshot(
    path,
    { onFinding: (of, { code, layer }) => told.push([of, layer, code]) },
    context,
  );
  assert.equal(report.verdict, 'DAMAGED');
  assert.deepEqual(told, [[path, 'history', 'mvcc.mod-revision']]);
});

test('reports progress and stops when aborted', async (t) => {
  hurry(t);
  const path = fixture('snap/snap-3.6.db');
  const labels: string[] = [];
  const steps: number[] = [];
  const controller = new AbortController();
  const progress = (label: string): ((done: number, total: number) => void) => {
    labels.push(label);
    return (done, total) => {
      steps.push(done / total);
      if (steps.length === 4) controller.abort();
    };
  };
  const run = verifySnapshot(path, {}, plainContext({ progress, signal: controller.signal }));
  await assert.rejects(run, { code: 'interrupted' });
  assert.deepEqual(labels, [`verifying ${path}`]);
  assert.deepEqual(
    steps,
    [...steps].sort((a, b) => a - b),
  );
  assert.ok(
    steps.every((step) => step > 0 && step <= 1),
    steps.join(),
  );
});

const segmentsOf = (dataDir: string): string[] => filesIn(walPath(dataDir)).paths.toSorted();

test('reports a WAL that changes during every check as neither good nor damaged', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(5));
  const dataDir = await member.directory();
  hurry(t);
  let stepCount = 0;
  const verifyWithWrites = async (writeCount: number): Promise<string> => {
    stepCount = 0;
    const progress = () => (): void => {
      if (stepCount++ < writeCount) appendFileSync(segmentsOf(dataDir)[0]!, Buffer.alloc(8));
    };
    return (await verifySnapshot(dataDir, {}, plainContext({ progress }))).verdict;
  };
  assert.equal(await verifyWithWrites(0), 'GOOD');
  const stepsPerCheck = stepCount;
  assert.equal(await verifyWithWrites(Infinity), 'CHANGED WHILE READ');
  // The writer stops after the first check, so the second one counts.
  assert.equal(await verifyWithWrites(stepsPerCheck), 'GOOD');
});

/** Verifies a member whose entry 6 has a sector of zeros. That entry is the last one of the first segment. */
async function verifyZeroSector(
  t: TestContext,
  { isLastSegment }: { isLastSegment: boolean },
): Promise<VerifyReport> {
  const sectorSize = 512;
  const value = text('x'.repeat(4 * sectorSize));
  const member = await SimulatedMember.start(t);
  member.apply(...puts(3));
  const database = await member.commit();
  member.apply({ put: { key: text('large'), value } });
  if (!isLastSegment) member.apply(...puts(3));
  const dataDir = await member.directory({ database, cuts: isLastSegment ? [] : [7] });

  const path = segmentsOf(dataDir)[0]!;
  const bytes = readFileSync(path);
  const start = Math.ceil(bytes.indexOf(value) / sectorSize) * sectorSize;
  // A torn write also loses the records after it.
  writeFileSync(path, bytes.fill(0, start, isLastSegment ? bytes.length : start + sectorSize));
  return await verifySnapshot(dataDir, {}, context);
}

const walFindings = ({ findings }: VerifyReport): string[] =>
  findings.filter(({ code }) => code.startsWith('wal.')).map(({ severity, code }) => `${severity} ${code}`);

test('reports a zero sector in an older segment as a damaged record', async (t) => {
  const report = await verifyZeroSector(t, { isLastSegment: false });
  assert.deepEqual(
    [report.verdict, walFindings(report)],
    ['DAMAGED', ['fatal wal.record.crc', 'fatal wal.entry.gap']],
  );
});

test('reports zero sectors at the end of the last segment as a torn write', async (t) => {
  const report = await verifyZeroSector(t, { isLastSegment: true });
  assert.deepEqual([report.verdict, walFindings(report)], ['GOOD with notes', ['note wal.torn']]);
});
