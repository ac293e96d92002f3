// v2 API data in a 3.5 member. `check v2store` must match etcdutl 3.5. Both `migrate` and real 3.6 must refuse the
// member, and 3.6 must start once the data is dropped on request. Also covers stale members in the database.
// @needs etcd
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { realDisk } from '../../src/base/fs/disk.ts';
import { editBolt } from '../../src/format/bolt/tx.ts';
import { plainContext } from '../../src/context.ts';
import { migrate, type MigrateOptions, type MigrateResult } from '../../src/commands/migrate/migrate.ts';
import { checkV2store, type CheckV2storeResult } from '../../src/commands/check-v2store/check-v2store.ts';
import {
  ask,
  etcdutl,
  freeMemberPorts,
  hashKv,
  OracleError,
  type Ports,
  runLoad,
  skipReason,
  startEtcd,
  succeeded,
} from './etcd.ts';

const skip = skipReason('3.5') || skipReason('3.6') || skipReason('3.7');
const BLOCKED = { code: 'migrate.blocked' };

function scratch(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'etcdkit-v2store-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

function run(dataDir: string, to: string, over: Partial<MigrateOptions> = {}): Promise<MigrateResult> {
  return migrate(dataDir, { targetVersion: to, ...over, timeout: over.timeout ?? 1000 }, plainContext());
}

/** Returns the last sentence that both programs print. */
function sentenceOf({ storePaths, requestCount }: CheckV2storeResult): string {
  if (storePaths.length > 0 && requestCount > 0)
    return 'detected custom v2 content in both v2store and WAL records';
  if (storePaths.length > 0) return 'detected custom content in v2store';
  return requestCount > 0
    ? 'detected custom v2 content in WAL records'
    : 'No custom content found in both v2store and WAL records.';
}

async function assertSameVerdict(dataDir: string, expected: string): Promise<void> {
  const { stdout, stderr } = await etcdutl('3.5', ['check', 'v2store', `--data-dir=${dataDir}`]);
  assert.ok(`${stdout}${stderr}`.includes(expected), `${stdout}${stderr}`);
  assert.equal(sentenceOf(await checkV2store(dataDir, {}, plainContext())), expected);
}

/** Creates a stopped 3.5 member. `puts` specifies whether each v2 key is written before or after the last .snap. */
async function makeMember(
  dataDir: string,
  ports: Ports,
  puts: readonly ('early' | 'late')[],
): Promise<number> {
  const server = await startEtcd('3.5', { dataDir, ports, snapshotCount: 60, args: ['--enable-v2'] });
  const put = async (name: string): Promise<void> => {
    const answer = await fetch(`${server.endpoint}/v2/keys/${name}`, {
      method: 'PUT',
      body: new URLSearchParams({ value: 'x' }),
    });
    assert.equal(answer.status, 201);
  };
  if (puts.includes('early')) await put('early');
  await runLoad(server, { kind: 'mixed', operations: 100, seed: 3 });
  if (puts.includes('late')) await put('late');
  const { hash } = await hashKv(server);
  await server.stop();
  return hash;
}

async function assertDies(dataDir: string, version: '3.6' | '3.7', ports: Ports): Promise<void> {
  await assert.rejects(async () => {
    const server = await startEtcd(version, { dataDir, ports, timeoutMs: 15_000 });
    await server.kill();
  }, OracleError);
}

async function assertBoots(
  t: TestContext,
  dataDir: string,
  version: '3.6' | '3.7',
  ports: Ports,
  hash: number,
): Promise<void> {
  const server = await startEtcd(version, { dataDir, ports });
  t.after(() => server.kill());
  assert.equal((await hashKv(server)).hash, hash);
  assert.equal((await ask(server, ['member', 'list'])).stdout.trim().split('\n').length, 1);
  await ask(server, ['put', 'after', 'x']);
  await server.stop();
}

const VERDICTS = [
  { puts: [], verdict: 'No custom content found in both v2store and WAL records.' },
  { puts: ['early'], verdict: 'detected custom content in v2store' },
  { puts: ['late'], verdict: 'detected custom v2 content in WAL records' },
  { puts: ['early', 'late'], verdict: 'detected custom v2 content in both v2store and WAL records' },
] as const;

for (const { puts, verdict } of VERDICTS) {
  test(`v2 keys written ${puts.join(' and ') || 'never'}: ${verdict}`, { skip }, async (t) => {
    const dataDir = join(scratch(t), 'data');
    const ports = await freeMemberPorts();
    const hash = await makeMember(dataDir, ports, puts);
    await assertSameVerdict(dataDir, verdict);
    if (puts.length === 0) await run(dataDir, '3.6');
    else {
      await assert.rejects(run(dataDir, '3.6'), BLOCKED);
      await assert.rejects(run(dataDir, '3.6', { fixClusterVersion: true }), BLOCKED);
      const plain = `${dataDir}-plain`;
      cpSync(dataDir, plain, { recursive: true });
      await succeeded(etcdutl('3.6', ['migrate', `--data-dir=${plain}`, '--target-version=3.6']));
      await assertDies(plain, '3.6', ports);
      await run(dataDir, '3.6', { fixClusterVersion: true, force: true });
    }
    await assertBoots(t, dataDir, '3.6', ports, hash);
  });
}

test('a member that is in the database but not in the cluster', { skip }, async (t) => {
  const dataDir = join(scratch(t), 'data');
  const ports = await freeMemberPorts();
  const hash = await makeMember(dataDir, ports, []);
  await editBolt(realDisk(), join(dataDir, 'member', 'snap', 'db'), (tx) => {
    tx.ensureBucket(Buffer.from('members')).put(
      Buffer.from('ff'),
      Buffer.from('{"id":255,"peerURLs":["http://127.0.0.1:9"]}'),
    );
  });
  await assert.rejects(run(dataDir, '3.7'), BLOCKED);
  const plain = `${dataDir}-plain`;
  cpSync(dataDir, plain, { recursive: true });
  await succeeded(etcdutl('3.7', ['migrate', `--data-dir=${plain}`, '--target-version=3.7']));
  await assertDies(plain, '3.7', ports);
  await run(dataDir, '3.7', { fixClusterVersion: true });
  await assertBoots(t, dataDir, '3.7', ports, hash);
});
