import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { plainContext } from '../../../src/context.ts';
import { listPrefix, readObject, statObject } from '../../../src/input/s3/read.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { verifySnapshot } from '../../../src/check/verify-input.ts';
import { tarOf } from '../../support/archives.ts';
import { memberDir, readFixture } from '../../support/fixtures.ts';
import { verifyAll } from '../../support/layouts.ts';
import { S3Stub, SECRET_KEY, sendError, SESSION_TOKEN } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';

const BACKUP = readFixture('snap/snap-3.6.db');
const URL = 's3://bucket/a b.db';
const context = plainContext({ networkTimeoutMs: 0 });

async function stubWith(t: TestContext, content: Buffer = BACKUP): Promise<S3Stub> {
  const stub = await S3Stub.start(t);
  stub.objects.set('a b.db', content);
  return stub;
}

/** Cuts each body after `size` bytes, and then calls `onCut`. */
function cutBodies(stub: S3Stub, size: number, onCut = (): void => {}): void {
  stub.intercept = (request, response) =>
    request.method === 'GET' &&
    stub.sendObject(request, response, size, () => {
      onCut();
      response.socket?.end();
    });
}

async function assertUnchecked(t: TestContext, code: string, over = {}): Promise<void> {
  const report = await verifySnapshot(URL, {}, { ...context, ...over });
  assert.deepEqual([report.verdict, report.findings[0]?.code], ['UNCHECKED', code]);
  for (const secret of [SECRET_KEY, SESSION_TOKEN]) assert.ok(!JSON.stringify(report).includes(secret));
  const folder = scratch(t);
  await assert.rejects(
    restoreSnapshot(URL, { target: { dataDir: join(folder, 'data') } }, { ...context, ...over }),
  );
  assert.deepEqual(readdirSync(folder), []);
}

test('resumes a body that is cut again and again', async (t) => {
  const stub = await stubWith(t);
  cutBodies(stub, 8000);
  assert.equal((await verifySnapshot(URL, {}, context)).verdict, 'GOOD');
  assert.ok(stub.requests.filter(({ headers }) => headers.range && headers['if-match']).length >= 5);
});

test('resumes after an outage that outlasts the retries of a request', async (t) => {
  const stub = await stubWith(t);
  let refusedCount = 0;
  cutBodies(stub, 8000, () => {
    stub.intercept = (_, response) => ++refusedCount <= 4 && sendError(response, 503, 'SlowDown');
  });
  assert.equal((await verifySnapshot(URL, {}, context)).verdict, 'GOOD');
});

test('does not take the empty answer of a gateway for an empty object', async (t) => {
  const stub = await stubWith(t);
  stub.intercept = (_, response) => Boolean(response.writeHead(200, { 'Content-Length': 0 }).end());
  await assertUnchecked(t, 's3.failed');
});

test('lists a key once, even if the server repeats it', async (t) => {
  const stub = await stubWith(t);
  const item = '<Contents><Key>a</Key><Size>1</Size></Contents>';
  stub.intercept = (_, response) =>
    Boolean(
      response.end(`<ListBucketResult>${item}${item}<IsTruncated>false</IsTruncated></ListBucketResult>`),
    );
  assert.equal((await listPrefix('s3://bucket/', context)).length, 1);
});

test('resumes from a server that ignores ranges', async (t) => {
  const stub = await stubWith(t);
  cutBodies(stub, 8000, () => {
    stub.intercept = (request, response) => stub.sendObject({ ...request, headers: {} }, response);
  });
  assert.equal((await verifySnapshot(URL, {}, context)).verdict, 'GOOD');
});

test('leaves a compressed backup unchecked if its body never arrives in full', async (t) => {
  const stub = await stubWith(t, gzipSync(BACKUP));
  stub.intercept = (request, response) =>
    request.method === 'GET' &&
    stub.sendObject({ ...request, headers: {} }, response, 900, () => response.socket?.end());
  await assertUnchecked(t, 's3.failed');
});

