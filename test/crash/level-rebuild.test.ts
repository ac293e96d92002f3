/**
 * Rewrites a LevelDB in place. After any fault or power failure it holds either the old rows or the new rows, and
 * LevelDB can open it.
 */
import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import type { Disk } from '../../src/base/fs/disk.ts';
import { plainContext } from '../../src/context.ts';
import { convert } from '../../src/commands/convert/convert.ts';
import { defrag } from '../../src/commands/defrag/defrag.ts';
import { migrate } from '../../src/commands/migrate/migrate.ts';
import { LevelBackend } from '../../src/server/backend/level.ts';
import { type Content } from '../support/database-content.ts';
import { type DiskCall, faultyDisk, hastyDisk, recordingDisk } from '../support/faulty-disk.ts';
import { contentOfLevel } from '../support/level-content.ts';
import { copyFixture } from '../support/member-copy.ts';
import { randomFor } from '../support/mutate.ts';
import { NEEDS_LEVELDB } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';
import { sameContent } from './backend-run.ts';
import { EXTREMES, type SurvivalRule, randomSurvival, stateAfterCut } from './power-cut.ts';
import { plantTree, readTree, type Tree } from './tree.ts';

const RANDOM_CUTS = 3;
const DATABASE = join('data', 'member', 'snap', 'db');

type Run = (root: string, disk: Disk) => Promise<unknown>;
const RUNS: ReadonlyArray<[name: string, run: Run]> = [
  ['defrag', (root, disk) => defrag(join(root, 'data'), { timeout: 1000 }, plainContext({ disk }))],
  [
    'migrate',
    (root, disk) =>
      migrate(join(root, 'data'), { targetVersion: '3.6', timeout: 1000 }, plainContext({ disk })),
  ],
];

/** Returns a 3.5 member with a LevelDB database. */
async function crashCase(folder: string): Promise<Tree> {
  const root = join(folder, 'first');
  const disk = hastyDisk();
  const path = copyFixture(join(folder, 'bolt'), '3.5');
  await convert(path, { output: join(root, 'data'), to: 'level' }, plainContext({ disk }));
  return readTree(root);
}

/** Only some images are opened, because LevelDB syncs on every open. */
const OPENED_EVERY = 12;
let judged = 0;

async function judge(root: string, states: readonly Content[]): Promise<number> {
  const database = join(root, DATABASE);
  const found = contentOfLevel(database);
  const state = states.findIndex((content) => sameContent(content, found));
  assert.ok(state >= 0, 'it holds neither the old rows nor the new ones');
  if (++judged % OPENED_EVERY !== 0) return state;
  const backend = await LevelBackend.open(hastyDisk(), database);
  backend.put('lease', Buffer.from('after'), Buffer.from('all'));
  await backend.close();
  assert.equal(contentOfLevel(database).get('lease')?.get('after'), 'all');
  return state;
}

describe('rewriting a LevelDB', NEEDS_LEVELDB, () => {
  for (const [name, run] of RUNS) {
    test(`${name}: survives a fault or power failure at any file operation`, async (t) => {
      const folder = scratch(t);
      const before = await crashCase(folder);
      const root = join(folder, 'root');
      const plant = (tree: Tree): void => {
        rmSync(root, { recursive: true, force: true });
        plantTree(root, tree);
      };
      plant(before);
      const old = contentOfLevel(join(root, DATABASE));
      const { disk, calls } = recordingDisk();
      await run(root, disk);
      const states = [old, contentOfLevel(join(root, DATABASE))];
      const isSame = sameContent(states[0]!, states[1]!);
      assert.equal(isSame, name === 'defrag');

      for (const { number: at } of calls) {
        for (const kind of ['fail once', 'go dead'] as const) {
          plant(before);
          const failed = await run(root, faultyDisk({ kind, at }, { disk: hastyDisk() })).then(
            () => false,
            () => true,
          );
          const state = await judge(root, states);
          assert.ok(failed || isSame || state === 1, `${kind} ${at}: success without the new rows`);
          if (failed && kind === 'fail once') {
            const names = readdirSync(join(root, DATABASE));
            assert.deepEqual(
              names.filter((name) => name.includes('etcdkit')),
              [],
              `${kind} ${at}`,
            );
          }
        }
      }
      for (let count = 0; count <= calls.length; count++) {
        for (const luck of lucks(count)) {
          plant(stateAfterCut(before, calls.slice(0, count) as DiskCall[], root, luck));
          const state = await judge(root, states);
          assert.ok(isSame || count < calls.length || state === 1, 'what was reported is not durable');
        }
      }
    });
  }
});

function* lucks(count: number): Generator<SurvivalRule> {
  for (const [, luck] of EXTREMES) yield luck;
  for (let i = 0; i < RANDOM_CUTS; i++) yield randomSurvival(randomFor(SEED, count, i));
}
