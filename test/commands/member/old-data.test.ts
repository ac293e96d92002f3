import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { LocalMember } from '../../../src/commands/member/local-member.ts';
import { countOldMembers, findOldData, isEmptyCluster } from '../../../src/commands/member/old-data.ts';
import { plainContext } from '../../../src/context.ts';
import type { SourceRecord } from '../../../src/datadir/source-record.ts';
import { put } from '../../store/apply/state-machine.ts';
import { MEMBER } from '../../store/database-builder.ts';
import { databasePath, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { peerUrlOf, StagedHost, startMember } from './three-hosts.ts';

test('a cluster is empty only if nothing shows or hides a key', () => {
  const empty = { wal: 'used', revision: 1 } as const;
  assert.equal(isEmptyCluster(empty), true);
  for (const over of [
    { wal: 'unknown' },
    { hasKeyWrites: true },
    { isDatabaseUnreadable: true },
    { revision: 2 },
  ] as const)
    assert.equal(isEmptyCluster({ ...empty, ...over }), false, JSON.stringify(over));
});

test('a WAL alone is old data, and so is a database that has run or is unreadable', async (t) => {
  const member = await SimulatedMember.start(t);
  const dataDirs = [await member.directory(), await member.directory(), await member.directory()];
  const [onlyWal, onlyDatabase, unreadable] = dataDirs as [string, string, string];
  rmSync(databasePath(onlyWal));
  for (const dataDir of [onlyDatabase, unreadable]) rmSync(walPath(dataDir), { recursive: true });
  writeFileSync(databasePath(unreadable), Buffer.alloc(1 << 15));
  for (const dataDir of dataDirs) assert.equal(findOldData({ dataDir })?.memberDir, join(dataDir, 'member'));
});

test('the settings and a backup of this host name old members, unless the data names its peers', async (t) => {
  const context = plainContext();
  const host = await new StagedHost(t, 1).setData(await startMember(t, 1));
  const local = new LocalMember({ root: host.root }, context);
  await local.look({ isQuick: true });
  const listPeers = async (...numbers: number[]): Promise<string> => {
    const members = numbers.map((id) => ({ id: String(id), name: `h${id}`, peerUrls: [peerUrlOf(id)] }));
    const { peers } = await countOldMembers(
      local,
      { source: { members } as SourceRecord, others: [] },
      context,
    );
    return peers
      .map(({ name }) => name)
      .sort()
      .join();
  };
  assert.equal(await listPeers(1, 4), 'h2,h3');
  rmSync(databasePath(host.dataDir));
  assert.equal(await listPeers(1, 4), 'h2,h3');

  await host.setData(await startMember(t, 1));
  rmSync(walPath(host.dataDir), { recursive: true });
  assert.equal(await listPeers(1, 4), 'h2,h3');

  const founder = await SimulatedMember.start(t, { ...MEMBER, name: 'h1', peerUrls: [peerUrlOf(1)] });
  founder.apply(put('written by a cluster that was founded anew'));
  await host.setData(founder);
  assert.deepEqual([await listPeers(4, 1, 2), await listPeers(4, 5)], ['h2,h3,h4', 'h2,h3']);
});
