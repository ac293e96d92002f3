/** Tests fetching backups from servers that misbehave. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer as createTlsServer } from 'node:tls';
import { verify } from '../../../src/check/verify.ts';
import { Client } from '../../../src/client/client.ts';
import { plainContext } from '../../../src/context.ts';
import { type FetchOptions, fetchSnapshot } from '../../../src/output/capture/fetch.ts';
import { RpcError, STATUS } from '../../../src/rpc/status.ts';
import type { Stream } from '../../../src/server/transport/handler-types.ts';
import type { RpcServer } from '../../../src/server/transport/rpc-server.ts';
import { selfSigned } from '../../support/authority.ts';
import { NEVER_MS, untilSteady } from '../../support/fake-time.ts';
import { fixture } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';
import { BLOB_SIZE, sendBackup, startSnapshotServer } from '../../support/snapshot-server.ts';

const BACKUP = readFileSync(fixture('snap/snap-3.6.db'));
const DATABASE = BACKUP.subarray(0, -32);
const DIGEST = BACKUP.subarray(-32);
type Snapshot = (stream: Stream) => Promise<void>;

const send = (stream: Stream, database: Uint8Array, digest?: Uint8Array, endsAt?: number): Promise<void> =>
  sendBackup(stream, { database, ...(digest ? { digest } : {}), ...(endsAt ? { endsAt } : {}) });

interface Given {
  server: RpcServer;
  folder: string;
  options: FetchOptions;
}

async function given(t: TestContext, snapshot: Snapshot): Promise<Given> {
  const { server, endpoint } = await startSnapshotServer(snapshot);
  t.after(() => server.close(0));
  const folder = scratch(t);
  return {
    server,
    folder,
    options: { endpoint, dialTimeoutMs: NEVER_MS, output: join(folder, 'backup.db') },
  };
}

/** Asserts that the fetch fails with this code and leaves no file. */
async function assertRefused(
  { folder, options }: Pick<Given, 'folder' | 'options'>,
  expected: { code: string; message?: RegExp; hint?: string | RegExp },
  context = plainContext(),
): Promise<void> {
  await assert.rejects(fetchSnapshot(options, context), expected);
  assert.deepEqual(readdirSync(folder), []);
}

test('can save the stream byte for byte as a valid backup', async (t) => {
  const { folder, options } = await given(t, (stream) => send(stream, DATABASE, DIGEST));
  const labels: string[] = [];
  const progress = (label: string) => {
    labels.push(label);
    return () => {};
  };
  const report = await fetchSnapshot({ ...options, keepsBytes: true }, plainContext({ progress }));
  assert.deepEqual(readFileSync(options.output), BACKUP);
  assert.deepEqual(readdirSync(folder), ['backup.db']);
  assert.deepEqual(labels, ['fetching', 'verifying the backup', 'syncing']);
  assert.equal(statSync(options.output).mode & 0o777, 0o600);
  const { verdict, facts } = await verify(options.output);
  assert.equal(verdict, 'GOOD');
  assert.deepEqual(
    [report.serverVersion, report.revision, report.keyCount, report.sizeBytes],
    ['3.6.0', facts['revision'], facts['keys'], BACKUP.length],
  );
  assert.deepEqual(Buffer.from(report.sha256), DIGEST);
});

test('rejects a truncated stream', async (t) => {
  const part = await given(t, (stream) => send(stream, DATABASE, DIGEST, BLOB_SIZE));
  await assertRefused(part, {
    code: 'backup.short',
    message: /ended the backup after 8192 bytes, \d+ before/,
  });
  const none = await given(t, async () => {});
  await assertRefused(none, { code: 'backup.short', message: /after 0 bytes$/ });
});

test('rejects a wrong or missing SHA-256', async (t) => {
  const wrong = await given(t, (stream) => send(stream, DATABASE, Buffer.alloc(32, 1)));
  await assertRefused(wrong, { code: 'backup.digest', message: /sent SHA-256 0101.* hashes to/ });
  const missing = await given(t, (stream) => send(stream, DATABASE));
  await assertRefused(missing, { code: 'backup.digest-missing' });
});

test('keeps a damaged database under another name, even if its SHA-256 matches', async (t) => {
  const damaged = Buffer.from(DATABASE);
  damaged.fill(0xff, 4096 * 2 + 8, 4096 * 2 + 12);
  const digest = createHash('sha256').update(damaged).digest();
  const server = await given(t, (stream) => send(stream, damaged, digest));
  const kept = [`${server.options.output}.damaged`, `${server.options.output}.damaged-2`];
  for (const path of kept) {
    await assert.rejects(
      fetchSnapshot(server.options, plainContext()),
      /^CorruptError: the backup would be DAMAGED.*; it is kept as /,
    );
    assert.deepEqual(readFileSync(path), Buffer.concat([damaged, digest]));
  }
  assert.equal(readdirSync(server.folder).length, kept.length);
});

test('reports an error status with the endpoint, before or during the stream', async (t) => {
  const fail: Snapshot = async () => {
    throw new RpcError(STATUS.permissionDenied, 'etcdserver: permission denied');
  };
  const server = await given(t, fail);
  const message = /^http:\/\/127\.0\.0\.1:\d+: etcdserver: permission denied$/;
  await assertRefused(server, { code: 'rpc.status', message });
  const late = await given(t, async (stream) => {
    await send(stream, DATABASE, DIGEST, BLOB_SIZE);
    return await fail(stream);
  });
  await assertRefused(late, { code: 'rpc.status', message });
});

