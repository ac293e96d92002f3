import assert from 'node:assert/strict';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { LocalMember } from '../../../src/commands/member/local-member.ts';
import { assertOwnReceipt, issueReceipt } from '../../../src/commands/member/own-receipt.ts';
import { encodeReceipt, parseReceipt } from '../../../src/commands/member/receipt.ts';
import { plainContext } from '../../../src/context.ts';
import { put } from '../../store/apply/state-machine.ts';
import { endOf } from '../../support/member-copy.ts';
import { databasePath, walPath } from '../../support/simulated-member.ts';
import { StagedHost, startMember } from './three-hosts.ts';

const context = plainContext();

/** Returns a host whose member has written revision 2 in entry 5. */
async function setUp(t: TestContext) {
  const [member, host] = [await startMember(t, 1), new StagedHost(t, 1)];
  await host.setData(member);
  const local = new LocalMember({ root: host.root }, context);
  await local.look({ isQuick: true });
  const issue = async () => parseReceipt(await issueReceipt(local, context));
  return { member, host, local, issue };
}

test('a receipt has a revision only if both the WAL and the database are whole', async (t) => {
  const { member, host, issue } = await setUp(t);
  const describeEnd = async (): Promise<string> => {
    const { data, revision, lastWrite } = await issue();
    return `${data} ${revision} ${lastWrite?.index} ${lastWrite?.committed?.index}`;
  };
  assert.equal(await describeEnd(), 'whole 2 5 undefined');
  const database = await member.commit();
  member.apply(put('a'), put('b', 'last value'));
  await host.setData(member, { database, commit: 5 });
  assert.equal(await describeEnd(), 'whole 4 7 5');
  writeFileSync(databasePath(host.dataDir), Buffer.alloc(1 << 15));
  assert.equal(await describeEnd(), 'whole undefined 7 5');

  await host.setData(member, { lastIndex: 6 });
  assert.equal(await describeEnd(), 'damaged undefined 6 undefined');
  await host.setData(member, { database });
  const { file } = endOf(walPath(host.dataDir));
  writeFileSync(file, readFileSync(file, 'latin1').replace('last value', 'lost value'), 'latin1');
  assert.match(await describeEnd(), /^damaged undefined/);
  rmSync(walPath(host.dataDir), { recursive: true });
  assert.equal(await describeEnd(), 'damaged undefined undefined undefined');
});

test('a receipt fits its data after a commit, but not with another state, cluster or last write', async (t) => {
  const { member, host, local, issue } = await setUp(t);
  member.append(put('last'));
  await host.setData(member, { commit: 5 });
  const receipt = await issue();
  await host.setData(member);
  await assertOwnReceipt(encodeReceipt(receipt), local, context);
  const last = receipt.lastWrite!;
  for (const over of [
    { data: 'damaged' },
    { clusterTag: receipt.clusterTag + 1 },
    { lastWrite: { ...last, index: last.index + 1 } },
    { lastWrite: { ...last, digest: last.digest + 1 } },
  ] as const)
    await assert.rejects(assertOwnReceipt(encodeReceipt({ ...receipt, ...over }), local, context), {
      message: /changed since the receipt/,
    });
  rmSync(walPath(host.dataDir), { recursive: true });
  await assert.rejects(assertOwnReceipt(encodeReceipt(receipt), local, context), /changed since the receipt/);
});

test('a receipt is not whole if a raft snapshot stands for writes that the WAL lacks', async (t) => {
  const { member, host, issue } = await setUp(t);
  member.apply(put('a'), put('b'));
  await member.sendSnapshot(host.dataDir);
  const { data, revision } = await issue();
  assert.deepEqual([data, revision], ['damaged', undefined]);
});

test('a host whose data is set aside has none, and its earlier receipt still fits', async (t) => {
  const { host, local, issue } = await setUp(t);
  const receipt = await issue();
  renameSync(join(host.dataDir, 'member'), join(host.dataDir, 'member.old-20260101T000000'));
  assert.equal((await issue()).data, 'none');
  await assertOwnReceipt(encodeReceipt(receipt), local, context);
});
