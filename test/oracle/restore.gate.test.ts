// Starts real servers on members that we restored, for every pair of backup version and server version.
// @needs etcd
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { verify } from '../../src/check/verify.ts';
import { plainContext } from '../../src/context.ts';
import { recover } from '../../src/recovery/recover.ts';
import type { RestoreRequest } from '../../src/commands/restore/request.ts';
import type { RestoreResult } from '../../src/commands/restore/result.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { snapshotStatus } from '../../src/commands/status/status.ts';
import { scratch } from '../support/scratch.ts';
import { databasePath } from '../support/simulated-member.ts';
import { until } from '../support/wait.ts';
import {
  ask,
  etcdctl,
  type EtcdServer,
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
  startCluster,
  type StartOptions,
  succeeded,
  type Target,
  type Version,
  VERSIONS,
} from './etcd.ts';
import { runTool } from './tools.ts';

/** A server's content as clients see it. */
interface Content {
  revision: number;
  compactRevision: number;
  hash: number;
  kvs: KeyValue[];
  leases: string[];
  users: string;
  roles: string;
}

async function contentOf(target: Target, revision?: number): Promise<Content> {
  const { header, kvs } = await getAll(target);
  const { hash, compactRevision } = await hashKv(target, revision ?? header.revision);
  const said = async (...args: string[]): Promise<string> => (await ask(target, args)).stdout;
  const users = await said('user', 'list');
  const rolesOf = await Promise.all(
    users
      .split('\n')
      .filter(Boolean)
      .map((user) => said('user', 'get', user)),
  );
  const roles = await said('role', 'list');
  // Each version prints the root role differently.
  const named = roles.split('\n').filter((role) => role !== '' && role !== 'root');
  const permissions = await Promise.all(named.map((role) => said('role', 'get', role)));
  return {
    revision: revision ?? header.revision,
    compactRevision,
    hash,
    kvs,
    leases: (await said('lease', 'list')).split('\n').sort(),
    users: [users, ...rolesOf].join(),
    roles: [roles, ...permissions].join(),
  };
}

interface SourceCluster {
  snapshot: string;
  content: Content;
}

// The backups are shared. The first test that needs one creates it.
const cleanups: (() => void)[] = [];
const sourceDir = scratch({ after: (run) => cleanups.push(run) });
after(() => cleanups.forEach((run) => run()));
const sources = new Map<Version, Promise<SourceCluster>>();

function sourceOf(version: Version): Promise<SourceCluster> {
  const known = sources.get(version) ?? makeSource(version);
  sources.set(version, known);
  return known;
}

async function makeSource(version: Version): Promise<SourceCluster> {
  const server = await startAlone(version, { dataDir: join(sourceDir, version) });
  await runLoad(server, { kind: 'mixed', operations: 300, seed: 11 });
  const content = await contentOf(server);
  const snapshot = join(sourceDir, `${version}.db`);
  await snapshotSave(server, snapshot);
  await server.stop();
  return { snapshot, content };
}

async function started(t: TestContext, version: Version, options: StartOptions): Promise<EtcdServer> {
  const server = await startAlone(version, options);
  t.after(() => server.kill());
  return server;
}

interface Restored {
  report: RestoreResult;
  start: StartOptions & { name: string; ports: Ports };
}

/** Restores one member with its own ports. */
async function restoreOne(
  dir: string,
  snapshot: string,
  over: Partial<RestoreRequest> = {},
  walDir?: string,
): Promise<Restored> {
  const ports = await freeMemberPorts();
  const dataDir = join(dir, 'restored');
  const peerUrls = peerUrlOf(ports);
  const target = { name: 'm1', dataDir, peerUrls, walDir };
  const report = await restoreSnapshot(
    snapshot,
    { target, initialCluster: `m1=${peerUrls}`, bump: 0, ...over },
    plainContext(),
  );
  return { report, start: { name: 'm1', ports, dataDir, ...(walDir === undefined ? {} : { walDir }) } };
}

function skipUnless(...versions: Version[]): string | false {
  return versions.map((version) => skipReason(version)).find((reason) => reason !== false) ?? false;
}

for (const from of VERSIONS) {
  describe(`a backup of ${from}`, { concurrency: 2 }, () => {
    for (const to of VERSIONS) {
      test(`starts under ${to} with all its data`, { skip: skipUnless(from, to) }, async (t) => {
        const { snapshot, content } = await sourceOf(from);
        const { start } = await restoreOne(scratch(t), snapshot, { targetVersion: to });
        const server = await started(t, to, start);
        assert.deepEqual(await contentOf(server, content.revision), content);
        await ask(server, ['put', 'after', 'restore']);
        await server.stop();

        const again = await started(t, to, start);
        const { kvs, header } = await getAll(again);
        assert.equal(header.revision, content.revision + 1);
        assert.equal(kvs.length, content.kvs.length + 1);
        assert.equal((await hashKv(again, content.revision)).hash, content.hash);
      });
    }
  });
}