test('reports a lost connection and leaves no file', async (t) => {
  const server: Given = await given(t, async (stream) => {
    await send(stream, DATABASE, DIGEST, BLOB_SIZE);
    await untilSteady(() => stream.queuedBytes);
    await server.server.close(0);
    await new Promise(() => {});
  });
  await assertRefused(server, { code: 'rpc.status', message: /127\.0\.0\.1/ });
});

test('waits for a slow server until it is interrupted', async (t) => {
  const slow = await given(t, async (stream) => {
    await sleep(300);
    await send(stream, DATABASE, DIGEST);
  });
  await fetchSnapshot(slow.options, plainContext());
  const interrupt = new AbortController();
  const stuck = await given(t, () => new Promise(() => interrupt.abort()));
  await assertRefused(stuck, { code: 'interrupted' }, plainContext({ signal: interrupt.signal }));
});

test('does not overwrite an existing file', async (t) => {
  const { options } = await given(t, (stream) => send(stream, DATABASE, DIGEST));
  writeFileSync(options.output, 'precious');
  await assert.rejects(fetchSnapshot(options, plainContext()), { code: 'restore.target-exists' });
  assert.equal(readFileSync(options.output, 'utf8'), 'precious');
});

test('verifies the TLS certificate of the server unless that is disabled', async (t) => {
  const { server, folder, options } = await given(t, (stream) => send(stream, DATABASE, DIGEST));
  const identity = await selfSigned();
  const secure = createTlsServer({ ...identity, ALPNProtocols: ['h2'] }, (socket) => {
    const plain = connect(server.ports[0]!, '127.0.0.1');
    pipeline(socket, plain, socket, () => {});
  });
  t.after(() => secure.close());
  await new Promise<void>((resolve) => {
    secure.listen(0, '127.0.0.1', resolve);
  });
  const { port } = secure.address() as { port: number };
  const endpoint = `https://127.0.0.1:${port}`;
  const authority = join(scratch(t), 'ca.pem');
  writeFileSync(authority, identity.cert);

  await assertRefused(
    { folder, options: { ...options, endpoint } },
    { code: 'rpc.status', message: /cannot connect to https:.*certificate/, hint: /--cacert/ },
  );
  await assertRefused(
    { folder, options: { ...options, endpoint: endpoint.replace('https', 'http') } },
    { code: 'rpc.status', hint: 'use https:// for a server with TLS' },
  );
  await assertRefused(
    { folder, options: { ...options, endpoint: options.endpoint.replace('http', 'https') } },
    { code: 'rpc.status', hint: 'use http:// for a server without TLS' },
  );
  await fetchSnapshot({ ...options, endpoint, caFile: authority }, plainContext());
  const bare = {
    ...options,
    output: join(folder, 'other.db'),
    endpoint: `127.0.0.1:${port}`,
    skipsVerify: true,
    keepsBytes: true,
  };
  await fetchSnapshot(bare, plainContext());
  assert.deepEqual(readFileSync(bare.output), BACKUP);
  await assert.rejects(
    fetchSnapshot({ ...options, output: `${options.output}.2`, caFile: 'no-such.pem' }, plainContext()),
    { code: 'io.not-found', message: 'open no-such.pem: no such file or directory' },
  );
});

for (const endsAt of [-1, BLOB_SIZE])
  test(`gives up on a stream that stalls ${endsAt < 0 ? 'before' : 'after'} its first byte`, async (t) => {
    const stalled = await given(t, async (stream) => {
      await send(stream, DATABASE, DIGEST, endsAt);
      await new Promise(() => {});
    });
    const expected = { code: 'rpc.status', message: /^http:\S+ has sent nothing for 50ms$/, hint: /another/ };
    await assertRefused(stalled, expected, plainContext({ networkTimeoutMs: 50 }));
  });

test('limits each silence of a stream by default, but neither their sum nor the pauses of the reader', async (t) => {
  let sendOne = (): void => {};
  const { options } = await given(t, async (stream) => {
    sendOne = () => void stream.send(new Uint8Array());
    sendOne();
    await new Promise(() => {});
  });
  // The pings of the connection would expire under the fake clock.
  const keepAlive = { intervalMs: NEVER_MS, timeoutMs: NEVER_MS };
  const client = new Client({ endpoints: [options.endpoint], dialTimeoutMs: NEVER_MS, keepAlive });
  t.after(() => client.close());
  const responses = client.stream('Snapshot', {});
  await responses.next();
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const nextAfter = async (silenceMs: number): Promise<unknown> => {
    t.mock.timers.tick(600_000);
    const next = responses.next();
    await new Promise((resolve) => setImmediate(resolve));
    t.mock.timers.tick(silenceMs);
    sendOne();
    return (await next).done;
  };
  assert.deepEqual([await nextAfter(299_000), await nextAfter(299_000)], [false, false]);
  await assert.rejects(nextAfter(300_000), { message: /has sent nothing for 5m/ });
  t.mock.timers.reset();
});
