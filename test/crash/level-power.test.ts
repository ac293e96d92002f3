/**
 * Simulates a power failure while LevelDB writes a server's database. The system calls of a real run are replayed up to
 * any point, and any subset of unsynced sectors and names may be lost or torn. Each image must be readable without
 * LevelDB, open with LevelDB, and hold the state of the last acknowledged commit or the next one. The disk model is
 * that of `power-cut.ts`, plus one property of journaling file systems: if a later append to one file survives, so does
 * the earlier creation of another. LevelDB relies on this, because it writes its manifest before the names of the new
 * tables are durable. Without a journal, a table can be missing.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, describe, test, type TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { LevelBackend } from '../../src/server/backend/level.ts';
import { LevelView } from '../../src/store/backend/level-files.ts';
import type { Content } from '../support/database-content.ts';
import { type DiskCall, hastyDisk } from '../support/faulty-disk.ts';
import { assertLevelSound, contentOfLevel } from '../support/level-content.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';
import { type Acknowledged, sameContent } from './backend-run.ts';
import { describeCall, failureText, stateAfterCut } from './power-cut.ts';
import { randomSectorLuck } from './sector-cut.ts';
import { Tally } from './tally.ts';
import { runTraced, tracedCalls, traceSkip as skip } from './traced-disk.ts';
import { plantTree, type Tree } from './tree.ts';

const ROUNDS = 40;
const IMAGES = 1000;
const VICTIM = fileURLToPath(new URL('./level-victim.js', import.meta.url));
const NO_TREE: Tree = new Map();
const tally = new Tally('power cuts under LevelDB, by the last operation and what was left', [
  'none',
  'acknowledged',
  'newer',
]);

interface Run {
  root: string;
  calls: DiskCall[];
  acknowledged: Acknowledged[];
}

function record(t: TestContext, seed: number): Run {
  const folder = scratch(t);
  const root = join(folder, 'run');
  plantTree(root, NO_TREE);
  runTraced(join(folder, 'trace'), [VICTIM, root, `${seed}`, `${ROUNDS}`]);
  const counts: number[] = [];
  const calls = tracedCalls(join(folder, 'trace'), root, (path, callCount) => {
    if (path === `${root}.told`) counts.push(callCount);
  });
  assumeJournal(calls, counts);
  const states = JSON.parse(readFileSync(`${root}.json`, 'utf8')) as Array<
    Array<[string, Array<[string, string]>]>
  >;
  assert.equal(states.length, counts.length);
  const acknowledged = states.map((state, i) => {
    const content: Content = new Map(state.map(([bucket, rows]) => [bucket, new Map(rows)]));
    return { callCount: counts[i]!, content };
  });
  return { root, calls, acknowledged };
}

/**
 * Makes a directory's entries durable before its manifest grows. `counts` are positions in `calls`. Another thread may
 * run between the write and LevelDB's own directory sync.
 */
function assumeJournal(calls: DiskCall[], counts: number[]): void {
  for (let i = calls.length - 1; i >= 0; i--) {
    const { operation, path, number } = calls[i]!;
    if (operation !== 'write' || !path.includes('MANIFEST-')) continue;
    calls.splice(i, 0, { number, operation: 'syncDirectory', path: dirname(path) });
    for (const [k, count] of counts.entries()) if (count > i) counts[k] = count + 1;
  }
}

async function judge(root: string, { acknowledged }: Run, callCount: number): Promise<string> {
  const path = join(root, 'db');
  const last = acknowledged.findLastIndex((state) => state.callCount <= callCount);
  if (last < 0 && !existsSync(path)) return 'none';
  const found = contentOfLevel(path, (at) => LevelView.open(at, { isAfterCut: true }));
  const allowed = acknowledged.slice(Math.max(0, last), last + 2);
  const index = allowed.findIndex(({ content }) => sameContent(content, found));
  assert.ok(index >= 0, `what commit ${last} had promised is not there`);
  const backend = await LevelBackend.open(hastyDisk(), path);
  backend.put('key', Buffer.from('99999999'), Buffer.from('after the cut'));
  await backend.close();
  await assertLevelSound(path);
  found.set('key', new Map([...(found.get('key') ?? []), ['99999999', 'after the cut']]));
  assert.ok(sameContent(contentOfLevel(path), found), 'LevelDB lost something, or does not go on');
  return index === 0 ? 'acknowledged' : 'newer';
}

async function problemsOf(t: TestContext, run: Run, images: number): Promise<string[]> {
  const problems: string[] = [];
  const stage = scratch(t);
  for (let i = 0; i < images; i++) {
    const random = randomFor(SEED, 1000, i);
    const count = random.below(run.calls.length + 1);
    const last = run.calls[count - 1];
    const root = join(stage, `${i}`);
    try {
      plantTree(root, stateAfterCut(NO_TREE, run.calls.slice(0, count), run.root, randomSectorLuck(random)));
      tally.add(last?.operation ?? 'none', await judge(root, run, count));
    } catch (error) {
      problems.push(`after ${last ? describeCall(last) : 'nothing'}, image ${i}: ${failureText(error)}`);
    }
    rmSync(root, { recursive: true, force: true });
  }
  return problems;
}

describe('LevelDB survives a power failure', { skip }, () => {
  after(() => tally.print());

  test(`${IMAGES} images`, async (t) => {
    const run = record(t, SEED);
    const problems = await problemsOf(t, run, IMAGES);
    assert.deepEqual(problems.slice(0, 5), [], `${problems.length} problems`);
  });

  test('detects a commit that is not synced', async (t) => {
    const run = record(t, SEED + 1);
    const calls = run.calls.filter(({ operation, path }) => operation !== 'sync' || !path.endsWith('.log'));
    const countAt = (before: number): number =>
      run.calls.slice(0, before).filter((call) => calls.includes(call)).length;
    const acknowledged = run.acknowledged.map((state) => ({ ...state, callCount: countAt(state.callCount) }));
    assert.ok(calls.length < run.calls.length - ROUNDS / 2, 'there is such a sync in each commit');
    assert.notDeepEqual(await problemsOf(t, { ...run, calls, acknowledged }, 60), []);
  });
});
