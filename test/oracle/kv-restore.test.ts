// Runs `kv restore` and `snapshot verify --endpoints` against real etcd 3.6.
// @needs etcd
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import { grantLease } from '../../src/client/kv.ts';
import { withClient } from '../../src/client/with-client.ts';
import { plainContext } from '../../src/context.ts';
import { kvRestore } from '../../src/commands/kv-restore/kv-restore.ts';
import type { KvRestoreOptions, KvRestoreResult } from '../../src/commands/kv-restore/types.ts';
import { BIN, runProgram } from '../cli/program.ts';
import { scratch } from '../support/scratch.ts';
import { unchanged } from '../support/unchanged.ts';
import { program } from './cache.ts';
import {
  ask,
  compactPhysically,
  endpointStatus,
  type EtcdServer,
  getAll,
  skipReason,
  snapshotSave,
} from './etcd.ts';
import { startQuick } from './healthy.ts';
import { toolEnvironment } from './tools.ts';

const MANY = Object.fromEntries(
  Array.from({ length: 200 }, (_, i) => [`many/${String(i).padStart(3, '0')}`, `${i} `.padEnd(1000, 'x')]),
);
const FEW = Object.fromEntries(
  ['absent', 'created', 'deleted', 'old', 'updated'].map((name) => [`few/${name}`, 'backup']),
);
const LARGE = { 'large/a': 'a'.repeat(30_000), 'large/b': 'b'.repeat(30_000), 'large/c': 'c'.repeat(90_000) };

function putAll({ endpoint }: EtcdServer, pairs: Record<string, string>, ttlSeconds = 0): Promise<void> {
  return withClient({ endpoint }, undefined, async (client) => {
    const lease = ttlSeconds && (await grantLease(client, ttlSeconds));
    for (const [key, value] of Object.entries(pairs)) {
      const requestPut = { key: Buffer.from(key), value: Buffer.from(value), lease: BigInt(lease) };
      await client.call('Txn', { success: [{ requestPut }] });
    }
  });
}

async function pairsOf(server: EtcdServer): Promise<Record<string, string>> {
  const { kvs } = await getAll(server);
  return Object.fromEntries(kvs.map(({ key, value }) => [key.toString(), value.toString()]));
}

/** Runs etcdctl synchronously, so that it can act between the preview and the first write. */
function askNow({ endpoint }: EtcdServer, ...words: string[]): void {
  const { file, args } = program('3.6', 'etcdctl');
  execFileSync(file, [...args, `--endpoints=${endpoint}`, '--command-timeout=60s', ...words], {
    env: toolEnvironment(),
  });
}

/** Runs the program through a proxy, and kills it once it has sent 100 kB. The proxy drops the last request. */
async function runUntilKilled(server: EtcdServer, args: readonly string[]): Promise<void> {
  const proxy = createServer().listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const endpoint = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const child = spawn(process.execPath, [BIN, ...args, '--endpoints', endpoint], { stdio: 'ignore' });
  let sentBytes = 0;
  proxy.on('connection', (client) => {
    const upstream = connect(Number(new URL(server.endpoint).port), '127.0.0.1');
    upstream.on('error', () => {}).pipe(client);
    client.on('error', () => {}).on('close', () => upstream.destroy());
    client.on('data', (chunk: Buffer) => {
      sentBytes += chunk.length;
      if (sentBytes > 100_000) child.kill('SIGKILL');
      else upstream.write(chunk);
    });
  });
  const ending = await once(child, 'exit');
  proxy.close();
  assert.deepEqual(ending, [null, 'SIGKILL']);
}