test(
  'a backup that etcdctl 3.4 has restored is GOOD, and starts where verify says',
  { skip: skipUnless('3.4', '3.5') },
  async (t) => {
    const [{ snapshot, content }, dataDir, ports] = [
      await sourceOf('3.5'),
      join(scratch(t), 'data'),
      await freeMemberPorts(),
    ];
    const flags = [
      '--name=m1',
      `--initial-cluster=m1=${peerUrlOf(ports)}`,
      `--initial-advertise-peer-urls=${peerUrlOf(ports)}`,
    ];
    await succeeded(
      runTool('3.4', 'etcdctl', ['snapshot', 'restore', snapshot, '--data-dir', dataDir, ...flags]),
    );
    const { verdict, starts, next } = await verify(dataDir);
    assert.deepEqual([verdict, next.step?.kind], ['GOOD with notes', 'restore-again']);
    assert.deepEqual(
      starts.flatMap(({ version, obstacle }) => (obstacle ? [] : version)),
      ['3.4', '3.5'],
    );
    const server = await started(t, '3.5', { name: 'm1', dataDir, ports });
    assert.deepEqual((await getAll(server)).kvs, content.kvs);
    await ask(server, ['put', 'after', 'restore']);
    await server.stop();
    assert.match((await verify(dataDir)).verdict, /^GOOD/);
  },
);

test(
  'recover does not apply a WAL to a restored database that has its writes',
  { skip: skipUnless('3.6') },
  async (t) => {
    const [dataDir, backup, elsewhere] = ['data', 'b.db', 'elsewhere'].map((name) =>
      join(scratch(t), name),
    ) as [string, string, string];
    const server = await started(t, '3.6', { dataDir });
    for (const key of ['a', 'b', 'c']) await ask(server, ['put', key, 'v']);
    await snapshotSave(server, backup);
    await ask(server, ['put', 'later', 'v']);
    await server.stop();
    await succeeded(runTool('3.6', 'etcdutl', ['snapshot', 'restore', backup, '--data-dir', elsewhere]));
    copyFileSync(databasePath(elsewhere), databasePath(dataDir));
    const { verdict, revision, warnings } = await recover([dataDir], {}, plainContext());
    assert.deepEqual([verdict, revision], ['CONSISTENT', 5]);
    assert.match(warnings.join('\n'), /comes from a restore/);
  },
);

describe('a cluster restored in one run', { concurrency: 2 }, () => {
  for (const [i, to] of VERSIONS.entries()) {
    const from = VERSIONS[(i + 1) % VERSIONS.length]!;
    test(`from ${from} to ${to}: the members agree`, { skip: skipUnless(from, to) }, async (t) => {
      const { snapshot, content } = await sourceOf(from);
      const { servers } = await restoreThree(t, { snapshot, to });
      for (const server of servers) assert.deepEqual(await contentOf(server, content.revision), content);
      await ask(servers[0]!, ['put', 'after', 'restore']);
      // A member hashes only applied entries. After it serves a read, it has applied all of them.
      await Promise.all(servers.map((server) => ask(server, ['get', 'after'])));
      const hashes = await Promise.all(servers.map((server) => hashKv(server, content.revision + 1)));
      assert.equal(new Set(hashes.map(({ hash }) => hash)).size, 1);
    });

    test(`to ${to} with a learner, which can be promoted`, { skip: skipUnless(from, to) }, async (t) => {
      const { snapshot, content } = await sourceOf(from);
      const { servers, report } = await restoreThree(t, { snapshot, to, learners: ['c'] });
      const listed = (await ask(servers[0]!, ['member', 'list'])).stdout.split('\n');
      const learner = report.members.find((member) => member.learner)!.id;
      assert.match(
        listed.find((line) => line.startsWith(learner))!,
        /, true$/,
      );
      // The leader must first see that the learner has caught up, and the learner must learn of its promotion.
      await untilTaken(to, servers[0]!, ['member', 'promote', learner]);
      await untilTaken(to, servers[2]!, ['put', 'after', 'promotion']);
      const hashes = await Promise.all(servers.map((server) => hashKv(server, content.revision)));
      assert.deepEqual(
        hashes.map(({ hash }) => hash),
        Array(3).fill(content.hash),
      );
    });
  }
});

/** Retries until the command succeeds. */
async function untilTaken(
  version: Version,
  { endpoint }: EtcdServer,
  args: readonly string[],
): Promise<void> {
  await until(async () => (await etcdctl(version, args, { endpoint })).code === 0, 200);
}

interface Three {
  snapshot: string;
  to: Version;
  learners?: string[];
}

async function restoreThree(
  t: TestContext,
  { snapshot, to, learners = [] }: Three,
): Promise<{ servers: EtcdServer[]; report: RestoreResult }> {
  const dir = scratch(t);
  const names = ['a', 'b', 'c'];
  const ports = await Promise.all(names.map(() => freeMemberPorts()));
  const initialCluster = names.map((name, i) => `${name}=${peerUrlOf(ports[i]!)}`).join(',');
  const options = {
    target: { allMembers: join(dir, 'out') },
    initialCluster,
    targetVersion: to,
    learner: learners,
  };
  const report = await restoreSnapshot(snapshot, { ...options, bump: 0 }, plainContext());
  const servers = await startCluster(
    to,
    names.map((name, i) => ({ name, dataDir: join(dir, 'out', `${name}.etcd`), ports: ports[i]! })),
  );
  t.after(() => Promise.all(servers.map((server) => server.kill())));
  return { servers, report };
}

