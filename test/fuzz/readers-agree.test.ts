/** Reads the damaged members of both generators. A reader that exits with 0 must show the keys of `recover`'s result. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { plainContext } from '../../src/context.ts';
import { recover } from '../../src/recovery/recover.ts';
import { runCommand } from '../support/command.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { UNSYNCED_DISK } from '../support/simulated-member.ts';
import { rounds, SEED } from '../support/tier.ts';
import { damagedByHand, damagedBySeed, originals } from './damaged-members.ts';
import { withDamage } from './simulation/draw.ts';
import { describeInput, writeInput } from './simulation/files.ts';
import { drawHistory } from './simulation/history.ts';

const HISTORY_COUNT = 20;
const TRIES_PER_HISTORY = 25;
/** If most WALs of a history end in uncommitted entries, it takes more tries to get one exit 0. */
const TRIES_MAX = 250;

const READERS = [
  (path: string) => ['kv', 'get', path, '', '--prefix', '-w', 'json'],
  (path: string) => ['hashkv', path, '-w', 'json'],
];

/** Returns the number of readers that have exited with 0. */
async function assertReadersAgree(path: string, folder: string, what: string): Promise<number> {
  const output = join(folder, 'recovered.db');
  const contentOf = (stdout: string): unknown => {
    const { header, ...content } = JSON.parse(stdout) as { header?: { revision: number } };
    return { ...content, revision: header?.revision };
  };
  let count = 0;
  for (const argvOf of READERS) {
    const read = await runCommand(argvOf(path));
    assert.doesNotMatch(read.stderr, /bug in etcdkit/, what);
    if (read.exitCode !== 0) continue;
    if (count++ === 0) await recover([path], { output }, plainContext({ disk: UNSYNCED_DISK }));
    assert.deepEqual(contentOf(read.stdout), contentOf((await runCommand(argvOf(output))).stdout), what);
  }
  rmSync(output, { force: true });
  return count;
}

for (let history = 0; history < HISTORY_COUNT; history++) {
  test(`the readers agree with recover in history ${history}`, async (t) => {
    const moments = await drawHistory(randomFor(SEED, 0, history));
    const folder = scratch(t);
    let count = 0;
    for (let number = 0; number < (count > 0 ? TRIES_PER_HISTORY : TRIES_MAX); number++) {
      const random = randomFor(SEED, 4, history, number);
      const member = withDamage(random, random.pick(random.pick(moments).directories));
      const path = join(folder, `member-${number}`);
      writeInput(path, member);
      count += await assertReadersAgree(path, folder, describeInput(member));
    }
    assert.ok(count > 0, 'no reader has exited with 0');
  });
}

test(`the readers agree with recover on damaged directories of etcd (seed ${SEED})`, async (t) => {
  const [members, folder] = [await originals(t), scratch(t)];
  for await (const { path, what } of damagedByHand(t)) await assertReadersAgree(path, folder, what);
  for (let draw = 0; draw < rounds(200); draw++) {
    const { path, what } = damagedBySeed(members, randomFor(SEED, draw), folder);
    await assertReadersAgree(path, folder, what);
    rmSync(path, { recursive: true });
  }
});
