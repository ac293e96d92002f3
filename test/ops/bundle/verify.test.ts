import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { realDisk } from '../../../src/bytes/disk/disk.ts';
import { ioError } from '../../../src/bytes/disk/io-error.ts';
import type { Layer } from '../../../src/check/report.ts';
import { verify } from '../../../src/check/verify.ts';
import { plainContext } from '../../../src/input/context.ts';
import { createBundle } from '../../../src/ops/bundle/create.ts';
import { decodeManifest, encodeManifest, type Manifest, MANIFEST_NAME } from '../../../src/input/manifest.ts';
import { verifyBundle } from '../../../src/ops/bundle/verify.ts';
import { tarOf } from '../../support/archives.ts';
import { type Entry, saying, tarGz, untarGz } from '../../support/bundles.ts';
import { fixture, unpacked } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';
import { unchanged } from '../../support/unchanged.ts';

const context = plainContext();
const SOME_LAYERS: Layer[] = ['file', 'pages', 'log'];

test('reports the same for an archive as for the directory in it', async () => {
  const archive = fixture('datadir/datadir-3.6.tar.gz');
  for (const layers of [undefined, SOME_LAYERS]) {
    const report = await unchanged(archive, () => verifyBundle(archive, { layers }, context));
    const directory = await verify(unpacked('datadir/datadir-3.6.tar.gz', 'd3.6'), { layers });
    assert.equal(report.verdict, 'GOOD');
    const roots = [`${archive}: `, `${unpacked('datadir/datadir-3.6.tar.gz')}/`];
    assert.deepEqual(saying(report, roots), saying(directory, roots));
  }
});

test('reports the same for a compressed backup as for the backup, and names the part', async (t) => {
  const folder = scratch(t);
  const bytes = readFileSync(fixture('snap/snap-3.6.db'));
  bytes[5 * 4096 + 8] = 7;
  const plain = join(folder, 'b.db');
  const packed = join(folder, 'b.db.gz');
  writeFileSync(plain, bytes);
  writeFileSync(packed, gzipSync(bytes));
  for (const layers of [undefined, SOME_LAYERS]) {
    const told: unknown[] = [];
    const onFinding = (finding: unknown): number => told.push(finding);
    const report = await verifyBundle(packed, { layers, onFinding }, context);
    assert.equal(report.verdict, 'DAMAGED');
    assert.deepEqual(told, report.findings);
    assert.ok(report.findings.some(({ where }) => where.file === `${packed}: b.db` && where.page === 5));
    const roots = [`${packed}: b.db`, packed, plain];
    assert.deepEqual(saying(report, roots), saying(await verify(plain, { layers }), roots));
  }
});

test('distinguishes a truncated download from a damaged part', async (t) => {
  const folder = scratch(t);
  const path = join(folder, 'b.tar.gz');
  const source = fixture('snap/snap-3.6.db');
  await createBundle(
    { paths: [source], to: { file: path }, container: 'tar.gz', madeWith: 'a test' },
    context,
  );
  assert.equal((await verifyBundle(path, {}, context)).verdict, 'GOOD');
  const bytes = readFileSync(path);
  const judge = async (content: Uint8Array): Promise<string[]> => {
    writeFileSync(path, content);
    const { verdict, findings } = await verifyBundle(path, {}, context);
    return [verdict, ...findings.map(({ code }) => code)];
  };
  assert.deepEqual(await judge(bytes.subarray(0, bytes.length / 2)), ['UNREADABLE', 'bundle.truncated']);

  const entries = await untarGz(bytes);
  const change = (by: (database: Buffer) => void): Promise<Buffer> =>
    tarGz(
      entries.map(({ name, bytes: content }): Entry => {
        const copy = Buffer.from(content);
        if (name === 'snapshot.db') by(copy);
        return { name, bytes: copy };
      }),
    );
  const damaged = await judge(await change((database) => database.writeUInt8(1, 5 * 4096)));
  assert.deepEqual(damaged.slice(0, 2), ['DAMAGED', 'bundle.part']);
  assert.ok(damaged.includes('bolt.page.id') && damaged.includes('backup.digest'), String(damaged));
  // Only the manifest remains.
  assert.deepEqual(await judge(await tarGz(entries.slice(0, 1))), [
    'UNREADABLE',
    'bundle.part',
    'kind.unknown',
  ]);
  const twice = [...entries, { name: 'member/wal/x', bytes: Buffer.from('x') }];
  assert.deepEqual(await judge(await tarGz(twice)), ['DAMAGED', 'bundle.part']);
});

test('reports the lost pages of a damaged .gz', async (t) => {
  const path = join(scratch(t), 'b.db.gz');
  const bytes = readFileSync(fixture('kubernetes/k8s-small-3.6.db.gz'));
  bytes[40_000]! ^= 4;
  writeFileSync(path, bytes);
  for (const layers of [undefined, SOME_LAYERS]) {
    const { verdict, findings } = await verifyBundle(path, { layers }, context);
    assert.equal(verdict, 'DAMAGED');
    assert.equal(findings[0]?.code, 'bundle.gzip');
    assert.ok(findings.some(({ where }) => where.page === 99));
  }
});