describe('a bumped revision', { concurrency: 2 }, () => {
  for (const version of VERSIONS) {
    test(`${version}: clients never see a revision reused`, { skip: skipReason(version) }, async (t) => {
      const { snapshot, content } = await sourceOf(version);
      const { start } = await restoreOne(scratch(t), snapshot, { bump: 1000 });
      const server = await started(t, version, start);
      const { header, kvs } = await getAll(server);
      assert.equal(header.revision, content.revision + 1000);
      assert.deepEqual(kvs, content.kvs);
      const old = await etcdctl(version, ['get', 'x', `--rev=${content.revision}`], {
        endpoint: server.endpoint,
      });
      assert.match(old.stderr, /required revision has been compacted/);
      await ask(server, ['put', 'after', 'restore']);
      assert.equal((await getAll(server)).header.revision, content.revision + 1001);
    });
  }

  test('is derived from the surviving data of the old cluster', { skip: skipReason('3.6') }, async (t) => {
    const dir = scratch(t);
    const snapshot = join(dir, 'backup.db');
    const oldDataDir = join(dir, 'old');
    const old = await started(t, '3.6', { dataDir: oldDataDir });
    await runLoad(old, { kind: 'mixed', operations: 50 });
    await snapshotSave(old, snapshot);
    await runLoad(old, { kind: 'bench', revisions: 3000, keys: 100 });
    const { header } = await getAll(old);
    await old.kill();

    const { report, start } = await restoreOne(dir, snapshot, { bump: undefined, oldDataDir: [oldDataDir] });
    const { old: bounds, newRevision } = report.bump!;
    // The bound is the stored revision, plus one for each entry.
    assert.ok(bounds[0]!.revision >= header.revision && bounds[0]!.revision < 2 * header.revision + 100);
    assert.equal(newRevision, bounds[0]!.revision + 1e8);
    const server = await started(t, '3.6', start);
    assert.equal((await getAll(server)).header.revision, report.bump!.newRevision);
  });
});

describe('other restore options', { concurrency: 2 }, () => {
  for (const [from, to] of [
    ['3.5', '3.7'],
    ['3.7', '3.5'],
    ['3.6', '3.6'],
    ['3.4', '3.4'],
  ] as const) {
    for (const layout of ['preserved', 'quick'] as const) {
      test(
        `${from} to ${to}, ${layout} layout, into a mount point, with a separate WAL directory`,
        { skip: skipUnless(from, to) },
        async (t) => {
          const { snapshot, content } = await sourceOf(from);
          const dir = scratch(t);
          mkdirSync(join(dir, 'restored/lost+found'), { recursive: true });
          const { start } = await restoreOne(dir, snapshot, { targetVersion: to, layout }, join(dir, 'log'));
          const server = await started(t, to, start);
          assert.deepEqual(await contentOf(server, content.revision), content);
          await server.stop();
          assert.deepEqual(readdirSync(start.dataDir).sort(), ['lost+found', 'member']);
        },
      );
    }
  }

  for (const [from, to] of [
    ['3.5', '3.7'],
    ['3.7', '3.4'],
  ] as const) {
    test(`${from} to ${to} with authentication enabled`, { skip: skipUnless(from, to) }, async (t) => {
      const dir = scratch(t);
      const source = await started(t, from, { dataDir: join(dir, 'source') });
      await runLoad(source, { kind: 'mixed', operations: 80, auth: true });
      const user = 'root:root';
      const content = await contentOf({ ...source, user });
      await snapshotSave({ ...source, user }, join(dir, 'backup.db'));
      await source.stop();
      const { start } = await restoreOne(dir, join(dir, 'backup.db'), { targetVersion: to });
      const server = await started(t, to, start);
      assert.deepEqual(await contentOf({ ...server, user }, content.revision), content);
      assert.notEqual((await etcdctl(to, ['get', 'x'], { endpoint: server.endpoint })).code, 0);
    });
  }

  for (const [from, to] of [
    ['3.5', '3.6'],
    ['3.7', '3.6'],
    ['3.6', '3.7'],
  ] as const) {
    test(
      `${from} to ${to}: the storage version monitor changes nothing`,
      { skip: skipUnless(from, to) },
      async (t) => {
        const { snapshot } = await sourceOf(from);
        const dir = scratch(t);
        const { start } = await restoreOne(dir, snapshot, { targetVersion: to });
        const server = await started(t, to, start);
        // The monitor runs every four seconds, and logs nothing if it changes nothing.
        await delay(4500);
        await succeeded(
          etcdctl(to, ['snapshot', 'save', join(dir, 'later.db')], { endpoint: server.endpoint }),
        );
        assert.equal((await snapshotStatus(join(dir, 'later.db'), plainContext())).version, `${to}.0`);
        assert.doesNotMatch(server.log(), /updated storage version/);
      },
    );
  }
});
