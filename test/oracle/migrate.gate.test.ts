// Migrates real data and starts the real target version on it. Covers every ordered pair of 3.5, 3.6 and 3.7, with and
// without a .snap file after the last version entry and v2 request. Where `migrate` refuses, upstream's result must
// fail to start, unless the refusal names a patch release, and ours must start with the fix. `upgrade check` runs on each
// directory first.
// @needs etcd
import assert from 'node:assert/strict';
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { readMetas } from '../../src/format/bolt/meta.ts';
import { internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../src/context.ts';
import { readDatabaseSchema } from '../../src/datadir/schema-reader.ts';
import { migrate, type MigrateOptions, type MigrateResult } from '../../src/commands/migrate/migrate.ts';
import { usedSizeOf } from '../crash/case.ts';
import { type ExitStatus, startVictim } from '../crash/child.ts';
import { IN_PLACE } from '../crash/migrate-cases.ts';
import { contentOf } from '../crash/tree.ts';
import type { Fault } from '../support/faulty-disk.ts';
import { unpacked } from '../support/fixtures.ts';
import { appendTo, copyMember } from '../support/member-copy.ts';
import { databaseOf } from '../support/migration.ts';
import { until } from '../support/wait.ts';
import {
  ask,
  type EtcdServer,
  etcdutl,
  freeMemberPorts,
  getAll,
  hashKv,
  type KeyValue,
  peerUrlOf,
  type Ports,
  runLoad,
  skipReason,
  snapshotSave,
  startAlone,
  startEtcd,
  succeeded,
} from './etcd.ts';
import { assertReady, assertReasonTold, verdictOn } from './upgrade-verdict.ts';

const TESTED = ['3.5', '3.6', '3.7'] as const;
type Tested = (typeof TESTED)[number];

const skip = TESTED.map((version) => skipReason(version)).find((reason) => reason !== false) ?? false;
const BLOCKED = { code: 'migrate.blocked' };

/** A stopped member and the key state that its server reported. */
interface Source {
  dataDir: string;
  ports: Ports;
  state: KeyState;
}

interface KeyState {
  revision: number;
  hash: number;
  kvs: KeyValue[];
}

let folder = '';
before(() => {
  folder = mkdtempSync(join(tmpdir(), 'etcdkit-migrate-'));
});
after(() => rmSync(folder, { recursive: true, force: true }));

/** Returns the key state at revision `upTo`, or at the current one. Later revisions are the target's own writes. */
async function keyState(server: EtcdServer, upTo = 0): Promise<KeyState> {
  const { header, kvs } = await getAll(server, upTo);
  const revision = upTo || header.revision;
  return { revision, hash: (await hashKv(server, revision)).hash, kvs };
}

async function makeSource(
  version: Tested,
  options: { name: string; snapshotCount?: number; isKilled?: boolean },
): Promise<Source> {
  const dataDir = join(folder, options.name);
  const ports = await freeMemberPorts();
  const { snapshotCount } = options;
  const server = await startAlone(version, {
    dataDir,
    ports,
    unsafeNoFsync: true,
    ...(snapshotCount ? { snapshotCount } : {}),
  });
  // A busy member can serve before it has recorded its version.
  await untilClusterVersion(server, version);
  await runLoad(server, { kind: 'mixed', operations: 150, seed: 11 });
  const state = await keyState(server);
  await (options.isKilled ? server.kill() : server.stop());
  return { dataDir, ports, state };
}

function copyOf(source: Source, name: string): string {
  const dataDir = join(folder, name);
  cpSync(source.dataDir, dataDir, { recursive: true });
  return dataDir;
}

function run(dataDir: string, to: string, over: Partial<MigrateOptions> = {}): Promise<MigrateResult> {
  return migrate(dataDir, { targetVersion: to, ...over, timeout: over.timeout ?? 1000 }, plainContext());
}

/** Fails if etcd starts from upstream's migration, which would make our refusal wrong. */
async function assertUpstreamDies(dataDir: string, from: Tested, to: Tested, ports: Ports): Promise<void> {
  const tool = from === '3.7' || to === '3.7' ? '3.7' : '3.6';
  await succeeded(etcdutl(tool, ['migrate', `--data-dir=${dataDir}`, `--target-version=${to}`]));
  const report = await verdictOn(dataDir, to);
  await assert.rejects(
    async () => {
      const server = await startEtcd(to, { dataDir, ports });
      await server.kill();
    },
    (error) => {
      assertReasonTold(report, error);
      return true;
    },
  );
}

/** Checks the hint of a refusal that protects only the early releases of 3.7. */
async function assertLaterReleaseStarts(dataDir: string, ports: Ports): Promise<void> {
  await assert.rejects(run(dataDir, '3.7'), { hint: /^etcd 3\.7\.4 or later needs no migration/ });
  await (await startEtcd('3.7', { dataDir, ports })).kill();
}

/**
 * Starts the target twice. Checks that keys are unchanged, members respond, writes succeed and the cluster version
 * updates.
 */
async function assertBoots(
  t: TestContext,
  dataDir: string,
  to: Tested,
  { ports, state }: Pick<Source, 'ports' | 'state'>,
  name?: string,
): Promise<void> {
  for (const round of ['first', 'second']) {
    assertReady(await verdictOn(dataDir, to));
    const server = await startAlone(to, { dataDir, ports, ...(name ? { name } : {}) });
    t.after(() => server.kill());
    assert.deepEqual(await keyState(server, state.revision), state, `${round} start`);
    const { stdout } = await ask(server, ['member', 'list']);
    assert.match(stdout, new RegExp(`started, ${name ?? 'default'}, ${peerUrlOf(ports)}`));
    await ask(server, ['put', `after/${round}`, 'x']);
    await untilClusterVersion(server, to);
    await server.stop();
  }
}

async function untilClusterVersion(server: EtcdServer, version: Tested): Promise<void> {
  await until(async () => {
    const text = await new Promise<string>((fulfil, reject) => {
      get(`${server.endpoint}/version`, { agent: false }, (response) => {
        let body = '';
        response.setEncoding('utf8').on('data', (part: string) => (body += part));
        response.once('end', () => fulfil(body));
      }).once('error', reject);
    });
    const { etcdcluster } = JSON.parse(text) as { etcdcluster: string };
    return etcdcluster === `${version}.0`;
  });
}

const SNAPS = [
  { label: 'with a .snap behind', snapshotCount: 40 },
  { label: 'without a .snap', snapshotCount: undefined },
];

/** Reports whether upstream's result cannot start. All other cases must work without the fix. */
function isBlocked(from: Tested, to: Tested, hasSnap: boolean): boolean {
  return TESTED.indexOf(to) < TESTED.indexOf(from) || (from === '3.5' && to === '3.7' && !hasSnap);
}

for (const from of TESTED) {
  for (const { label, snapshotCount } of SNAPS) {
    describe(`from ${from} ${label}`, { skip }, () => {
      const name = `${from}-${snapshotCount ?? 'none'}`;
      let source: Source;
      before(async () => {
        if (skip === false)
          source = await makeSource(from, { name, ...(snapshotCount ? { snapshotCount } : {}) });
      });
      after(() => rmSync(join(folder, name), { recursive: true, force: true }));

      for (const to of TESTED.filter((version) => version !== from)) {
        const hasSnap = snapshotCount !== undefined;
        test(`to ${to}${isBlocked(from, to, hasSnap) ? ', refused without the fix' : ''}`, async (t) => {
          assert.equal(
            readdirSync(join(source.dataDir, 'member', 'snap')).some((file) => file.endsWith('.snap')),
            hasSnap,
          );
          const dataDir = copyOf(source, `${name}-to-${to}`);
          t.after(() => rmSync(dataDir, { recursive: true, force: true }));
          if (isBlocked(from, to, hasSnap)) {
            await assert.rejects(run(dataDir, to), BLOCKED);
            const plain = copyOf(source, `${name}-to-${to}-plain`);
            t.after(() => rmSync(plain, { recursive: true, force: true }));
            if (to === '3.7') await assertLaterReleaseStarts(plain, source.ports);
            else await assertUpstreamDies(plain, from, to, source.ports);
            const report = await run(dataDir, to, { fixClusterVersion: true });
            assert.ok(report.fixes.length > 0);
          } else {
            const report = await run(dataDir, to, { fixClusterVersion: hasSnap });
            assert.deepEqual([report.found, report.fixes], [[], []]);
          }
          await assertBoots(t, dataDir, to, source);
        });
      }
    });
  }
}

test("repairs a directory that cannot start after upstream's migration", { skip }, async (t) => {
  const source = await makeSource('3.6', { name: 'stuck' });
  await succeeded(etcdutl('3.6', ['migrate', `--data-dir=${source.dataDir}`, '--target-version=3.5']));
  await assert.rejects(run(source.dataDir, '3.5'), BLOCKED);
  const report = await run(source.dataDir, '3.5', { fixClusterVersion: true });
  assert.deepEqual([report.from, report.storageVersions], ['3.5', []]);
  await assertBoots(t, source.dataDir, '3.5', source);
});

test('a killed member with a lagging commit index, 3.7 to 3.5', { skip }, async (t) => {
  const source = await makeSource('3.7', { name: 'killed', isKilled: true });
  await run(source.dataDir, '3.5', { fixClusterVersion: true });
  await assertBoots(t, source.dataDir, '3.5', source);
});

test('finds no obstacles for 3.5 after `downgrade enable`', { skip }, async (t) => {
  const dataDir = join(folder, 'downgrading');
  const ports = await freeMemberPorts();
  const server = await startAlone('3.6', { dataDir, ports });
  await runLoad(server, { kind: 'mixed', operations: 60, seed: 4 });
  await ask(server, ['downgrade', 'enable', '3.5']);
  await untilClusterVersion(server, '3.5');
  const state = await keyState(server);
  await server.stop();
  const report = await run(dataDir, '3.5');
  assert.deepEqual(report.fixes, []);
  await assertBoots(t, dataDir, '3.5', { ports, state });
});

test('a restored member, 3.7 to 3.5 and 3.5 to 3.7', { skip }, async (t) => {
  for (const [from, to] of [
    ['3.7', '3.5'],
    ['3.5', '3.7'],
  ] as const) {
    const source = await makeSource(from, { name: `restored-from-${from}` });
    const backup = join(folder, `${from}.db`);
    const again = await startAlone(from, { dataDir: source.dataDir, ports: source.ports });
    await snapshotSave(again, backup);
    const state = await keyState(again);
    await again.stop();
    const dataDir = join(folder, `restored-${from}`);
    const urls = [
      `--initial-cluster=m1=${peerUrlOf(source.ports)}`,
      `--initial-advertise-peer-urls=${peerUrlOf(source.ports)}`,
    ];
    await succeeded(
      etcdutl(from, ['snapshot', 'restore', backup, '--name=m1', `--data-dir=${dataDir}`, ...urls]),
    );
    await run(dataDir, to, { fixClusterVersion: true });
    await assertBoots(t, dataDir, to, { ports: source.ports, state }, 'm1');
  }
});

test('a separate WAL directory, 3.5 to 3.7 and back', { skip }, async (t) => {
  const [dataDir, walDir] = [join(folder, 'apart'), join(folder, 'apart-wal')];
  const ports = await freeMemberPorts();
  const server = await startAlone('3.5', { dataDir, walDir, ports });
  await runLoad(server, { kind: 'mixed', operations: 60, seed: 5 });
  const state = await keyState(server);
  await server.stop();
  for (const version of ['3.7', '3.5'] as const) {
    await run(dataDir, version, { walDir, fixClusterVersion: true });
    assertReady(await verdictOn(dataDir, version, { walDir }));
    const next = await startAlone(version, { dataDir, walDir, ports });
    t.after(() => next.kill());
    assert.deepEqual(await keyState(next, state.revision), state);
    await next.stop();
  }
});

for (const { name, versions } of IN_PLACE) {
  const { from, to } = versions as { from: Tested; to: Tested };
  test(`${from} to ${to} in place, killed at each write and sync`, { skip }, async (t) => {
    const source = await makeSource(from, { name: `in-place-${from}`, snapshotCount: 40 });
    // Without spare pages, the transaction has to extend the file.
    const database = databaseOf(source.dataDir);
    if (from === '3.6') truncateSync(database, usedSizeOf(contentOf(readFileSync(database))));
    const migrateCopy = async (label: string, fault?: Fault): Promise<[string, ExitStatus]> => {
      const dataDir = copyOf(source, `killed-${from}-${label}/data`);
      return [
        dataDir,
        await startVictim({ case: name, root: dirname(dataDir), ...(fault && { fault }) }).ending,
      ];
    };
    const [done, { trace }] = await migrateCopy('never');
    const operations = trace.slice(1, -1).map((line) => line.split(' ')[0]!);
    const assertStarts = async (dataDir: string): Promise<Tested> => {
      const version = readDatabaseSchema(databaseOf(dataDir)).storageVersion === `${to}.0` ? to : from;
      const server = await startAlone(version, { dataDir, ports: source.ports });
      t.after(() => server.kill());
      assert.deepEqual(await keyState(server, source.state.revision), source.state, dataDir);
      await server.kill();
      return version;
    };
    const versionsLeft = new Set<Tested>();
    for (const [i, operation] of operations.entries()) {
      if (!['truncate', 'write', 'sync'].includes(operation)) continue;
      for (const isHalf of operation === 'write' ? [false, true] : [false]) {
        const [dataDir, { signal }] = await migrateCopy(`${i}-${isHalf}`, {
          kind: 'kill',
          at: i + 1,
          isHalf,
        });
        assert.equal(signal, 'SIGKILL');
        versionsLeft.add(await assertStarts(dataDir));
      }
    }
    assert.deepEqual([...versionsLeft], [from, to]);

    // A power cut can zero the meta page that is being written.
    const bytes = readFileSync(databaseOf(done));
    const { page, pageSize } = readMetas(new MemorySource(bytes)).live;
    writeFileSync(databaseOf(done), bytes.fill(0, page * pageSize, (page + 1) * pageSize));
    assert.equal(await assertStarts(done), from);
  });
}

// Real directories whose WAL has 43 unapplied entries of every kind.
const TAILS = [
  { from: '3.5', to: '3.7', hash: 1157068168 },
  { from: '3.6', to: '3.5', hash: 1621837206 },
  { from: '3.7', to: '3.6', hash: 1327882513 },
] as const;

const tailOf = (version: Tested): string =>
  unpacked(`tail/tail-before-${version}.tar.gz`, `tail-${version}`, 'whole');

async function assertTailBoots(
  t: TestContext,
  version: Tested,
  dataDir: string,
  hash: number,
): Promise<void> {
  assertReady(await verdictOn(dataDir, version));
  const server = await startAlone(version, { dataDir });
  t.after(() => server.kill());
  assert.equal((await hashKv(server, 25)).hash, hash);
  await server.stop();
}

for (const { from, to, hash } of TAILS) {
  test(`a database behind its WAL, ${from} to ${to}, killed between any two renames`, { skip }, async (t) => {
    const done = join(folder, `tail-${from}-to-${to}`);
    cpSync(tailOf(from), done, { recursive: true });
    await run(done, to, { fixClusterVersion: true });
    const snap = readdirSync(join(done, 'member', 'snap')).find((name) => name.endsWith('.snap'))!;
    const segment = readdirSync(join(done, 'member', 'wal')).find((name) => name.endsWith('.wal'))!;
    // The old database with only the new .snap, and then also with the new segment, must still work with the old
    // version.
    for (const files of [[`snap/${snap}`], [`snap/${snap}`, `wal/${segment}`]]) {
      const between = `${done}-${files.length}`;
      cpSync(tailOf(from), between, { recursive: true });
      for (const file of files) cpSync(join(done, 'member', file), join(between, 'member', file));
      await assertTailBoots(t, from, between, hash);
    }
    await assertTailBoots(t, to, done, hash);
  });
}

test('refuses an unapplied version entry that would crash 3.5', { skip }, async () => {
  const dataDir = copyMember(folder, join(tailOf('3.6'), 'member'), 'unseen');
  const data = internalRaftRequest.encode({ header: { id: 1n }, clusterVersionSet: { ver: '3.6.0' } });
  appendTo(dataDir, (writer) => writer.entry({ type: 0, term: 2, index: 62, data }));
  await assert.rejects(run(dataDir, '3.5', { fixClusterVersion: true }), BLOCKED);
  await run(dataDir, '3.5', { fixClusterVersion: true, force: true });
  assert.equal((await verdictOn(dataDir, '3.5')).findings[0]?.code, 'upgrade.cluster-version');
  await assert.rejects(
    startEtcd('3.5', { dataDir }),
    /server version is lower than determined cluster version/,
  );
});

test('a member without its .snap files, 3.7 to 3.6', { skip }, async (t) => {
  const source = await makeSource('3.7', { name: 'snapless', snapshotCount: 40 });
  const snapDir = join(source.dataDir, 'member', 'snap');
  for (const file of readdirSync(snapDir)) if (file.endsWith('.snap')) unlinkSync(join(snapDir, file));
  await run(source.dataDir, '3.6', { fixClusterVersion: true });
  await assertBoots(t, source.dataDir, '3.6', source);
});
