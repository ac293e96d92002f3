/** Compares database and WAL handling with real etcd: each version's replay, and inconsistent directories. */
// @needs etcd
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { verify } from '../../src/check/verify.ts';
import { CorruptError, RefusedError } from '../../src/errors.ts';
import { ALARM_ACTION, ALARM_TYPE, alarmRequest } from '../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../src/context.ts';
import { hashkv } from '../../src/commands/hashkv/hashkv.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { saveSnapshot } from '../../src/commands/save/stopped-member.ts';
import { copyMember } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';
import { fullOnly } from '../support/tier.ts';
import {
  ask,
  compactPhysically,
  type EtcdServer,
  freeMemberPorts,
  hashKv,
  peerUrlOf,
  runLoad,
  runTool,
  skipReason,
  snapshotSave,
  type Version,
} from './etcd.ts';
import { databaseIn, serve, startQuick } from './healthy.ts';
import { call, putOp, readOp, transact } from './raw-requests.ts';

const context = plainContext();

/** Sends every request of `REPLAY_RULES`. Each one changes a key only if it is applied. */
async function sendAmbiguousRequests(server: EtcdServer): Promise<void> {
  for (const key of ['k', 'k', 'protected']) await transact(server, [putOp(key)]);
  await compactPhysically(server, 4);
  await assert.rejects(transact(server, [readOp(2), putOp('compacted')]));
  await assert.rejects(transact(server, [readOp(999), putOp('future')]));
  await assert.rejects(transact(server, [{ requestTxn: { success: [readOp(2)] } }, putOp('nested')]));

  const alarm = { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.nospace };
  for (const name of ['root', 'guest']) await ask(server, ['user', 'add', `${name}:secret`]);
  await ask(server, ['user', 'grant-role', 'root', 'root']);
  await call(server, 'Maintenance/Alarm', alarmRequest, alarm);
  await ask(server, ['auth', 'enable']);
  await assert.rejects(ask({ ...server, user: 'guest:secret' }, ['del', 'protected']), /permission denied/);
  await ask({ ...server, user: 'root:secret' }, ['auth', 'disable']);
  for (const action of [ALARM_ACTION.activate, ALARM_ACTION.deactivate])
    await call(server, 'Maintenance/Alarm', alarmRequest, { ...alarm, action, alarm: ALARM_TYPE.corrupt });
  await transact(server, [putOp('without space')]).catch(() => {});
  await call(server, 'Maintenance/Alarm', alarmRequest, { ...alarm, action: ALARM_ACTION.deactivate });
}

const REPLAYS: ReadonlyArray<[writer: Version, replayers: Version[]]> = [
  ['3.5', ['3.5', '3.6']],
  ['3.6', ['3.6', '3.7']],
];

for (const [writer, replayers] of REPLAYS) {
  const skip = replayers.map((version) => skipReason(version)).find(Boolean) ?? false;
  test(
    `txn-reads-compacted-revision: a WAL of ${writer} replays as in etcd ${replayers.join(' and ')}`,
    { skip },
    async (t) => {
      const folder = scratch(t);
      const dataDir = join(folder, 'data');
      await serve(writer, { dataDir }, (server) => hashKv(server));
      const beforeRequests = readFileSync(databaseIn(dataDir));
      await serve(writer, { dataDir, args: ['--bcrypt-cost=4'] }, sendAmbiguousRequests);
      assert.equal((await verify(dataDir)).damageCount, 0);
      writeFileSync(databaseIn(dataDir), beforeRequests);
      const hashes = new Set<number>();
      for (const targetVersion of replayers) {
        const copy = copyMember(folder, join(dataDir, 'member'), targetVersion);
        const expected = await serve(targetVersion, { dataDir: copy }, (server) => hashKv(server));
        const { revision, output } = await saveSnapshot(
          { dataDir, output: `${copy}.db`, targetVersion, acceptLoss: true },
          context,
        );
        const { hash } = await hashkv(output, {}, context);
        assert.deepEqual([revision, hash], [expected.header.revision, expected.hash], targetVersion);
        assert.deepEqual(
          (await verify(copy)).findings.filter(({ severity }) => severity !== 'note'),
          [],
        );
        hashes.add(hash);
      }
      assert.equal(hashes.size, replayers.length, 'the versions must differ in their outcome');
    },
  );
}

const skip = skipReason('3.6');

