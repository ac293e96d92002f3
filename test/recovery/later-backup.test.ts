/** Points around a restore, for which the backup after them must stand in. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { recover } from '../../src/index.ts';
import { grant, put } from '../store/apply/state-machine.ts';
import { runCommand } from '../support/command.ts';
import { fakeClock, FollowedMember } from '../support/followed.ts';
import { scratch } from '../support/scratch.ts';
import { contentOf } from '../support/simulated-member.ts';
import { compact, puts } from '../support/workloads.ts';

/** A restore at revision 4, a backup of it, and a piece for each of the revisions 5 to 8. `until` is just after revision 7. */
async function setUp(t: TestContext) {
  fakeClock(t);
  const old = await FollowedMember.start(t);
  old.write(...puts(3));
  const restored = await old.restore();
  const round = await restored.follow();
  await round();
  await restored.backUp();
  for (const value of ['first', 'second', 'good']) await round(put('key', value));
  const [until, truth] = [new Date(Date.now() + 5000), contentOf(await restored.member.commit())];
  await round(put('key', 'bad'));
  return { old, restored, round, until, truth, folder: old.folder };
}

test('takes the point from the next backup', async (t) => {
  const { restored, folder, until, truth } = await setUp(t);
  const restore = () => runCommand(['restore', folder, `--until=${until.toISOString()}`, '--dry-run']);
  const refused = await restore();
  assert.equal(refused.exitCode, 4);
  assert.match(refused.stderr, /no backup confirms revision 7/);
  await restored.backUp();
  assert.equal((await restore()).exitCode, 0);
  for (const point of [until, 7]) {
    const output = join(scratch(t), 'out.db');
    assert.equal((await recover(folder, { until: point, output })).verdict, 'consistent');
    assert.deepEqual(contentOf(readFileSync(output).subarray(0, -32)), truth);
  }
});

type Setting = Awaited<ReturnType<typeof setUp>>;

const HARMLESS: Record<string, (setting: Setting) => Promise<unknown>> = {
  'a new lease': ({ round }) => round(grant(9n)),
  'a restart of the job': async ({ restored }) => (await restored.follow())(),
};

for (const [what, change] of Object.entries(HARMLESS))
  test(`takes it also after ${what}`, async (t) => {
    const setting = await setUp(t);
    await change(setting);
    await setting.restored.backUp();
    const { verdict, revision } = await recover(setting.folder, { until: setting.until });
    assert.deepEqual([verdict, revision], ['consistent', 7]);
  });

test('dates the idle time before the first piece', async (t) => {
  fakeClock(t);
  const old = await FollowedMember.start(t);
  old.write(...puts(3));
  const restored = await old.restore();
  const round = await restored.follow();
  await round();
  await restored.backUp();
  await round();
  const until = new Date();
  await round(put('key', 'bad'));
  const { verdict, revision } = await recover(old.folder, { until });
  assert.deepEqual([verdict, revision], ['consistent', 4]);
});

/** The old history has the revisions 2 to 10. The new one is restored at revision 4, and has its first backup at 8. */
async function setUpTwoHistories(t: TestContext, oldSources = ['job']) {
  fakeClock(t);
  const old = await FollowedMember.start(t);
  const oldRound = await old.follow();
  await oldRound(...puts(3));
  await old.backUp();
  const restored = await old.restore();
  for (let revision = 5; revision <= 10; revision++) await oldRound(put('key', `old ${revision}`));
  for (const source of oldSources) await old.backUp(source);
  const twin = await restored.restore();
  const round = await restored.follow();
  await round(...[5, 6, 7, 8].map((revision) => put('key', `new ${revision}`)));
  const backup = await restored.backUp();
  const read = async (revision: number): Promise<string> => {
    const { exitCode, stdout } = await runCommand(['kv', 'get', old.folder, 'key', `--until=${revision}`]);
    return `${exitCode} ${stdout.match(/(?:old|new) \d+/)?.[0]}`;
  };
  return { old, restored, twin, round, backup, read };
}

test('takes a revision from the newest history that has written it, also before its first backup', async (t) => {
  const { read } = await setUpTwoHistories(t);
  assert.deepEqual([await read(6), await read(8), await read(9)], ['0 new 6', '0 new 8', '0 old 9']);
});

test('compares the first backup of a history with that of a second host', async (t) => {
  const { restored, read } = await setUpTwoHistories(t, ['job', 'other']);
  await restored.backUp('other');
  assert.equal(await read(6), '0 new 6');
});

test('passes over a host that was lost before the restore', async (t) => {
  const { read } = await setUpTwoHistories(t, ['job', 'other']);
  assert.deepEqual([await read(6), await read(8)], ['0 new 6', '0 new 8']);
});

test('leads to the pieces if the old history goes on beside the restored one', async (t) => {
  const { old, restored } = await setUpTwoHistories(t, ['job', 'other']);
  await old.backUp('other');
  await restored.backUp();
  await assert.rejects(recover(old.folder, { until: 8 }), {
    code: 'agreement.cluster',
    hint: /^move the files of the job/,
  });
});

test('does not vouch for such a revision beside a second cluster with the same id', async (t) => {
  const { twin, read } = await setUpTwoHistories(t);
  twin.write(...[5, 6, 7, 8].map((revision) => put('key', `twin ${revision}`)));
  await twin.backUp('other');
  assert.doesNotMatch(await read(6), /^0/);
});

test('does not vouch for it beside the truncated backup of another job', async (t) => {
  const { restored, read } = await setUpTwoHistories(t);
  truncateSync(await restored.backUp('other'), 300);
  assert.equal(await read(6), '3 new 6');
});

test('takes no older history in place of a damaged backup', async (t) => {
  const { restored, round, backup, read } = await setUpTwoHistories(t);
  await round(put('key', 'new 9'));
  await restored.backUp();
  truncateSync(backup, 300);
  for (const revision of [6, 8]) assert.doesNotMatch(await read(revision), /old/);
});

const UNCONFIRMED: Record<string, (setting: Setting) => Promise<unknown>> = {
  async 'is damaged'({ restored }) {
    truncateSync(await restored.backUp(), 300);
  },
  async 'is compacted beyond the point'({ restored, round }) {
    await round(compact(8));
    await restored.backUp();
  },
  async 'has another role'({ restored, round }) {
    await round({ authRoleAdd: { name: 'new' } });
    await restored.backUp();
  },
  async 'is of another source'({ restored }) {
    await restored.backUp('other');
  },
  async 'has other writes'({ old }) {
    const twin = await old.restore();
    twin.write(...['first', 'second', 'other', 'bad'].map((value) => put('key', value)));
    await twin.backUp();
  },
  async 'would hide a missing piece'({ restored }) {
    await restored.backUp();
    rmSync(restored.pieces.at(-3)!);
  },
  async 'would hide a damaged piece'({ restored }) {
    await restored.backUp();
    truncateSync(restored.pieces.at(-2)!, 20);
  },
};

for (const [what, change] of Object.entries(UNCONFIRMED))
  test(`does not take it from a backup that ${what}`, async (t) => {
    const setting = await setUp(t);
    await change(setting);
    assert.equal((await recover(setting.folder, { until: setting.until })).verdict, 'partial');
  });
