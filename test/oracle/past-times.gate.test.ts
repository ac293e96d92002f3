// Times and deletions between the backups of a real member, before and after etcd purges its first WAL segment.
// @needs etcd
import assert from 'node:assert/strict';
import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from '../../src/client/client.ts';
import { backup } from '../../src/index.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';
import { serveInChild } from '../support/served.ts';
import { until } from '../support/wait.ts';
import { ask, compactPhysically, skipReason, startAlone } from './etcd.ts';
import { endAfter } from './subject.ts';

/** Enough values of 1 MB to fill a WAL segment. */
const FILLER_COUNT = 66;

const timeAt = (minute: number): string => `2026-03-02T09:${String(minute).padStart(2, '0')}:00Z`;
const keyOf = (name: string): Buffer => Buffer.from(`/registry/configmaps/shop/${name}`);

function mapAt(name: string, minute: number): { key: Buffer; value: Buffer } {
  const metadata = { name, namespace: 'shop', creationTimestamp: timeAt(minute) };
  return {
    key: keyOf(name),
    value: Buffer.from(JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata })),
  };
}

test('reads times between backups, and says where the WAL ends', { skip: skipReason('3.6') }, async (t) => {
  const root = scratch(t);
  const [dataDir, folder] = [join(root, 'data'), join(root, 'backups')];
  const options = { dataDir, snapshotCount: 10, unsafeNoFsync: true };
  let server = await startAlone('3.6', options);
  endAfter(t, () => server);
  const client = new Client({ endpoints: [server.endpoint], callTimeoutMs: 60_000 });
  t.after(() => client.close());

  /** Creates and deletes an object, and compacts at the write that follows. Returns the revision of the object. */
  const addRound = async (name: string, minute: number): Promise<number> => {
    const { header } = await client.call('Put', mapAt(name, minute));
    await client.call('DeleteRange', { key: keyOf(name) });
    await client.call('Put', mapAt('clock', minute + 5));
    await compactPhysically(server, header!.revision + 2);
    return header!.revision;
  };
  /** The name gets a time that fits the objects. */
  const addBackup = async (minute: number): Promise<string> => {
    const { output } = await backup(folder, { endpoints: [server.endpoint] });
    const path = output.replace(/\d{8}T\d{6}/, timeAt(minute).replaceAll(/[-:Z]/g, ''));
    renameSync(output, path);
    return path;
  };
  // The backups of a folder need a common record.
  await client.call('Put', { key: Buffer.from('lasting') });
  await addRound('zeroth', 0);
  const oldest = await addBackup(6);
  const firstRevision = await addRound('first', 10);
  const filler = { key: Buffer.from('filler'), value: Buffer.alloc(1 << 20) };
  for (let count = 0; count < FILLER_COUNT; count++) await client.call('Put', filler);
  for (let count = 0; count < 2 * options.snapshotCount; count++)
    await client.call('Put', { key: filler.key });
  await addRound('second', 20);
  const middle = await addBackup(26);
  const thirdRevision = await addRound('third', 30);
  await addBackup(36);
  await addRound('fourth', 40);

  const listDeleted = async (...flags: string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await runCommand(['k8s', 'deleted', folder, dataDir, ...flags]);
    assert.equal(exitCode, 0, stderr);
    return stdout;
  };
  const namesIn = (text: string): string[] =>
    [...text.matchAll(/ConfigMap +(\w+)/g)].map(([, name]) => name!);
  const getAt = (input: string, minute: number, ...flags: string[]) =>
    runCommand(['k8s', 'get', input, 'cm', '-n', 'shop', '--until', timeAt(minute), ...flags]);
  const longAgo = ['--since', '2026-03-01T00:00:00Z'];

  await t.test('lists the deletions since the newest backup, and points to the earlier ones', async () => {
    const text = await listDeleted();
    assert.deepEqual(namesIn(text), ['fourth']);
    assert.match(text, /For deletions before that backup, .* --since/);
  });

  await t.test('lists the whole WAL for a time before all backups', async () => {
    assert.deepEqual(namesIn(await listDeleted(...longAgo)), [
      'zeroth',
      'first',
      'second',
      'third',
      'fourth',
    ]);
  });

  await t.test('fails if the backups do not exist, although the WAL needs none', async () => {
    const { exitCode, stdout, stderr } = await runCommand(['k8s', 'deleted', join(root, 'typo'), dataDir]);
    assert.deepEqual([exitCode, stdout], [1, '']);
    assert.match(stderr, /typo/);
  });

  await t.test('names the backups in the alternative to kv restore', async () => {
    const source = [dataDir, keyOf('first').toString(), `--rev=${firstRevision}`, '--backups', folder];
    const { stdout } = await runCommand([
      'kv',
      'restore',
      ...source,
      '--endpoints',
      server.endpoint,
      '--dry-run',
    ]);
    assert.match(stdout, /etcdkit k8s extract \S+ --backups \S+ KIND/);
  });

  await t.test('serves a compacted revision', async (t) => {
    const point = ['--snapshot', dataDir, `--rev=${thirdRevision}`, '--backups', folder];
    const { endpoint } = await serveInChild(t, [
      ...point,
      '--listen-client-urls=http://127.0.0.1:0',
      '--log-level=info',
    ]);
    const { stdout } = await ask({ ...server, endpoint }, [
      'get',
      keyOf('third').toString(),
      '--print-value-only',
    ]);
    assert.equal(stdout.trim(), mapAt('third', 30).value.toString());
  });

  await t.test('reads a time in a folder only if a backup covers it', async () => {
    await client.call('Put', mapAt('fifth', 50));
    await client.call('Put', mapAt('sixth', 55));
    await addBackup(56);
    assert.match((await getAt(folder, 52)).stdout, /^clock .*\nfifth .*\n$/m);
    for (const [minute, reason] of [
      [32, /no backup in \S+ holds it; the nearest[^]*a member as the input, with --backups/],
      [59, /the backup ends earlier, at revision \d+ \(about 2026-03-02T09:56:00/],
    ] as const) {
      const { exitCode, stdout, stderr } = await getAt(folder, minute);
      assert.deepEqual([exitCode, stdout], [1, '']);
      assert.match(stderr, reason);
    }
  });

  // etcd purges at its start, and then every 30 seconds. So only this start may have the limit.
  await server.stop();
  server = await startAlone('3.6', { ...options, args: ['--max-wals=1'] });
  const walDir = join(dataDir, 'member', 'wal');
  await until(() => !readdirSync(walDir).some((name) => name.startsWith('0000000000000000-')));

  await t.test('names the nearest points if the WAL reaches back to no backup before the point', async () => {
    assert.match((await getAt(dataDir, 32, '--backups', folder)).stdout, /^third /m);
    for (const backups of [folder, oldest]) {
      const { exitCode, stdout, stderr } = await getAt(dataDir, 12, '--backups', backups);
      assert.deepEqual([exitCode, stdout], [1, '']);
      assert.match(
        stderr,
        new RegExp(`reaches back to none .* are revision ${firstRevision - 1} .* and revision \\d+`),
      );
    }
  });

  await t.test(
    'lists the deletions since the oldest backup that the WAL continues, and says so',
    async () => {
      for (const since of [longAgo, ['--since', timeAt(12)]]) {
        const text = await listDeleted(...since);
        assert.deepEqual(namesIn(text), ['third', 'fourth']);
        assert.ok(
          text.startsWith(`${middle}: 2 objects deleted in ${dataDir} since revision ${thirdRevision - 1}`),
          text,
        );
        assert.match(text, /compacted up to revision \d+[^]*\n +etcdkit k8s deleted OLDER-BACKUP /);
      }
    },
  );
});