test('old-wal-after-restore: reports as many writes as etcd applies again', { skip }, async (t) => {
  const folder = scratch(t);
  const [dataDir, walDir, backup] = [join(folder, 'data'), join(folder, 'wal'), join(folder, 'backup.db')];
  const ports = await freeMemberPorts();
  await serve('3.6', { dataDir, walDir, ports }, async (server) => {
    for (let i = 0; i < 60; i++) {
      if (i === 30) await snapshotSave(server, backup);
      await transact(server, [putOp(`k${i % 30}`, `v${i}`)]);
    }
  });
  renameSync(dataDir, `${dataDir}.old`);
  const peerUrls = peerUrlOf(ports);
  await restoreSnapshot(
    backup,
    { target: { dataDir, peerUrls }, initialCluster: `default=${peerUrls}`, isCompatible: true },
    context,
  );

  const { findings } = await verify(dataDir, { walDir });
  assert.match(
    findings.find(({ severity }) => severity === 'fatal')!.message,
    /^etcd would apply 30 writes again/,
  );
  const { header } = await serve('3.6', { dataDir, walDir, ports }, (server) => hashKv(server));
  assert.equal(header.revision, 61 + 30);
  assert.equal((await verify(dataDir, { walDir })).verdict, 'DAMAGED');
});

const COPY_COUNT = 15;
const COPIES_PER_SERVER = 5;

test(
  `${COPY_COUNT} copies of a running member never pass or restore with a wrong state`,
  { skip: skip || fullOnly },
  async (t) => {
    const counts = { good: 0, recovered: 0, refused: 0 };
    for (let seed = 0; seed < COPY_COUNT / COPIES_PER_SERVER; seed++) {
      const folder = scratch(t);
      const server = await startQuick('3.6', {
        dataDir: join(folder, 'data'),
        args: ['--backend-batch-interval=5ms'],
      });
      t.after(() => server.kill());
      const copies = Array.from({ length: COPIES_PER_SERVER }, (_, i) => join(folder, `copy-${i}`));
      for (const copy of copies) {
        const load = { kind: 'bench', seed, revisions: 500, keys: 100, valueMax: 3000 } as const;
        const state = { isCopying: true };
        const writing = (async () => {
          while (state.isCopying) await runLoad(server, load);
        })();
        await transact(server, [putOp('started')]);
        await promisify(execFile)('cp', ['-r', server.dataDir, copy]).finally(
          () => (state.isCopying = false),
        );
        await writing;
      }
      for (const dataDir of copies) {
        const { damageCount } = await verify(dataDir);
        const saved = await saveSnapshot({ dataDir, output: `${dataDir}.db` }, context).catch(
          (error: unknown) => {
            // The WAL was copied before the database, or in the middle of a write.
            const isLossy = error instanceof RefusedError && error.code === 'recover.loss';
            assert.ok((error instanceof CorruptError || isLossy) && damageCount > 0, String(error));
          },
        );
        counts[saved ? (damageCount === 0 ? 'good' : 'recovered') : 'refused']++;
        if (!saved) continue;
        if (damageCount === 0) assert.equal(saved.replay.baseKind, 'database');
        const { hash } = await hashkv(saved.output, {}, context);
        assert.equal(hash, (await hashKv(server, saved.revision)).hash);
      }
      await server.kill();
      rmSync(folder, { recursive: true });
    }
    t.diagnostic(JSON.stringify(counts));
  },
);

for (const [version, tool, flags] of [
  ['3.5', 'etcdutl', []],
  ['3.4', 'etcdctl', ['--with-v3']],
] as const)
  test(
    `the output of ${tool} backup is undamaged, but cannot start as it is`,
    { skip: skipReason(version) },
    async (t) => {
      const [dataDir, copy] = [join(scratch(t), 'data'), join(scratch(t), 'copy')];
      // Without a raft snapshot, etcdctl 3.4 renumbers the entries, and the database is then ahead of its WAL.
      await serve(version, { dataDir, args: version === '3.4' ? ['--snapshot-count=1'] : [] }, (server) =>
        transact(server, [putOp('k')]),
      );
      const args = ['backup', ...flags, '--data-dir', dataDir, '--backup-dir', copy];
      await runTool(version, tool, args, { env: { ETCDCTL_API: '2' } });
      const { damageCount, starts } = await verify(copy);
      assert.equal(damageCount, 0);
      assert.match(starts.find((one) => one.version === version)!.obstacle!, /needs --force-new-cluster/);
      const { verdict, revision } = await saveSnapshot({ dataDir: copy, output: `${copy}.db` }, context);
      assert.deepEqual([verdict, revision], ['consistent', 2]);
    },
  );
