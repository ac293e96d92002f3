// Compares `serve --backend level` with real etcd. The same history yields the same keys and hashes across a kill, a
// compaction and a rewrite, and real etcd starts from its backup. The area `level` runs all server tests on this engine.
// @needs etcd
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { plainContext } from '../../src/context.ts';
import { convert } from '../../src/commands/convert/convert.ts';
import { scratch } from '../support/scratch.ts';
import {
  ask,
  compactPhysically,
  endpointStatus,
  etcdutl,
  freeMemberPorts,
  getAll,
  hashKv,
  peerUrlOf,
  runLoad,
  snapshotSave,
  startEtcd,
  succeeded,
} from './etcd.ts';
import { endAfter, ownServerSkip, startSubject, subjectSkip } from './subject.ts';

const skip = subjectSkip || ownServerSkip;

test('the level engine holds the same data as real etcd', { skip }, async (t) => {
  const folder = scratch(t);
  const dataDir = join(folder, 'subject');
  const real = await startEtcd('3.6', { dataDir: join(folder, 'real') });
  let subject = await startSubject({ dataDir, args: ['--backend=level'] });
  endAfter(t, () => real);
  endAfter(t, () => subject);
  assert.ok(existsSync(join(dataDir, 'member/snap/db/CURRENT')));
  const servers = (): [typeof real, typeof real] => [real, subject];
  const assertSame = async (): Promise<void> => {
    const [theirs, ours] = await Promise.all(servers().map((server) => hashKv(server)));
    assert.deepEqual([ours!.hash, ours!.compactRevision], [theirs!.hash, theirs!.compactRevision]);
  };

  const load = { kind: 'mixed', seed: 3, operations: 300, users: false } as const;
  await Promise.all(servers().map((server) => runLoad(server, load)));
  await assertSame();
  await subject.kill();
  subject = await startSubject({ dataDir });
  const writes = { kind: 'bench', seed: 3, revisions: 800, keys: 100, parallel: 1 } as const;
  await Promise.all(servers().map((server) => runLoad(server, writes)));
  const { header } = await hashKv(real);
  for (const server of servers()) await compactPhysically(server, header.revision - 200);
  await ask(subject, ['defrag']);
  await assertSame();
  const { kvs } = await getAll(real);
  assert.deepEqual((await getAll(subject)).kvs, kvs);

  const backup = join(folder, 'backup.db');
  await snapshotSave(subject, backup);
  const [ports, name, restored] = [await freeMemberPorts(), 'm1', join(folder, 'restored')];
  const peer = peerUrlOf(ports);
  const flags = [
    `--name=${name}`,
    `--initial-cluster=${name}=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
  ];
  await succeeded(etcdutl('3.6', ['snapshot', 'restore', backup, `--data-dir=${restored}`, ...flags]));
  const next = await startEtcd('3.6', { dataDir: restored, name, ports });
  endAfter(t, () => next);
  assert.deepEqual((await getAll(next)).kvs, kvs);

  // Kills the server during writes, then converts its directory for etcd.
  const unfinished = runLoad(subject, { ...writes, seed: 4, revisions: 100_000 }).catch(() => {});
  while ((await endpointStatus(subject)).header.revision < header.revision + 100) await delay(50);
  await subject.kill();
  await unfinished;
  const converted = join(folder, 'converted');
  await convert(dataDir, { output: converted, to: 'bolt' }, plainContext());
  subject = await startSubject({ dataDir });
  const heir = await startEtcd('3.6', { dataDir: converted });
  endAfter(t, () => heir);
  assert.ok((await hashKv(subject)).header.revision > header.revision);
  assert.deepEqual((await getAll(heir)).kvs, (await getAll(subject)).kvs);
  assert.equal((await hashKv(heir)).hash, (await hashKv(subject)).hash);
});