describe('a running etcd 3.6', { skip: skipReason('3.6') }, () => {
  let folder: string;
  let backup: string;
  /** The server that the backup is from. */
  let source: EtcdServer;
  /** The server that receives the keys. */
  let server: EtcdServer;

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'etcdkit-test-'));
    backup = join(folder, 'backup.db');
    [source, server] = await Promise.all([
      startQuick('3.6', { dataDir: join(folder, 'source') }),
      startQuick('3.6', { dataDir: join(folder, 'target') }),
    ]);
    await putAll(source, { ...MANY, ...FEW, ...LARGE, 'leased/none': '0' });
    await putAll(source, { 'leased/a1': '1', 'leased/a2': '2' }, 3000);
    await putAll(source, { 'leased/b': '3' }, 5000);
    await snapshotSave(source, backup);
  });

  after(async () => {
    await Promise.all([source.kill(), server.kill()]);
    rmSync(folder, { recursive: true, force: true });
  });

  /** Deletes all keys of the receiving server, and returns a path for the record. */
  async function reset(t: TestContext): Promise<string> {
    await ask(server, ['del', '', '--prefix']);
    return join(scratch(t), 'record.jsonl');
  }

  function restore(
    prefix: string,
    record: string,
    over: Partial<KvRestoreOptions> = {},
  ): Promise<KvRestoreResult> {
    const options = { prefix: true, endpoints: [server.endpoint], record };
    return unchanged(backup, () => kvRestore(backup, prefix, { ...options, ...over }, plainContext()));
  }

  const manyArguments = (record: string): string[] => [
    'kv',
    'restore',
    backup,
    'many/',
    '--prefix',
    '--record',
    record,
  ];

  /** Returns the guard of a preview that is reviewed now. */
  async function reviewed(): Promise<{ if: 'unchanged'; previewRev: number }> {
    return { if: 'unchanged', previewRev: (await getAll(server)).header.revision };
  }

  const flagsOf = ({ previewRev }: { previewRev: number }): string[] => [
    '--if=unchanged',
    `--preview-rev=${previewRev}`,
  ];

  test('ends with exactly the wanted keys after a kill and a resume', async (t) => {
    const record = await reset(t);
    await unchanged(backup, async () => {
      await runUntilKilled(server, manyArguments(record));
      const count = Object.keys(await pairsOf(server)).length;
      assert.ok(count > 0 && count < 200, `${count} keys`);
      // A kill can also come between a transaction and the end of its lines in the record.
      truncateSync(record, statSync(record).size - 200);
      const resumed = runProgram(manyArguments(record), {
        ETCDCTL_ENDPOINTS: `127.0.0.1:0,${server.endpoint},localhost:0`,
      });
      assert.equal(resumed.exitCode, 0, resumed.stderr);
      assert.match(resumed.stdout, new RegExp(`equal in the cluster\nwrote ${200 - count} keys`));
    });
    assert.deepEqual(await pairsOf(server), MANY);
    const { kvs } = await getAll(server);
    assert.ok(kvs.every(({ version }) => version === 1));
    const lines = readFileSync(record, 'utf8').trimEnd().split('\n');
    const { key, modRevision: revision } = kvs.at(-1)!;
    assert.deepEqual(
      lines.slice(-2).map((line) => JSON.parse(line) as unknown),
      [{ key: key.toString(), keyBase64: key.toString('base64'), revision }, { finished: true }],
    );
  });

  test('keeps the changes that were made between a kill and a resume', async (t) => {
    const record = await reset(t);
    await putAll(server, { 'many/197': 'live', 'many/198': 'live', 'many/199': 'live' });
    const guard = await reviewed();
    await runUntilKilled(server, [...manyArguments(record), ...flagsOf(guard)]);
    await putAll(server, { 'many/000': 'writer', 'many/198': 'writer' });
    await ask(server, ['del', 'many/199']);
    assert.equal((await restore('many/', record, guard)).missedKeys.length, 3);
    const { 'many/199': _, ...rest } = MANY;
    assert.deepEqual(await pairsOf(server), { ...rest, 'many/000': 'writer', 'many/198': 'writer' });
  });

  test('refuses to resume --if unchanged after a compaction of the first preview', async (t) => {
    const record = await reset(t);
    const guard = await reviewed();
    await runUntilKilled(server, [...manyArguments(record), ...flagsOf(guard)]);
    await compactPhysically(server, (await getAll(server)).header.revision);
    await assert.rejects(restore('many/', record, guard), {
      code: 'kv.preview',
      message: /compacted/,
    });
  });

  const RACES = [
    [
      'absent',
      ['few/created'],
      { 'few/absent': 'backup', 'few/created': 'writer', 'few/old': 'live', 'few/updated': 'writer' },
    ],
    [
      'unchanged',
      ['few/created', 'few/deleted', 'few/updated'],
      { 'few/absent': 'backup', 'few/created': 'writer', 'few/old': 'backup', 'few/updated': 'writer' },
    ],
    ['any', [], FEW],
  ] as const;
  for (const [guard, conflicts, expected] of RACES) {
    test(`applies --if ${guard} to a writer that acts after the preview`, async (t) => {
      const record = await reset(t);
      await putAll(server, { 'few/deleted': 'live', 'few/old': 'live', 'few/updated': 'live' });
      const onPreview = (): void => {
        askNow(server, 'put', 'few/created', 'writer');
        askNow(server, 'put', 'few/updated', 'writer');
        askNow(server, 'del', 'few/deleted');
      };
      const report = await restore('few/', record, {
        if: guard,
        onPreview,
        ...(guard === 'unchanged' && (await reviewed())),
      });
      assert.deepEqual(await pairsOf(server), expected);
      assert.deepEqual(
        report.missedKeys.map(({ key }) => key),
        conflicts,
      );
    });
  }

  test('restores the keys again after a finished restore with the same record', async (t) => {
    const record = await reset(t);
    await restore('few/', record);
    await ask(server, ['del', 'few/old']);
    assert.equal((await restore('few/', record)).writtenCount, 1);
    assert.deepEqual(await pairsOf(server), FEW);
  });

  test('writes nothing in a dry run, or without a choice for the leases', async (t) => {
    const record = await reset(t);
    assert.equal((await restore('leased/', record, { dryRun: true })).leasedCount, 3);
    await assert.rejects(restore('leased/', record), /3 keys had a lease/);
    assert.deepEqual(await pairsOf(server), {});
    assert.ok(!existsSync(record));
  });

  test('drops leases', async (t) => {
    await restore('leased/', await reset(t), { leases: 'drop' });
    assert.deepEqual(
      (await getAll(server)).kvs.map(({ lease }) => lease),
      [0n, 0n, 0n, 0n],
    );
  });

  test('recreates each lease once with its TTL, and again if it is gone at a resume', async (t) => {
    const record = await reset(t);
    const check = async (): Promise<bigint[]> => {
      const leases = (await getAll(server)).kvs.map(({ lease }) => lease);
      const [a, , b] = leases as [bigint, bigint, bigint];
      assert.deepEqual(leases, [a, a, b, 0n]);
      assert.match((await ask(server, ['lease', 'timetolive', a.toString(16)])).stdout, /TTL\(3000s\)/);
      assert.match((await ask(server, ['lease', 'timetolive', b.toString(16)])).stdout, /TTL\(5000s\)/);
      return [a, b];
    };
    await restore('leased/', record, { leases: 'recreate' });
    const [a, b] = await check();
    // This leaves the state of a run that was killed after the grants.
    truncateSync(record, readFileSync(record).indexOf('{"key"'));
    await ask(server, ['del', '', '--prefix']);
    await ask(server, ['lease', 'revoke', a!.toString(16)]);
    await restore('leased/', record, { leases: 'recreate' });
    assert.equal((await check())[1], b);
  });

  test('stays within small limits of the server, and names a value that cannot fit', async (t) => {
    const here = scratch(t);
    const args = ['--max-txn-ops=1', '--max-request-bytes=50000'];
    const small = await startQuick('3.6', { dataDir: join(here, 'data'), args });
    t.after(() => small.kill());
    const over = { endpoints: [small.endpoint] };
    await restore('few/', join(here, 'record'), over);
    await restore('many/', join(here, 'record'), over);
    const { missedKeys } = await restore('large/', join(here, 'record'), over);
    assert.deepEqual(missedKeys, [{ key: 'large/c', keyBase64: btoa('large/c'), reason: 'too-large' }]);
    const { 'large/c': _, ...fitting } = LARGE;
    assert.deepEqual(await pairsOf(small), { ...FEW, ...MANY, ...fitting });
    const { stdout } = runProgram(['snapshot', 'verify', backup, '--endpoints', small.endpoint]);
    assert.match(stdout, /NOT of the cluster/);
  });

  test('snapshot verify reports the revisions that a backup is behind its cluster', async () => {
    const verify = (): string => {
      const { stdout, exitCode } = runProgram(['snapshot', 'verify', backup, '--endpoints', source.endpoint]);
      assert.equal(exitCode, 0, stdout);
      assert.ok(stdout.trimEnd().split('\n').length <= 6, stdout);
      return stdout;
    };
    await putAll(source, { 'few/absent': 'later', later: '1' });
    assert.match(verify(), /same cluster \(2 revisions behind\)/);
    await ask(source, ['del', '', '--prefix']);
    assert.match(verify(), /same cluster \(3 revisions behind\)/);
    await ask(source, ['compaction', String((await endpointStatus(source)).header.revision)]);
    assert.match(verify(), /same member ids \(3 revisions behind\)/);
  });

  test('snapshot verify takes neither one equal key nor other member ids for a proof', async (t) => {
    const here = scratch(t);
    const [one, other] = await Promise.all(
      ['one', 'other'].map((name) => startQuick('3.6', { dataDir: join(here, name) })),
    );
    t.after(() => Promise.all([one!.kill(), other!.kill()]));
    const file = join(here, 'one.db');
    const verify = (): string => runProgram(['verify', file, '--endpoints', other!.endpoint]).stdout;
    for (const key of ['schema', 'setting'])
      for (const each of [one!, other!]) await ask(each, ['put', key, '1']);
    await ask(one!, ['snapshot', 'save', file]);
    assert.match(verify(), /same keys/);
    await ask(other!, ['put', 'setting', '2']);
    await ask(other!, ['compaction', '4']);
    assert.match(verify(), /UNCHECKED[^]*may be of another cluster/);
  });

  test('snapshot verify exits with 1 for another cluster, also if that has the same keys', async (t) => {
    await restore('many/', await reset(t));
    const { stdout, exitCode } = runProgram(['snapshot', 'verify', backup, '--endpoints', server.endpoint]);
    assert.match(stdout, /NOT of the cluster/);
    assert.equal(exitCode, 1);
  });
});
