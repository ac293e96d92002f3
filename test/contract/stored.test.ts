/** Opens the frozen files of every release, and compares their whole content. No switch rewrites them. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { copyFileSync, cpSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { diagnoseRoot } from '../support/doctor-facts.ts';
import { parseReceipt } from '../../src/commands/member/receipt.ts';
import { readSourceRecord } from '../../src/datadir/source-record.ts';
import type { DockerContainer } from '../../src/host/docker.ts';
import { readStopFiles } from '../../src/host/doctor/gather/stop.ts';
import { containerHostsOf } from '../../src/host/readers/container.ts';
import { findHost } from '../../src/host/find.ts';
import { readReplaced, readRestoreRecord } from '../../src/host/replaced.ts';
import { Root } from '../../src/host/root.ts';
import { startCommands } from '../../src/host/service.ts';
import { parseBackupName } from '../../src/backups/name.ts';
import { decodeManifest, encodeManifest } from '../../src/input/manifest.ts';
import { VERSION } from '../../src/version.ts';
import { untarGz } from '../support/bundles.ts';
import { runCommand } from '../support/command.ts';
import { fixture, unpackInto } from '../support/fixtures.ts';
import { hostTree } from '../support/host-trees.ts';
import { NEEDS_LEVELDB } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { serveAt } from '../support/served.ts';

const IDENTITY = ['--identity', fixture('stored/age-key.txt')];
const RELEASES = readdirSync(fixture('stored')).filter((name) => /^\d+\.\d+\.\d+$/.test(name));

const readLines = (path: string): string[] => readFileSync(path, 'utf8').trimEnd().split('\n');

async function succeed(...words: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runCommand(words);
  assert.equal(exitCode, 0, stdout + stderr);
  return stdout;
}

const runJson = async (...words: string[]) => JSON.parse((await runCommand([...words, '--json'])).stdout);

/** Returns each value that is not an object, with its path. */
function listLeaves(value: unknown, path = ''): string[] {
  if (typeof value !== 'object' || value === null) return [`${path}=${JSON.stringify(value)}`];
  return Object.entries(value).flatMap(([name, field]) => listLeaves(field, `${path}.${name}`));
}

function assertUnchanged(folder: string): void {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name !== 'SHA256SUMS' && statSync(join(folder, name)).isFile())
    .sort();
  const sums = files.map((name) => `${hash('sha256', readFileSync(join(folder, name)))}  ${name}`);
  assert.deepEqual(sums, readLines(join(folder, 'SHA256SUMS')));
}

test('each release has frozen files', () => {
  assert.deepEqual(RELEASES.slice(0, 3), ['0.1.0', '0.2.0', '0.3.0']);
  assert.ok(RELEASES.includes(VERSION));
});