test('checks the other backups in an archive when one is damaged', async (t) => {
  const path = join(scratch(t), 'nightly.tar.gz');
  const sound = gzipSync(readFileSync(fixture('snap/snap-3.6.db')));
  const damaged = Buffer.from(sound);
  damaged[damaged.length - 5]! ^= 1;
  const entries = ['a', 'b', 'c'].map((name) => ({
    name: `${name}.db.gz`,
    bytes: name === 'b' ? damaged : sound,
  }));
  writeFileSync(path, await tarGz(entries));
  const { findings } = await verifyBundle(path, {}, context);
  assert.deepEqual(
    findings.map(({ code }) => code),
    ['bundle.gzip', 'kind.several'],
  );
  assert.match(findings[1]!.message, /3 databases \(a\.db, b\.db, c\.db\)/);
});

test('detects false facts in a regenerated manifest', async (t) => {
  const path = join(scratch(t), 'b.tar.gz');
  const options = { paths: [fixture('snap/snap-3.6.db')], container: 'tar.gz', madeWith: 'a test' } as const;
  await createBundle({ ...options, to: { file: path } }, context);
  const [first, ...rest] = await untarGz(readFileSync(path));
  const edits: [field: string, edit: (manifest: Manifest) => void][] = [
    ['revision', (manifest) => (manifest.revision = 20)],
    ['compactRevision', (manifest) => (manifest.compactRevision = 11)],
    ['hashKv', (manifest) => manifest.hashKv!.hash--],
  ];
  for (const [field, edit] of edits) {
    const manifest = decodeManifest(first!.bytes);
    edit(manifest);
    writeFileSync(path, await tarGz([{ name: MANIFEST_NAME, bytes: encodeManifest(manifest) }, ...rest]));
    const { findings } = await verifyBundle(path, {}, context);
    assert.deepEqual(
      findings.map(({ where }) => where.field),
      [field],
    );
  }
});

test('reports several databases and nested archives', async (t) => {
  const path = join(scratch(t), 'b.tar.gz');
  const bytes = readFileSync(fixture('snap/snap-3.6.db'));
  const judge = async (entries: Entry[]): Promise<string[]> => {
    writeFileSync(path, await tarGz(entries));
    const { verdict, findings, kind } = await verifyBundle(path, {}, context);
    return [verdict, kind, ...findings.map(({ code }) => code)];
  };
  const half = Buffer.from(bytes).fill(0, 0, 4096);
  assert.deepEqual((await judge([{ name: 'b', bytes: half }])).slice(0, 2), ['DAMAGED', 'backup']);
  const one: Entry = { name: 'member/snap/db', bytes: bytes.subarray(0, -32) };
  assert.deepEqual(await judge([one]), ['GOOD', 'database']);
  const two = await judge([one, { name: 'b', bytes }]);
  assert.ok(two.includes('kind.several') && two.includes('log.start'), String(two));
  const backups = ['a', 'b'].map((name) => ({ name, bytes }));
  assert.deepEqual(await judge(backups), ['GOOD with notes', 'backup', 'kind.several']);
  const text = { name: 'etcd.log.gz', bytes: gzipSync('anything') };
  assert.deepEqual(await judge([{ name: 'b', bytes }, text]), ['GOOD', 'backup']);
  const besides = [{ name: 'latest\\', bytes }];
  assert.deepEqual(await judge([{ name: 'b', bytes }, ...besides]), [
    'GOOD with notes',
    'backup',
    'bundle.entry',
  ]);
  assert.equal((await judge([one, ...besides]))[0], 'DAMAGED');
  for (const name of ['x.tar.gz', 'member/snap/db/CURRENT']) {
    const folded = [{ name, bytes: await tarGz(backups) }];
    assert.deepEqual(await judge(folded), ['UNREADABLE', 'unknown', 'bundle.nested']);
  }
});

test('throws with a hint that names TMPDIR if the scratch disk is full or read-only', async () => {
  for (const code of ['ENOSPC', 'EROFS']) {
    let file = '';
    const create = (path: string): never => {
      file = path;
      throw ioError(Object.assign(new Error(code), { code }), { operation: 'create', path });
    };
    const failing = plainContext({ disk: { ...realDisk(), create } });
    await assert.rejects(verifyBundle(fixture('kubernetes/k8s-small-3.6.db.gz'), {}, failing), {
      hint: /TMPDIR/,
    });
    assert.ok(!existsSync(dirname(file)));
  }
});

test('verifies the output of a command', async () => {
  const report = await verifyBundle(
    'cat',
    { command: `cat ${JSON.stringify(fixture('kubernetes/k8s-small-3.6.db.gz'))}` },
    context,
  );
  assert.equal(report.verdict, 'GOOD');
  const failed = await verifyBundle('sh', { command: 'printf x; exit 3' }, context);
  assert.equal(failed.verdict, 'UNREADABLE');
  assert.equal(failed.findings[0]?.code, 'bundle.command');
});

test('does not pass over data beside a good backup', async (t) => {
  const backup = readFileSync(fixture('snap/snap-3.6.db'));
  const cases: Array<[name: string, content: Uint8Array, verdict: string]> = [
    ['snap/truncated.db', backup.subarray(0, 20_000), 'DAMAGED'],
    ['data/member/wal/0000000000000000-0000000000000000.wal', Buffer.alloc(8), 'DAMAGED'],
    ['nested.tar', tarOf({ 'other.db': backup }), 'GOOD with notes'],
  ];
  for (const [name, content, verdict] of cases) {
    const path = join(scratch(t), 'backups.tar');
    writeFileSync(path, tarOf({ 'good.db': backup, [name]: content }));
    assert.equal((await verifyBundle(path, {}, context)).verdict, verdict, name);
  }
});