test('gives up on a stalled body', async (t) => {
  const stub = await stubWith(t);
  stub.intercept = (request, response) =>
    request.method === 'GET' && stub.sendObject({ ...request, headers: {} }, response, 900);
  await assertUnchecked(t, 's3.failed', { networkTimeoutMs: 100 });
});

test('rejects an object that changes during the download, even if the server ignores If-Match', async (t) => {
  const stub = await stubWith(t);
  let count = 0;
  cutBodies(stub, 8000, () => stub.objects.set('a b.db', Buffer.from(BACKUP).fill(++count, 9000, 9001)));
  await assertUnchecked(t, 's3.changed');
});

test('retries a 503, and reports one that stays', async (t) => {
  const stub = await stubWith(t);
  stub.intercept = (_, response) => stub.requests.length % 2 === 1 && sendError(response, 503, 'SlowDown');
  assert.equal((await verifySnapshot(URL, {}, context)).verdict, 'GOOD');
  stub.intercept = (_, response) => sendError(response, 503, 'SlowDown');
  await assertUnchecked(t, 's3.failed', { networkTimeoutMs: 100 });
});

test('names expired credentials', async (t) => {
  const stub = await stubWith(t);
  stub.intercept = (_, response) => sendError(response, 400, 'ExpiredToken');
  await assertUnchecked(t, 'io.permission');
  assert.match((await verifySnapshot(URL, {}, context)).findings[0]!.message, /have expired/);
});

test('reports an empty or truncated object as damaged, under its URL', async (t) => {
  const stub = await stubWith(t);
  for (const content of [Buffer.alloc(0), gzipSync(BACKUP).subarray(0, 900)]) {
    stub.objects.set('a b.db', content);
    const { verdict, findings } = await verifySnapshot(URL, {}, context);
    assert.deepEqual([verdict, findings[0]!.where.file], ['DAMAGED', URL]);
  }
});

test('selects a path in an archive', async (t) => {
  await stubWith(t, tarOf({ 'x/one.db': BACKUP, 'x/two.db': BACKUP }));
  assert.match(
    (await verifySnapshot(URL, {}, context)).findings[0]!.hint!,
    /'s3:\/\/bucket\/a b.db\/x\/two.db'/,
  );
  assert.equal((await verifySnapshot(`${URL}/x/two.db`, {}, context)).verdict, 'GOOD');
});

test('reads a data directory, but no key that leads out of it', async (t) => {
  const stub = await S3Stub.start(t);
  const member = memberDir('3.6');
  for (const part of ['snap', 'wal'])
    for (const name of readdirSync(join(member, part)).filter((one) => !one.endsWith('.tmp')))
      stub.objects.set(
        `data/member/${part}/${name}`,
        readFileSync(join(member, part, name)).subarray(0, 1 << 20),
      );
  const { kind, damageCount } = await verifySnapshot('s3://bucket/data/', {}, context);
  assert.deepEqual([kind, damageCount], ['data directory', 0]);
  stub.objects.set('data/../outside', BACKUP);
  assert.match((await verifySnapshot('s3://bucket/data/', {}, context)).findings[0]!.message, /leads out/);
});

test('trusts neither a shorter object than was listed, nor a list without its end', async (t) => {
  const stub = await stubWith(t);
  stub.intercept = ({ method }, response) =>
    method === 'GET' && Boolean(response.setHeader('etag', '"1"').end(BACKUP.subarray(0, 9000)));
  await assertUnchecked(t, 's3.changed');
  stub.intercept = (_, response) => Boolean(response.end('<html>the page of a proxy</html>'));
  await assertUnchecked(t, 's3.failed');
  stub.intercept = (_, response) => Boolean(response.end());
  assert.equal((await verifySnapshot('s3://bucket/', {}, context)).findings[0]!.code, 's3.failed');
});

test('does not resume a download without an ETag', async (t) => {
  const stub = await stubWith(t);
  stub.intercept = ({ method }, response) => {
    if (method !== 'GET') return false;
    response.writeHead(200, { 'content-length': BACKUP.length, 'last-modified': new Date(0).toUTCString() });
    response.write(BACKUP.subarray(0, 9000), () => response.destroy());
    return true;
  };
  await assertUnchecked(t, 's3.failed');
  assert.ok(stub.requests.every(({ headers }) => headers.range === undefined));
});