for (const release of RELEASES) {
  const pathOf = (name: string): string => fixture(`stored/${release}/${name}`);
  const names = readdirSync(pathOf(''));
  const backups = readdirSync(pathOf('backups'));
  /** Returns the keys as real etcd has served them. */
  const recordedKeys = (name: string): unknown[] =>
    readLines(pathOf(`${name}.keys`)).map((line) => JSON.parse(line));

  function unpack(t: TestContext, name: string): string {
    const folder = scratch(t);
    unpackInto(`stored/${release}/${name}.tar.gz`, folder);
    return join(folder, name);
  }

  async function assertContent(path: string, keys: string): Promise<void> {
    const { stdout } = await runCommand(['kv', 'get', path, '', '--prefix', '-w', 'json', ...IDENTITY]);
    assert.deepEqual(JSON.parse(stdout).kvs, recordedKeys(keys));
    const { users, roles } = await runJson('auth', 'ls', path, ...IDENTITY);
    assert.deepEqual([users[0].name, users[0].roleNames, roles[0].name], ['ann', ['reader'], 'reader']);
    const leases = await runJson('lease', 'ls', path, ...IDENTITY);
    assert.equal(leases.at(-1).keyCount, 1);
  }

  async function assertGood(path: string, keys: string): Promise<void> {
    await succeed('verify', path, ...IDENTITY);
    await assertContent(path, keys);
  }

  async function serve(t: TestContext, name: string): Promise<AsyncDisposable & { endpoints: string[] }> {
    const { server, endpoint } = await serveAt(unpack(t, name));
    return { endpoints: ['--endpoints', endpoint], [Symbol.asyncDispose]: () => server.stop(0) };
  }

  /** Returns a host with the files of a stop, and with the data of its member. */
  function stoppedHost(t: TestContext, name: string): string {
    const root = hostTree(t, {});
    unpackInto(`stored/${release}/${name}.tar.gz`, root);
    unpackInto(`stored/${release}/bundle-member.tar.gz`, join(root, 'var/lib/etcd'));
    return root;
  }

  void describe(`the files of ${release}`, () => {
    void test('are unchanged', () => assertUnchanged(pathOf('')));

    for (const [name, keys] of Object.entries({ 'bundle-member': 'member', 'bundle-backup': 'source' }))
      void test(`${name} has its keys and every field of its manifest`, async () => {
        await assertGood(pathOf(`${name}.tar.gz`), keys);
        const [manifest] = await untarGz(readFileSync(pathOf(`${name}.tar.gz`)));
        assert.deepEqual(Buffer.from(encodeManifest(decodeManifest(manifest!.bytes))), manifest!.bytes);
      });

    void test('each backup has its keys, and a name that agrees with them', async () => {
      for (const name of backups) {
        await assertGood(pathOf(`backups/${name}`), 'source');
        const { timeMs, clusterId, revision, keyCount } = parseBackupName(name)!;
        assert.deepEqual([clusterId, revision, keyCount], [0x871adb24a2d760efn, 10, 6]);
        assert.ok(name.includes(new Date(timeMs).toISOString().replaceAll(/[-:]/g, '')));
      }
      const summary = await succeed('verify', pathOf('backups'), '--summary', ...IDENTITY);
      assert.match(summary, new RegExp(`^${backups.length} backups`, 'm'));
    });

    for (const name of backups.filter((backup) => backup.endsWith('.tar.gz.age')))
      void test('a restore writes the included files', async (t) => {
        const out = join(scratch(t), 'out');
        await succeed('restore', pathOf(`backups/${name}`), '--all-members', out, ...IDENTITY);
        assert.equal(readFileSync(join(out, 'included-files/host/ca.key'), 'utf8'), 'not a real key\n');
      });

    void test('the origin records keep their changes and their loss', async (t) => {
      const origins = {
        'origin-edit': {
          command: 'edit',
          changes: ['deleted the key "app/k2" at revision 11'],
          lossy: false,
        },
        'origin-partial': {
          command: 'recover',
          changes: ['values may be wrong', 'nothing confirms the state'],
          lossy: true,
        },
      };
      for (const [name, origin] of Object.entries(origins)) {
        await assertContent(pathOf(`${name}.db`), name);
        const flags = ['--all-members', join(scratch(t), 'out'), '--dry-run', '--accept-loss'];
        const result = await runJson('restore', pathOf(`${name}.db`), ...flags);
        assert.deepEqual(result.origin, { ...origin, doubt: null, prefix: null });
      }
    });

    for (const [name, isRescue] of Object.entries({ 'origin-save.db': true, 'origin-until.db': false }))
      if (names.includes(name))
        void test(`${name} shows whether its restore is a rescue`, async (t) => {
          const out = join(scratch(t), 'out');
          await succeed('restore', pathOf(name), '--all-members', out);
          assert.equal(readSourceRecord(join(out, 'a.etcd/member/restore-source.json'))!.isRescue, isRescue);
        });

    if (names.includes('origin-part.db'))
      void test('a part has the keys of its source, and is no whole backup', async (t) => {
        const part = pathOf('origin-part.db');
        const { kvs } = JSON.parse(await succeed('kv', 'get', part, '', '--prefix', '-w', 'json'));
        assert.deepEqual(kvs, recordedKeys('source'));
        const { exitCode, stderr } = await runCommand([
          'restore',
          part,
          '--data-dir',
          join(scratch(t), 'out'),
        ]);
        assert.equal(exitCode, 4);
        assert.match(stderr.replaceAll(/\s+/g, ' '), /has only the keys with the prefix "app\/"/);
      });

    if (names.includes('followed'))
      void test('the pieces lead from the first backup to each recorded state', async (t) => {
        assert.match(
          await succeed('verify', pathOf('followed')),
          /3 pieces, replayed to 1 backup with equal/,
        );
        await succeed('backup', 'ls', pathOf('followed'), '--check');
        const folder = scratch(t);
        const lastBackup = readdirSync(pathOf('followed')).toSorted()[1]!;
        cpSync(pathOf('followed'), folder, { recursive: true, filter: (path) => !path.endsWith(lastBackup) });
        for (const [keys, flags] of Object.entries({ followed: [], 'followed-r4': ['--rev', '4'] })) {
          const { kvs } = JSON.parse(
            await succeed('kv', 'get', folder, '', '--prefix', '-w', 'json', ...flags),
          );
          assert.deepEqual(kvs, recordedKeys(keys));
        }
      });

    void test('a converted LevelDB has its keys', (t) => assertGood(unpack(t, 'converted.level'), 'source'));

    for (const [name, need] of Object.entries({ 'serve-bolt': {}, 'serve-level': NEEDS_LEVELDB })) {
      void test(`${name} has its keys`, (t) => assertGood(unpack(t, name), name));

      void test(`${name} is served, and takes a write`, need, async (t) => {
        await using server = await serve(t, name);
        const { endpoints } = server;
        const served = await succeed('ctl', 'get', '', '--prefix', '-w', 'json', ...endpoints);
        assert.deepEqual(JSON.parse(served).kvs, recordedKeys(name));
        await succeed('ctl', 'put', 'new', '1', ...endpoints);
      });
    }

    void test('the metrics keep their names', async (t) => {
      const listNames = (text: string): string[] => [...new Set(text.match(/^etcdkit_\w+/gm))];
      await using server = await serve(t, 'serve-bolt');
      const commands = {
        verify: ['verify', pathOf('backups'), ...IDENTITY],
        job: ['backup', scratch(t), ...server.endpoints],
      };
      for (const [name, words] of Object.entries(commands)) {
        const current = listNames(await succeed(...words, '-w', 'prometheus'));
        const recorded = listNames(readFileSync(pathOf(`${name}.prom`), 'utf8'));
        assert.deepEqual(
          recorded.filter((metric) => !current.includes(metric)),
          [],
        );
      }
    });

    for (const name of names.filter((file) => file.startsWith('kv-restore')))
      void test(`kv restore appends to ${name}, and keeps every line`, async (t) => {
        const record = join(scratch(t), 'record.jsonl');
        copyFileSync(pathOf(name), record);
        await using server = await serve(t, 'serve-bolt');
        const { endpoints } = server;
        await succeed('ctl', 'del', 'app/k3', ...endpoints);
        const source = pathOf('bundle-backup.tar.gz');
        await succeed('kv', 'restore', source, 'app/k3', '--record', record, ...endpoints);
        const [before, after] = [readLines(pathOf(name)), readLines(record)];
        assert.deepEqual(after.slice(0, before.length), before);
        assert.equal(JSON.parse(after.at(-2)!).key, 'app/k3');
      });

    for (const name of names.filter((file) => file.startsWith('facts-')))
      void test(`${name} gives the same cause and the same commands, from the same facts`, async () => {
        const saved = JSON.parse(readFileSync(pathOf(name), 'utf8'));
        const replayed = await runJson('doctor', '--facts', pathOf(name));
        const summarize = ({ verdict, cause, steps }: typeof saved): unknown[] => [
          verdict.toLowerCase().replace(' ', '-'),
          cause?.id,
          steps.flatMap(({ commands }: { commands: string[] }) => commands),
        ];
        // One command now defragments all members.
        const today = JSON.stringify(saved).replaceAll(
          /--endpoints \S+ --command-timeout 10m defrag/g,
          'defrag --cluster',
        );
        assert.deepEqual(summarize(replayed), summarize(JSON.parse(today)));
        const { host, store } = replayed.facts;
        const sizeOf = (use: string): number =>
          store.usage.rows.find((row: { use: string }) => row.use === use).sizeBytes;
        // The fields that a migration has moved.
        const moved: Record<string, () => unknown> = {
          '.version': () => saved.facts.version,
          '.host.control.heldBy': () => host.stop.path,
          '.host.control.holdPath': () => host.stop.path,
          '.host.control.policy': () => host.stop.policy,
          '.store.usage.liveBytes': () => sizeOf('live'),
          '.store.usage.historyBytes': () => sizeOf('history'),
        };
        const kept = new Set(listLeaves(replayed.facts));
        for (const leaf of listLeaves(saved.facts).filter((text) => !kept.has(text))) {
          const path = leaf.split('=')[0]!;
          assert.equal(`${path}=${JSON.stringify(moved[path]?.())}`, leaf);
        }
      });

    for (const name of ['stop-unit', 'stop-pod'])
      void test(`${name} is a stop by etcdkit`, async (t) => {
        const { cause } = await diagnoseRoot(stoppedHost(t, name));
        assert.equal(cause?.id, 'member-stopped');
      });

    if (names.includes('install-unit.tar.gz'))
      void test('an unfinished install keeps its command', async (t) => {
        const root = hostTree(t, {});
        unpackInto(`stored/${release}/install-unit.tar.gz`, root);
        const { cause, steps } = await diagnoseRoot(root);
        assert.equal(cause?.id, 'restore-unfinished');
        assert.deepEqual(steps[0]!.commands, [`etcdkit member install /srv/out/a.etcd --root ${root}`]);
      });

    if (names.includes('restore-source.json'))
      void test('the records of a restore keep their source and the replaced cluster', (t) => {
        const path = pathOf('restore-source.json');
        assert.deepEqual(readSourceRecord(path), JSON.parse(readFileSync(path, 'utf8')));
        const root = hostTree(t, {});
        unpackInto(`stored/${release}/install-unit.tar.gz`, root);
        const host = findHost({ root });
        assert.deepEqual(readReplaced(host, [readStopFiles(host)!.clusterId]), [
          { clusterId: '871adb24a2d760ef', peerUrls: [] },
        ]);
      });

    if (names.includes('restore-unit.tar.gz'))
      void test('the records of member restore keep its backup and its receipts', (t) => {
        const root = hostTree(t, {});
        unpackInto(`stored/${release}/restore-unit.tar.gz`, root);
        const host = findHost({ root });
        const { clusterId, install } = readStopFiles(host)!;
        const { source, awaited } = readRestoreRecord(host, clusterId)!;
        assert.deepEqual([install!.path, source], ['/srv/three.db', '/srv/three.db']);
        assert.deepEqual(
          install!.receipts,
          awaited!.map(({ receipt }) => receipt),
        );
        const ends = install!
          .receipts!.map(parseReceipt)
          .map(({ name, data, revision, lastWrite, timeMs }) => [
            name,
            data,
            revision,
            lastWrite?.term,
            lastWrite?.index,
            new Date(timeMs).toISOString(),
          ]);
        const end = ['whole', 2, 2, 10, '2027-01-10T01:36:00.000Z'];
        assert.deepEqual(ends, [
          ['b', ...end],
          ['c', ...end],
        ]);
      });

    if (names.includes('stop-docker.tar.gz'))
      void test('a stopped container gets its restart policy back', (t) => {
        const root = new Root(stoppedHost(t, 'stop-docker'));
        const containers = JSON.parse(root.read('/inspect.json')!) as DockerContainer[];
        const state = { containers, running: new Map(), volumes: [], interfaces: [] };
        const [host] = containerHostsOf({ engine: 'docker', ...state }, root);
        assert.ok(host!.isInUse);
        const service = { stop: readStopFiles(host!), inactiveUnits: [] };
        assert.deepEqual(startCommands(host!.service!.control, service), [
          'docker update --restart unless-stopped etcd',
          'docker start etcd',
        ]);
      });
  });
}
