import assert from 'node:assert/strict';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { plainContext } from '../../../src/context.ts';
import { ALARM_TYPE, alarmMember } from '../../../src/format/proto/rpcpb.ts';
import { put as putRequest } from '../../store/apply/state-machine.ts';
import { buildDatabase, MEMBER, put, sealed, text } from '../../store/database-builder.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { startMember } from '../member/three-hosts.ts';

test('refuses the alarm CORRUPT beside another one, unless the loss is accepted', async (t) => {
  const path = join(scratch(t), 'backup.db');
  const alarm = [ALARM_TYPE.nospace, ALARM_TYPE.corrupt].map((type): [Uint8Array, Uint8Array] => [
    alarmMember.encode({ memberId: MEMBER.id, alarm: type }),
    text(''),
  ]);
  writeFileSync(path, sealed(buildDatabase({ records: [put(2, 'a')], buckets: { alarm } })));
  const options = { target: { allMembers: scratch(t) }, dryRun: true };
  await assert.rejects(restoreSnapshot(path, options, plainContext()), /alarm CORRUPT is active/);
  await restoreSnapshot(path, { ...options, acceptLoss: true }, plainContext());
});

test('takes the members of the backup, if the old directory has only missed their addition', async (t) => {
  const [member, path] = [await startMember(t, 1), join(scratch(t), 'backup.db')];
  writeFileSync(path, sealed(await member.commit()));
  const database = await (await SimulatedMember.open(t, 1n)).commit();
  const oldDataDir = [await member.directory({ database, lastIndex: 2 })];
  const options = { target: { allMembers: scratch(t) }, oldDataDir, dryRun: true };
  const { members } = await restoreSnapshot(path, options, plainContext());
  assert.deepEqual(members.map(({ name }) => name).sort(), ['h1', 'h2', 'h3']);
});

test('the revision exceeds the writes in the separate WAL of the old directory', async (t) => {
  const [member, path] = [await SimulatedMember.start(t), join(scratch(t), 'backup.db')];
  const database = await member.commit();
  writeFileSync(path, sealed(database));
  member.apply(putRequest('a'), putRequest('b'));
  const [dataDir, walDir] = [await member.directory({ database }), join(scratch(t), 'wal')];
  renameSync(walPath(dataDir), walDir);
  const service = { selector: '', flags: [], isManaged: false, name: 'other' };
  const services = [
    { ...service, dataDir: scratch(t), walDir: scratch(t) },
    { ...service, dataDir, walDir },
  ];
  const options = { target: { allMembers: scratch(t) }, oldDataDir: [dataDir], services, dryRun: true };
  const { bump } = await restoreSnapshot(path, options, plainContext());
  assert.equal(bump?.newRevision, 100_000_003);
});
