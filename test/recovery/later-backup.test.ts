/** A point among the first writes after a restore. Exit 0 needs a later backup with the same rows. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { recover } from '../../src/index.ts';
import { put } from '../store/apply/state-machine.ts';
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

const UNCONFIRMED: Record<string, (setting: Setting) => Promise<unknown>> = {
  async 'is damaged'({ restored }) {
    truncateSync(await restored.backUp(), 300);
  },
  async 'is compacted beyond the point'({ restored, round }) {
    await round(compact(8));
    await restored.backUp();
  },
  async 'has another lease'({ restored, round }) {
    await round({ leaseGrant: { id: 9n, ttl: 60n } });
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
  async 'follows a second restore with the same writes'({ old }) {
    const twin = await old.restore();
    const round = await twin.follow();
    await round(...['first', 'second', 'good', 'bad'].map((value) => put('key', value)));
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
