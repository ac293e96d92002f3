/** Verifies and drills the layout of each distribution with real etcd, in a directory and in a bucket of rclone. */
// @needs etcd
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Client } from '../../src/client/client.ts';
import { plainContext } from '../../src/context.ts';
import { UPLOAD_PART_SIZE } from '../../src/input/s3/write.ts';
import { backup } from '../../src/commands/backup/backup.ts';
import { drill } from '../../src/commands/drill/drill.ts';
import { hashServedKeys, type KeyHash } from '../../src/commands/drill/key-hash.ts';
import { IDENTITY, LAYOUTS, RECIPIENT, verifyAll, writeFiles } from '../support/layouts.ts';
import { s3Variables, SECRET_KEY, setVariables } from '../support/s3-stub.ts';
import { scratch } from '../support/scratch.ts';
import { SEED } from '../support/tier.ts';
import { until } from '../support/wait.ts';
import { cacheFolder, program } from './cache.ts';
import {
  type EtcdServer,
  runLoad,
  skipReason,
  snapshotSave,
  startAlone,
  type Version,
  VERSIONS,
} from './etcd.ts';
import { freePorts } from './server.ts';

const RCLONE_PREFIX = join(cacheFolder(), 'rclone');
const RCLONE = join(RCLONE_PREFIX, 'bin', 'rclone');
const canInstall = existsSync(RCLONE) || spawnSync('micromamba', ['--version']).status === 0;
const context = plainContext({ identities: [IDENTITY] });

/** Serves `s3://bucket` from the returned directory, with authentication. Debian 12's rclone is too old for that. */
async function startRclone(t: TestContext): Promise<string> {
  if (!existsSync(RCLONE))
    execFileSync('micromamba', ['create', '-y', '-q', '-p', RCLONE_PREFIX, '-c', 'conda-forge', 'rclone']);
  const root = scratch(t);
  mkdirSync(join(root, 'bucket'));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [`--addr=${address}`, `--auth-key=key,${SECRET_KEY}`, '--config=', '--dir-cache-time=20ms'];
  const server = spawn(RCLONE, ['serve', 's3', root, ...flags], { stdio: 'ignore' });
  t.after(() => void server.kill('SIGKILL'));
  await until(() => fetch(`http://${address}`).then(Boolean, () => false));
  setVariables(t, s3Variables(`http://${address}`));
  return join(root, 'bucket');
}

async function startMember(t: TestContext, version: Version): Promise<{ etcd: EtcdServer; client: Client }> {
  const etcd = await startAlone(version, { dataDir: join(scratch(t), 'data') });
  const client = new Client({ endpoints: [etcd.endpoint] });
  t.after(() => Promise.all([client.close(), etcd.kill()]));
  return { etcd, client };
}

/** Returns the path of a program that is etcd. The built versions are one program for all tools. */
function etcdProgram(t: TestContext, version: Version): string {
  const { file, args } = program(version, 'etcd');
  const path = join(scratch(t), 'etcd');
  writeFileSync(path, `#!/bin/sh\nexec '${file}' ${args.join(' ')} "$@"\n`, { mode: 0o755 });
  return path;
}

async function revisionOf(client: Client): Promise<number> {
  return (await client.call('Range', { key: Uint8Array.of(0) })).header!.revision;
}

const keysAt = (client: Client, revision: number): Promise<KeyHash> =>
  hashServedKeys(client, { revision, keyCount: 0, hash: '', bounds: [] }, context);

async function backupOf(t: TestContext, etcd: EtcdServer): Promise<Buffer> {
  const path = join(scratch(t), 'backup.db');
  await snapshotSave(etcd, path);
  return readFileSync(path);
}

/** Writes updates, transactions, deletions and leases, and returns the last revision. */
async function write(client: Client, round: number): Promise<number> {
  const { id: lease } = await client.call('LeaseGrant', { id: 2n ** 62n + BigInt(round), ttl: 9000n });
  for (let i = 0; i < 12; i++)
    await client.call('Put', {
      key: Buffer.from(`k${(i * round) % 17}`),
      value: Buffer.alloc(i * 50, round),
      lease: i % 3 ? 0n : lease,
    });
  await client.call('DeleteRange', { key: Buffer.from('k1'), rangeEnd: Buffer.from('k14') });
  if (round % 2 === 0) await client.call('LeaseRevoke', { id: lease });
  return await revisionOf(client);
}

for (const version of VERSIONS) {
  const skip = skipReason(version) || (!canInstall && 'needs micromamba');

  test(`etcd ${version} comes up from each layout`, { skip }, async (t) => {
    const bucket = await startRclone(t);
    const { etcd, client } = await startMember(t, version);
    await runLoad(etcd, { kind: 'mixed', seed: SEED, operations: 200 });
    const older = await backupOf(t, etcd);
    const { hash } = await keysAt(client, await write(client, 1));
    const newer = await backupOf(t, etcd);
    const damaged = Buffer.from(older).fill(0xff, 8192, 8200);

    for (const [writer, filesOf] of Object.entries(LAYOUTS)) {
      const folder = join(bucket, writer);
      const writeOlder = async (bytes: Buffer): Promise<string> => {
        const files = await filesOf(bytes, 1);
        const [name] = Object.keys(files) as [string];
        utimesSync(join(writeFiles(folder, files), name), 1e9, 1e9);
        return name;
      };
      writeFiles(folder, await filesOf(newer, 2));
      for (const operand of [folder, `s3://bucket/${writer}`]) {
        await writeOlder(older);
        assert.equal((await verifyAll([operand])).outcome, 'good', operand);
        const report = await drill(operand, { etcd: etcdProgram(t, version) }, context);
        assert.equal(report.keysSha256, hash, operand);
        const name = await writeOlder(damaged);
        const { outcome, backups } = await verifyAll([operand]);
        assert.deepEqual([outcome, backups[0]!.path], ['damage', `${operand}/${name}`]);
      }
    }
  });

  test(`etcd ${version} comes up from its encrypted backup in a bucket`, { skip }, async (t) => {
    await startRclone(t);
    const { etcd, client } = await startMember(t, version);
    const destination = 's3://bucket/etcd/';
    const options = { endpoints: [etcd.endpoint], keep: 1, encryptTo: [RECIPIENT] };
    const first = await backup(destination, options, context);
    for (let i = 0; i < 18; i++) {
      const value = createHash('shake128', { outputLength: 1 << 20 })
        .update(String(i))
        .digest();
      await client.call('Put', { key: Buffer.from(`k${i}`), value });
    }
    const { prunedPaths, sizeBytes, revision } = await backup(destination, options, context);
    assert.deepEqual([prunedPaths, sizeBytes > UPLOAD_PART_SIZE], [[first.output], true]);
    const { keysSha256: hash } = await drill(destination, { etcd: etcdProgram(t, version) }, context);
    assert.equal(hash, (await keysAt(client, revision)).hash);
    setVariables(t, { AWS_SECRET_ACCESS_KEY: 'wrong' });
    assert.equal((await verifyAll([destination])).counts.unchecked, 1);
  });
}
