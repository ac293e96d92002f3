import assert from 'node:assert/strict';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { backup } from '../../../src/commands/backup/backup.ts';
import { backupText } from '../../../src/commands/backup/print.ts';
import { sh } from '../../../src/base/text/shell.ts';
import { plainContext } from '../../../src/context.ts';
import { startBackupSource } from '../../support/backup-source.ts';
import { runCommand } from '../../support/command.ts';
import { NEVER_MS } from '../../support/fake-time.ts';
import { S3Stub, sendError } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';

test('refuses a new REMOTE:PATH, unless it begins with ./', async (t) => {
  const { endpoint } = await startBackupSource(t);
  const directory = scratch(t);
  mkdirSync(join(directory, 'old:backups'));
  const exitCodes = { 'azure:backups': 2, 'nas:a/b': 2, './new:backups': 0, 'a/b:c': 0, 'old:backups': 0 };
  for (const [path, expected] of Object.entries(exitCodes)) {
    const { exitCode } = await runCommand(['backup', path, '--endpoints', endpoint], { directory });
    assert.deepEqual([path, exitCode, existsSync(join(directory, path))], [path, expected, expected === 0]);
  }
});

test('names the gateway for a URL of Azure or Google Cloud', async () => {
  for (const line of [
    'backup az://a --endpoints 127.0.0.1:0',
    'verify gs://a',
    'verify gs://a --recursive',
    'du az://a/b',
  ]) {
    const { exitCode, stderr } = await runCommand(line.split(' '));
    assert.equal(exitCode, 2, line);
    assert.match(stderr, /rclone serve s3/, line);
  }
});

const context = plainContext({ networkTimeoutMs: 0 });
const SSE_HEADER = 'x-amz-server-side-encryption';

test('stores in a bucket that demands server-side encryption', async (t) => {
  const endpoints = [(await startBackupSource(t)).endpoint];
  const stub = await S3Stub.start(t);
  stub.intercept = ({ method, headers }, response) => {
    if (method !== 'PUT') return false;
    if (!headers[SSE_HEADER]) return sendError(response, 403, 'AccessDenied');
    response.setHeader(SSE_HEADER, headers[SSE_HEADER]);
    return false;
  };
  await assert.rejects(backup('s3://bucket/etcd', { endpoints }, context), {
    code: 'io.permission',
    hint: /--sse/,
  });
  for (const [options, expected] of [
    [{ sse: 'AES256' }, ['AES256', undefined]],
    [{ sseKmsKeyId: 'alias/a' }, ['aws:kms', 'alias/a']],
    [{ sse: 'aws:kms:dsse', sseKmsKeyId: 'b' }, ['aws:kms:dsse', 'b']],
  ] as const) {
    const { warnings } = await backup('s3://bucket/etcd', { endpoints, ...options }, context);
    const { headers } = stub.requests.findLast(({ method }) => method === 'PUT')!;
    assert.deepEqual([headers[SSE_HEADER], headers[`${SSE_HEADER}-aws-kms-key-id`]], expected);
    assert.deepEqual(warnings, []);
  }
});

test('refuses server-side encryption that cannot apply', async (t) => {
  const stub = await S3Stub.start(t);
  const directory = scratch(t);
  for (const [words, message] of [
    [['folder', '--sse', 'AES256'], /needs a destination in S3/],
    [['s3://bucket/a', '--sse', 'AES256', '--sse-kms-key-id', 'k'], /does not work with AES256/],
    [['s3://bucket/a', '--sse-kms-key-id', ''], /--sse-kms-key-id/],
    [['s3://bucket/a', '--sse', ''], /--sse/],
    [['s3://bucket/a', '--sse', 'kms'], /aws:kms/],
  ] as const) {
    const { exitCode, stderr } = await runCommand(['backup', ...words, '--endpoints', '127.0.0.1:0'], {
      directory,
    });
    assert.equal(exitCode, 2, words.join(' '));
    assert.match(stderr, message);
  }
  assert.equal(stub.requests.length, 0);
});

test('says that old versions stay, only if the bucket keeps them', async (t) => {
  const options = { endpoints: [(await startBackupSource(t)).endpoint], keep: 1 };
  const stub = await S3Stub.start(t);
  await backup('s3://bucket/etcd', options, context);
  for (const isVersioned of [false, true]) {
    stub.intercept = ({ method }, response) => {
      if (isVersioned && method === 'DELETE') response.setHeader('x-amz-delete-marker', 'true');
      return false;
    };
    const result = await backup('s3://bucket/etcd', options, context);
    const isPrinted = backupText(result, sh``).includes('old versions stay');
    assert.deepEqual(
      [result.prunedPaths.length, result.hasOldVersions, isPrinted],
      [1, isVersioned, isVersioned],
    );
  }
});

test('asks the next member if the stream of one stalls', async (t) => {
  const { mock } = t.mock.method(globalThis, 'setTimeout');
  const stalled = await startBackupSource(t, {
    beforeSending() {
      const [expire] = mock.calls.findLast((call) => call.arguments[1] === NEVER_MS)!.arguments;
      expire();
      return new Promise(() => {});
    },
  });
  const healthy = await startBackupSource(t, { memberId: 2n });
  stalled.others = [healthy];
  healthy.others = [stalled];
  const endpoints = [stalled.endpoint, healthy.endpoint];
  const result = await backup(scratch(t), { endpoints }, plainContext({ networkTimeoutMs: NEVER_MS }));
  assert.deepEqual([result.endpoint, result.failure], [healthy.endpoint, null]);
  assert.match(result.warnings.join(), /passed over: \S+ has sent nothing for 24h/);
});