test('skips a listed object that is not found only if a new listing lacks it', async (t) => {
  const stub = await stubWith(t);
  stub.objects.set('b.db', BACKUP);
  stub.intercept = ({ key }, response) => key === 'b.db' && sendError(response, 404, 'NotFound');
  assert.equal((await verifyAll(['s3://bucket/'])).outcome, 'failed');
  stub.intercept = ({ key }) => key === 'a b.db' && stub.objects.delete('b.db') && false;
  assert.equal((await verifyAll(['s3://bucket/'])).outcome, 'good');
});

/** Answers each listing with the page that `pageAt` returns for the number of the request. */
function sendPages(stub: S3Stub, pageAt: (number: number) => { key?: string; token?: string }): void {
  stub.intercept = (_, response) => {
    const { key, token } = pageAt(stub.requests.length);
    const item = key ? `<Contents><Key>${key}</Key><Size>1</Size></Contents>` : '';
    const next = token ? `<NextContinuationToken>${token}</NextContinuationToken>` : '';
    const content = `${item}${next}<IsTruncated>${Boolean(token)}</IsTruncated>`;
    return Boolean(response.end(`<ListBucketResult>${content}</ListBucketResult>`));
  };
}

test('ends a listing whose tokens go round', async (t) => {
  const stub = await S3Stub.start(t);
  sendPages(stub, (number) => ({ key: `k${number}`, token: `t${number % 2}` }));
  await assert.rejects(listPrefix('s3://bucket/', context), { code: 's3.failed', message: /no progress/ });
  assert.equal(stub.requests.length, 3);
});

test('ends a listing with new tokens but no new key', async (t) => {
  const stub = await S3Stub.start(t);
  sendPages(stub, (number) => ({ key: 'k', token: `t${number}` }));
  await assert.rejects(listPrefix('s3://bucket/', context), { code: 's3.failed', message: /no progress/ });
});

test('lists beyond the empty pages of a bucket with many delete markers', async (t) => {
  const stub = await S3Stub.start(t);
  sendPages(stub, (number) => (number < 20 ? { token: `t${number}` } : { key: 'k' }));
  assert.equal((await listPrefix('s3://bucket/', context)).length, 1);
});

/** Allows only `etcd/*`. As in S3, a missing key is then denied too. */
function allowOnePrefix(stub: S3Stub, deniedKey?: string): void {
  stub.intercept = ({ key, query }, response) => {
    const isListing = query.has('list-type');
    const isInside = (isListing ? query.get('prefix')! : key).startsWith('etcd/');
    const isAllowed = isInside && (isListing || (stub.objects.has(key) && key !== deniedKey));
    return !isAllowed && sendError(response, 403, 'AccessDenied');
  };
}

test('reads a folder without its slash under a policy for one prefix', async (t) => {
  const stub = await S3Stub.start(t);
  stub.objects.set('etcd/a.db', BACKUP).set('etcd/b/x.tar', tarOf({ 'one.db': BACKUP }));
  allowOnePrefix(stub);
  for (const url of ['s3://bucket/etcd', 's3://bucket/etcd/b', 's3://bucket/etcd/b/x.tar/one.db'])
    assert.equal((await verifyAll([url])).outcome, 'good', url);
});

test('tells a missing object from a denied one under a policy for one prefix', async (t) => {
  const stub = await S3Stub.start(t);
  stub.objects.set('etcd/a.db', BACKUP).set('other/a.db', BACKUP);
  allowOnePrefix(stub, 'etcd/a.db');
  assert.equal(await statObject('s3://bucket/etcd/a', context), undefined);
  await assert.rejects(readObject('s3://bucket/etcd/a', context).next(), { code: 'io.not-found' });
  for (const key of ['etcd/a.db', 'other/a.db', 'other'])
    await assert.rejects(statObject(`s3://bucket/${key}`, context), { code: 'io.permission' });
});
