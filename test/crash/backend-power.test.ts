/**
 * Simulates a power failure after each file operation in a run of puts, deletes, commits, views and rewrites. Any
 * subset of unsynced sectors may be lost or torn. Each image must open, pass the page checks, and hold the state of the
 * last acknowledged commit or the next one.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { type Finding } from '../../src/errors.ts';
import { BoltBackend } from '../../src/server/backend/bolt.ts';
import { type Content, contentOfFile } from '../support/database-content.ts';
import { type DiskCall, hastyDisk, recordingDisk } from '../support/faulty-disk.ts';
import { type Random, randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { fullOnly, SEED } from '../support/tier.ts';
import { type Acknowledged, drive, sameContent } from './backend-run.ts';
import { describeCall, failureText, type SurvivalRule, stateAfterCut } from './power-cut.ts';
import { randomSectorLuck } from './sector-cut.ts';
import { Tally } from './tally.ts';
import { plantTree, type Tree } from './tree.ts';

const ROUNDS = 36;
const RUNS = 4;
/** Number of images per operation. */
const CUTS = 3;
const NO_TREE: Tree = new Map();
const tally = new Tally('power cuts of a backend, by the last operation and what was left', [
  'none',
  'acknowledged',
  'newer',
]);

interface Run {
  root: string;
  calls: DiskCall[];
  acknowledged: Acknowledged[];
}

const encode = (text: string): Uint8Array => Buffer.from(text, 'latin1');

async function record(root: string, random: Random): Promise<Run> {
  const { disk, calls } = recordingDisk(hastyDisk());
  plantTree(root, NO_TREE);
  const acknowledged: Acknowledged[] = [];
  await drive(root, disk, random, { rounds: ROUNDS, callCount: () => calls.length, acknowledged });
  return { root, calls, acknowledged };
}

/** Checks one image and returns which state it holds. */
async function judge(root: string, tree: Tree, run: Run, callCount: number, random: Random): Promise<string> {
  plantTree(root, tree);
  const path = join(root, 'db');
  const last = run.acknowledged.findLastIndex((state) => state.callCount <= callCount);
  if (last < 0 && !existsSync(path)) return 'none';
  const backend = await BoltBackend.open(hastyDisk(), path);
  try {
    const found = contentOfFile(path, isTornMeta);
    const allowed = run.acknowledged.slice(Math.max(0, last), last + 2);
    const index = allowed.findIndex(({ content }) => sameContent(content, found));
    assert.ok(index >= 0, `what commit ${last} had promised is not there`);
    if (random.chance(0.1)) await goOn(backend, path, found);
    return index === 0 ? 'acknowledged' : 'newer';
  } finally {
    await backend.close();
  }
}

/** A power failure may tear the meta page that was being written. The next commit rewrites it. */
const isTornMeta = ({ code }: Finding): boolean => code.startsWith('bolt.meta.');

/** Checks that a server can continue writing to the image. */
async function goOn(backend: BoltBackend, path: string, content: Content): Promise<void> {
  for (let i = 0; i < 3; i++) {
    backend.put('key', encode(`9999999${i}`), encode('after the cut'));
    await backend.commit();
    content.set('key', new Map([...(content.get('key') ?? []), [`9999999${i}`, 'after the cut']]));
    assert.ok(sameContent(contentOfFile(path), content), 'it does not take a commit');
  }
}

/** Returns the problems in a run's images, with `perCall` images per operation. */
async function problemsOf(
  t: Parameters<typeof scratch>[0],
  run: Run,
  number: number,
  perCall: number,
): Promise<string[]> {
  const problems: string[] = [];
  const stage = scratch(t);
  for (let count = 0; count <= run.calls.length; count++) {
    for (let i = 0; i < perCall; i++) {
      const random = randomFor(SEED, number, count, i);
      const luck: SurvivalRule = randomSectorLuck(random);
      const last = run.calls[count - 1];
      try {
        const tree = stateAfterCut(NO_TREE, run.calls.slice(0, count), run.root, luck);
        const state = await judge(join(stage, `${count}-${i}`), tree, run, count, random);
        tally.add(last?.operation ?? 'none', state);
      } catch (error) {
        problems.push(`after ${last ? describeCall(last) : 'nothing'}, luck ${i}: ${failureText(error)}`);
      }
    }
  }
  return problems;
}

describe('a backend survives a power failure', () => {
  after(() => tally.print());
  for (let number = 0; number < RUNS; number++) {
    test(`run ${number}`, async (t) => {
      const run = await record(join(scratch(t), 'run'), randomFor(SEED, number));
      const before = tally.total();
      const problems = await problemsOf(t, run, number, CUTS);
      assert.deepEqual(problems.slice(0, 5), [], `${problems.length} problems`);
      assert.ok(tally.total() - before >= 300, `${tally.total() - before} images`);
    });
  }

  test('checks at least 2,000 images', () => {
    assert.ok(tally.total() >= 2000, `${tally.total()}`);
  });
});

/**
 * Reports whether this sync makes pages durable before a meta page refers to them: the next write is to page 0 or 1.
 */
function isPageSync({ operation, path }: DiskCall, next: DiskCall | undefined): boolean {
  return (
    operation === 'sync' &&
    next?.operation === 'write' &&
    next.path === path &&
    next.position! <= next.bytes!.length &&
    next.bytes!.length === 4096
  );
}

test(
  'detects a backend that writes the meta page before its pages are durable',
  { skip: fullOnly },
  async (t) => {
    const run = await record(join(scratch(t), 'run'), randomFor(SEED, 100));
    const kept = run.calls.filter((call, i) => !isPageSync(call, run.calls[i + 1]));
    assert.ok(kept.length < run.calls.length - ROUNDS / 2, 'there is such a sync in each commit');
    const isFirst = (count: number): number =>
      run.calls.slice(0, count).filter((call, i) => isPageSync(call, run.calls[i + 1])).length;
    const acknowledged = run.acknowledged.map(({ callCount, content }) => ({
      callCount: callCount - isFirst(callCount),
      content,
    }));
    const problems = await problemsOf(t, { ...run, calls: kept, acknowledged }, 100, 1);
    assert.ok(problems.length > 0);
  },
);

test(
  'detects a backend that acknowledges a commit before its meta page is durable',
  { skip: fullOnly },
  async (t) => {
    const run = await record(join(scratch(t), 'run'), randomFor(SEED, 101));
    const early = run.acknowledged.map(({ callCount, content }) => ({ callCount: callCount - 1, content }));
    const problems = await problemsOf(t, { ...run, acknowledged: early }, 101, 3);
    assert.ok(problems.length > 0);
  },
);
