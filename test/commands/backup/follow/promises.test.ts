/** The entries that `backup --follow` stores, and those that it leaves out. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { backup, recover } from '../../../../src/index.ts';
import { grant, put, remove } from '../../../store/apply/state-machine.ts';
import { fakeClock, FollowedMember, INTERVAL_MS, LIST_ALARMS } from '../../../support/followed.ts';
import { fixture } from '../../../support/fixtures.ts';
import { RECIPIENT } from '../../../support/layouts.ts';
import { treeOf } from '../../../support/member-copy.ts';
import { puts, swap } from '../../../support/workloads.ts';

const LOGIN = { authenticate: { name: 'root', simpleToken: 'the-token' } };

async function setUp(t: TestContext, settings?: Parameters<FollowedMember['follow']>[0]) {
  fakeClock(t);
  const followed = await FollowedMember.start(t);
  const round = await followed.follow(settings);
  await round(...puts(3));
  await followed.backUp();
  return { followed, round, shipper: round.shipper };
}

const readRevision = async ({ folder }: FollowedMember): Promise<string> => {
  const { verdict, revision } = await recover(folder, { identity: [fixture('wrappers/test-key.txt')] });
  return `${verdict} ${revision}`;
};

test('stores the last write of an idle cluster, and changes no file of the member', async (t) => {
  const { followed, round, shipper } = await setUp(t);
  await round(put('last'));
  assert.equal(await readRevision(followed), 'consistent 5');
  const [files, pieces] = [treeOf(followed.dataDir), followed.pieces];
  await round();
  assert.deepEqual([treeOf(followed.dataDir), followed.pieces], [files, pieces]);
  assert.equal(shipper.completeMs, Date.now() - 1);
});

test('stores that write after a request for the alarms has failed', async (t) => {
  const { followed, round } = await setUp(t);
  followed.listsAlarms = false;
  await round(put('last'));
  followed.listsAlarms = true;
  await round();
  assert.equal(await readRevision(followed), 'consistent 5');
});

test('makes no piece of entries that change nothing, and stores them with the next change', async (t) => {
  const { followed, round } = await setUp(t);
  await round(LIST_ALARMS, swap('k0', 'other', 99), remove('absent'));
  assert.equal(followed.pieces.length, 1);
  await round(grant(5n));
  await round({ leaseRevoke: { id: 5n } });
  assert.equal(followed.pieces.length, 3);
  assert.equal(await readRevision(followed), 'consistent 4');
});

test('stores no entry whose commit is not recorded, and lags while no member answers', async (t) => {
  const { followed, round, shipper } = await setUp(t);
  const { completeMs } = shipper;
  followed.isCutOff = true;
  await round(put('committed'), put('unknown'));
  assert.deepEqual([await readRevision(followed), shipper.completeMs], ['consistent 5', completeMs]);
});

test('lags behind a cluster that has writes which the member lacks', async (t) => {
  const { followed, round, shipper } = await setUp(t);
  const { completeMs } = shipper;
  followed.member.apply(put('elsewhere'));
  await round();
  await round();
  assert.equal(shipper.completeMs, completeMs);
});

test('outlasts an outage of the destination without a gap, and marks the piece after it as late', async (t) => {
  const { followed, round, shipper } = await setUp(t);
  const folder = join(followed.folder, 'pieces');
  const [first] = followed.pieces as [string];
  const [bytes, { completeMs }] = [readFileSync(first), shipper];
  rmSync(folder, { recursive: true });
  writeFileSync(folder, '');
  for (const key of ['a', 'b', 'c', 'd']) await assert.rejects(round(put(key)), { code: /^io\./ });
  assert.equal(shipper.completeMs, completeMs);
  rmSync(folder);
  await round();
  writeFileSync(first, bytes);
  assert.deepEqual(
    followed.pieces.map((path) => path.includes('-late-')),
    [true, false, true],
  );
  assert.equal(await readRevision(followed), 'consistent 8');
});

test('takes no WAL of another cluster as proof', async (t) => {
  const { followed } = await setUp(t);
  const other = await FollowedMember.start(t, { clusterId: 8n });
  const round = await other.follow({ walDir: join(followed.dataDir, 'member/wal') });
  await assert.rejects(round(), { code: 'backup.split' });
  assert.equal(round.shipper.completeMs, undefined);
});

for (const [what, request] of Object.entries({
  'a login': LOGIN,
  'the start of logins': { authEnable: {} },
  'a plain password': { authUserAdd: { name: 'u', password: 'the-token', options: { noPassword: true } } },
}))
  test(`stores nothing unencrypted from ${what} on, and begins a new stream once logins are off`, async (t) => {
    const { followed, round, shipper } = await setUp(t);
    const { id } = shipper.stream;
    followed.hasLogins = true;
    await round(request, put('hidden'));
    await round(put('hidden too'));
    assert.deepEqual([shipper.isWithheld, followed.pieces.length], [true, 1]);
    followed.hasLogins = false;
    await round();
    await round(put('shown'));
    assert.deepEqual([shipper.isWithheld, followed.pieces.length], [false, 2]);
    assert.notEqual(shipper.stream.id, id);
    for (const path of followed.pieces)
      assert.doesNotMatch(String(gunzipSync(readFileSync(path))), /the-token|hidden/);
  });

test('encrypts each piece, and then stores logins too', async (t) => {
  const { followed, round } = await setUp(t, { encryptTo: [RECIPIENT], compression: 'zst' });
  await round(LOGIN, put('later'));
  for (const path of followed.pieces)
    assert.match(path + readFileSync(path, 'latin1'), /\.wal\.zst\.ageage-encryption/);
  assert.equal(await readRevision(followed), 'consistent 5');
  await assert.rejects(recover(followed.folder), { code: 'bundle.identity' });
});

test('rejects options that do not fit', async () => {
  const job = { endpoints: ['127.0.0.1:0'], follow: true, keep: 1 };
  for (const [options, message] of [
    [{ keep: undefined }, /needs .*keep/],
    [{}, /needs .*data-?dir/i],
    [{ dataDir: '' }, /is empty/],
    [{ interval: 0 }, /at least 100ms/],
    [{ follow: false, interval: INTERVAL_MS }, /needs .*follow/],
  ] as const)
    await assert.rejects(backup('backups', { ...job, ...options }), { code: /^usage/, message });
});
