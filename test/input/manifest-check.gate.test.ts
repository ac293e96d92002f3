import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { realDisk } from '../../src/base/fs/disk.ts';
import { ioError } from '../../src/base/fs/io-error.ts';
import { render } from '../../src/base/text/render.ts';
import { worstOutcome } from '../../src/check/outcome.ts';
import type { Layer } from '../../src/check/report.ts';
import { verify } from '../../src/check/verify.ts';
import { plainContext } from '../../src/context.ts';
import {
  decodeManifest,
  encodeManifest,
  type Manifest,
  MANIFEST_NAME,
  MANIFEST_SIZE_MAX,
} from '../../src/input/manifest.ts';
import { requireLocalPath } from '../../src/input/operand.ts';
import { createBundle } from '../../src/commands/bundle/bundle.ts';
import type { VerifyResult } from '../../src/commands/verify/result.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { BIN, runProgram } from '../cli/program.ts';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { tarOf } from '../support/archives.ts';
import { altered, bundledMember, type Entry, saying, tarGz, untarGz } from '../support/bundles.ts';
import { runCommand } from '../support/command.ts';
import { fixture, unpacked } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { unchanged } from '../support/unchanged.ts';
import { adviceText } from '../support/advice.ts';

const context = plainContext();
const SOME_LAYERS: Layer[] = ['SHA-256', 'pages', 'WAL'];

test('reports the same for an archive as for the directory in it', async () => {
  const archive = fixture('datadir/datadir-3.6.tar.gz');
  for (const layers of [undefined, SOME_LAYERS]) {
    const report = await unchanged(archive, () => verifySnapshot(archive, { layers }, context));
    const directory = await verify(unpacked('datadir/datadir-3.6.tar.gz', 'd3.6', 'whole'), { layers });
    assert.equal(report.verdict, 'GOOD');
    const roots = [archive, unpacked('datadir/datadir-3.6.tar.gz', 'd3.6', 'whole')];
    assert.deepEqual(saying(report, roots), saying(directory, roots));
  }
});

test('reports the same for a compressed backup as for the backup', async (t) => {
  const folder = scratch(t);
  const bytes = readFileSync(fixture('snap/snap-3.6.db'));
  bytes[5 * 4096 + 8] = 7;
  const plain = join(folder, 'b.db');
  const packed = join(folder, 'b.db.gz');
  writeFileSync(plain, bytes);
  writeFileSync(packed, gzipSync(bytes));
  for (const layers of [undefined, SOME_LAYERS]) {
    const told: unknown[] = [];
    const onFinding = (_path: string, finding: unknown): number => told.push(finding);
    const report = render(await verifySnapshot(packed, { layers, onFinding }, context), context);
    assert.equal(report.verdict, 'DAMAGED');
    assert.deepEqual(render(told, context), report.findings);
    assert.ok(report.findings.some(({ where }) => where.file === packed && where.page === 5));
    const roots = [packed, plain];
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
  assert.equal((await verifySnapshot(path, {}, context)).verdict, 'GOOD');
  const bytes = readFileSync(path);
  const judge = async (content: Uint8Array): Promise<string[]> => {
    writeFileSync(path, content);
    const { verdict, findings } = await verifySnapshot(path, {}, context);
    return [verdict, ...findings.map(({ code }) => code)];
  };
  const truncated = await judge(bytes.subarray(0, bytes.length / 2));
  assert.deepEqual(truncated, ['DAMAGED', 'bundle.truncated', 'backup.size', 'bolt.page.bounds']);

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
  assert.deepEqual(await judge(await tarGz(entries.slice(0, 1))), ['DAMAGED', 'bundle.part']);
  const twice = [...entries, { name: 'member/wal/x', bytes: Buffer.from('x') }];
  assert.deepEqual(await judge(await tarGz(twice)), ['DAMAGED', 'bundle.part']);
});

test('bundle-two-verdicts: verify and restore reject a bundle with a flipped bit in a value', async (t) => {
  const folder = scratch(t);
  const at = (name: string): string => join(folder, name);
  const value = 'z'.repeat(200);
  writeFileSync(at('backup.db'), sealed(buildDatabase({ records: [put(2, 'config', { value })] })));
  assert.equal((await runCommand(['restore', at('backup.db'), '--data-dir', at('member.etcd')])).exitCode, 0);
  assert.equal(
    (await runCommand(['bundle', 'create', at('member.etcd'), '-o', at('member.tar')])).exitCode,
    0,
  );
  const bytes = readFileSync(at('member.tar'));
  bytes[bytes.indexOf(value)]! ^= 1;
  writeFileSync(at('member.tar'), bytes);
  const verified = await runCommand(['verify', at('member.tar'), '--verbose']);
  assert.match(verified.stdout, /DAMAGED[^]*bundle\.part/);
  assert.equal((await runCommand(['verify', at('member.tar'), '--verbose'])).stdout, verified.stdout);
  for (const args of [
    ['verify', at('member.tar')],
    ['verify', at('member.tar/member/snap/db')],
    ['recover', at('member.tar')],
    ['restore', at('member.tar'), '--data-dir', at('new.etcd')],
  ])
    assert.equal((await runCommand(args)).exitCode, 3, args.join(' '));
  assert.ok(!existsSync(at('new.etcd')));
});

test('bundle-two-verdicts: accepts an intact bundle of a database file', async (t) => {
  const folder = scratch(t);
  const [plain, file] = [join(folder, 'plain.db'), join(folder, 'plain.tar.gz')];
  writeFileSync(plain, readFileSync(fixture('snap/snap-3.6.db')).subarray(0, -32));
  await createBundle({ paths: [plain], to: { file }, container: 'tar.gz', madeWith: 'a test' }, context);
  const { verdict, kind } = await verifySnapshot(file, {}, context);
  assert.deepEqual([verdict, kind], ['GOOD', 'database']);
});

test('notes the manifest.json of another program, and reports one that is not JSON', async (t) => {
  const path = join(scratch(t), 'b.tar');
  const backup = readFileSync(fixture('snap/snap-3.6.db'));
  for (const [text, verdict] of [
    ['{"files":[]}', 'GOOD with notes'],
    ['{"file":1}\n{"file":2}\n', 'GOOD with notes'],
    ['{"takenAt":"today"}', 'GOOD with notes'],
    ['{"format":2,"kind":"etcd","takenAt":"today","madeWith":"cron","sha256":"00"}', 'GOOD with notes'],
    ['{\n"file":1\n}\n{\n"file":2\n}\n', 'GOOD with notes'],
    ['{"format', 'DAMAGED'],
  ] as const) {
    writeFileSync(path, tarOf({ [MANIFEST_NAME]: Buffer.from(text), 'b.db': backup }));
    assert.equal((await verifySnapshot(path, {}, context)).verdict, verdict);
  }
});

test('reports the lost pages of a damaged .gz', async (t) => {
  const path = join(scratch(t), 'b.db.gz');
  const bytes = readFileSync(fixture('kubernetes/k8s-small-3.6.db.gz'));
  bytes[40_000]! ^= 4;
  writeFileSync(path, bytes);
  for (const layers of [undefined, SOME_LAYERS]) {
    const { verdict, findings } = await verifySnapshot(path, { layers }, context);
    assert.equal(verdict, 'DAMAGED');
    assert.equal(findings[0]?.code, 'bundle.gzip');
    assert.ok(findings.some(({ where }) => where.page === 99));
  }
});

test('checks each backup in an archive by its name when one is damaged', async (t) => {
  const path = join(scratch(t), 'nightly.tar.gz');
  const sound = gzipSync(readFileSync(fixture('snap/snap-3.6.db')));
  const damaged = Buffer.from(sound);
  damaged[damaged.length - 5]! ^= 1;
  const entries = ['a', 'b', 'c'].map((name) => ({
    name: `${name}.db.gz`,
    bytes: name === 'b' ? damaged : sound,
  }));
  writeFileSync(path, await tarGz(entries));
  const codesOf = async (operand: string): Promise<string[]> =>
    (await verifySnapshot(operand, {}, context)).findings.map(({ code }) => code);
  assert.deepEqual(await codesOf(path), ['kind.several']);
  assert.deepEqual(await codesOf(`${path}/a.db`), []);
  assert.deepEqual(await codesOf(`${path}/b.db`), ['bundle.gzip']);
  assert.deepEqual(await codesOf(`${path}/c.db`), []);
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
    const { findings } = await verifySnapshot(path, {}, context);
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
    const { verdict, findings, kind } = await verifySnapshot(path, {}, context);
    return [verdict, kind, ...findings.map(({ code }) => code)];
  };
  const half = Buffer.from(bytes).fill(0, 0, 4096);
  assert.deepEqual((await judge([{ name: 'b', bytes: half }])).slice(0, 2), ['DAMAGED', 'backup']);
  const one: Entry = { name: 'member/snap/db', bytes: bytes.subarray(0, -32) };
  assert.deepEqual(await judge([one]), ['DAMAGED', 'data directory', 'log.start']);
  assert.deepEqual(await judge([{ ...one, name: 'db' }]), ['GOOD', 'database']);
  const several = ['UNCHECKED', 'unknown', 'kind.several'];
  assert.deepEqual(await judge([one, { name: 'b', bytes }]), several);
  const backups = ['a', 'b'].map((name) => ({ name, bytes }));
  assert.deepEqual(await judge(backups), several);
  const zeroed = { name: 'c.db', bytes: Buffer.alloc(bytes.length) };
  assert.deepEqual(await judge([{ name: 'b', bytes }, zeroed]), several);
  const text = { name: 'etcd.log.gz', bytes: gzipSync('anything') };
  assert.deepEqual(await judge([{ name: 'b', bytes }, text]), ['GOOD', 'backup']);
  const besides = [{ name: 'latest\\', bytes }];
  assert.deepEqual(await judge([{ name: 'b', bytes }, ...besides]), ['UNCHECKED', 'unknown', 'bundle.entry']);
  const nested = async (entries: Entry[]): Promise<string[]> =>
    judge([{ name: 'x.tar.gz', bytes: await tarGz(entries) }]);
  assert.deepEqual(await nested(backups), several);
  assert.deepEqual(await nested(backups.slice(1)), ['GOOD', 'backup']);
});

test('fails with a hint that names TMPDIR if the scratch disk is full or read-only', async () => {
  for (const code of ['ENOSPC', 'EROFS']) {
    let file = '';
    const create = (path: string): never => {
      file = path;
      throw ioError(Object.assign(new Error(code), { code }), { operation: 'create', path });
    };
    const failing = plainContext({ disk: { ...realDisk(), create } });
    const report = await verifySnapshot(fixture('kubernetes/k8s-small-3.6.db.gz'), {}, failing);
    assert.equal(worstOutcome([report]), 'failed');
    assert.match(adviceText(report.next), /TMPDIR/);
    assert.ok(!existsSync(dirname(file)));
  }
});

test('does not pass over a database or a WAL beside a good backup', async (t) => {
  const backup = readFileSync(fixture('snap/snap-3.6.db'));
  const cases: Array<[name: string, content: Uint8Array]> = [
    ['snap/truncated.db', backup.subarray(0, 20_000)],
    ['data/member/wal/0000000000000000-0000000000000000.wal', Buffer.alloc(8)],
  ];
  for (const [name, content] of cases) {
    const path = join(scratch(t), 'backups.tar');
    writeFileSync(path, tarOf({ 'good.db': backup, [name]: content }));
    const { verdict, findings } = await verifySnapshot(path, {}, context);
    assert.deepEqual([verdict, findings[0]?.code], ['UNCHECKED', 'kind.several'], name);
  }
});

test('refuses to change standard input in place', () => {
  assert.throws(() => requireLocalPath('-', 'defrag'), { code: 'kind.packed' });
});

test('checks the manifest of a bundle below a folder', async (t) => {
  const path = join(scratch(t), 'b.tar.gz');
  const member = await bundledMember(scratch(t));
  const below = (folder: string, entries: Entry[]): Entry[] =>
    entries.map(({ name, bytes }) => ({ name: `${folder}/${name}`, bytes }));
  const firstCodeOf = async (inner: string): Promise<string | undefined> =>
    (await verifySnapshot(join(path, inner), {}, context)).findings[0]?.code;
  writeFileSync(path, await tarGz([{ name: 'README', bytes: Buffer.from('x') }, ...below('top', member)]));
  assert.equal(await firstCodeOf(''), undefined);
  writeFileSync(path, await tarGz(below('top/bad', altered(member))));
  assert.equal(await firstCodeOf(''), 'bundle.part');
  writeFileSync(path, await tarGz([...below('good', member), ...below('bad', altered(member))]));
  assert.equal(await firstCodeOf('good'), undefined);
  for (const inner of ['bad', 'bad/member', 'bad/member/snap/db'])
    assert.equal(await firstCodeOf(inner), 'bundle.part', inner);
});

test('reports a bundle without its database as damage that can be recovered', async (t) => {
  const path = join(scratch(t), 'b.tar.gz');
  const member = await bundledMember(scratch(t));
  writeFileSync(path, await tarGz(member.filter(({ name }) => name !== 'member/snap/db')));
  const report = await verifySnapshot(path, {}, context);
  assert.equal(worstOutcome([report]), 'damage');
  assert.match(adviceText(report.next), /etcdkit recover/);
});

test('compares the database with the WAL although a part is altered', async (t) => {
  const path = join(scratch(t), 'b.tar.gz');
  writeFileSync(path, await tarGz(altered(await bundledMember(scratch(t)))));
  const { findings } = await verifySnapshot(path, {}, context);
  assert.equal(findings[0]?.code, 'bundle.part');
  assert.ok(findings.some(({ layer, code }) => layer === 'WAL' && code.startsWith('agreement.')));
});

test('counts the damage that a manifest lists, although the parts do not show it', async (t) => {
  const path = join(scratch(t), 'b.tar.gz');
  const [first, ...rest] = await bundledMember(scratch(t));
  const manifest = decodeManifest(first!.bytes);
  manifest.damage.push({ code: 'agreement.content', message: 'a value differs' });
  writeFileSync(path, await tarGz([{ name: MANIFEST_NAME, bytes: encodeManifest(manifest) }, ...rest]));
  for (const command of [['db', 'pages'], ['verify'], ['recover'], ['hashkv']])
    assert.equal((await runCommand([...command, path])).exitCode, 3, command.join(' '));
});

test('does not bundle a bundle whose manifest contradicts its data', async (t) => {
  const [path, file] = [join(scratch(t), 'b.tar.gz'), join(scratch(t), 'again.tar')];
  const [first, ...rest] = await bundledMember(scratch(t));
  const manifest = { ...decodeManifest(first!.bytes), revision: 1 };
  writeFileSync(path, await tarGz([{ name: MANIFEST_NAME, bytes: encodeManifest(manifest) }, ...rest]));
  await assert.rejects(
    createBundle({ paths: [path], to: { file }, container: 'tar', madeWith: 'a test' }, context),
    {
      name: 'CorruptError',
      code: 'bundle.manifest',
    },
  );
});

test('applies the size limit to a stream that is not compressed', () => {
  const backup = readFileSync(fixture('snap/snap-3.6.db'));
  for (const input of [backup, tarOf({ 'b.db': backup })]) {
    const firstCodeOf = (sizeBytesMax: number): string | undefined => {
      const args = [BIN, 'verify', '-', '--json', `--max-size=${sizeBytesMax}`];
      const { stdout } = spawnSync(process.execPath, args, { input, encoding: 'utf8' });
      return (JSON.parse(stdout) as VerifyResult).inputs[0]!.findings[0]?.code;
    };
    assert.equal(firstCodeOf(input.length), undefined);
    assert.equal(firstCodeOf(input.length - 1), 'bundle.bomb');
  }
});

test('names standard input if it is empty or given twice', async () => {
  assert.match(runProgram(['status', '-']).stderr, /^Error: standard input is empty$/m);
  for (const command of ['verify', 'compare', 'recover']) {
    const { stderr, exitCode } = await runCommand([command, '-', '-']);
    assert.match(stderr, /standard input can be read only once/);
    assert.equal(exitCode, 2);
  }
});

test('db hash rejects a bundle with an altered part', async (t) => {
  const path = join(scratch(t), 'b.tar.gz');
  writeFileSync(path, await tarGz(altered(await bundledMember(scratch(t)))));
  assert.equal((await runCommand(['db', 'hash', path])).exitCode, 3);
});

test('checks the manifest of a bundle above that of another program', async (t) => {
  const path = join(scratch(t), 'b.tar.gz');
  const foreign = { name: `member/${MANIFEST_NAME}`, bytes: Buffer.from('{"x":1}') };
  writeFileSync(path, await tarGz([...altered(await bundledMember(scratch(t))), foreign]));
  const { findings } = await verifySnapshot(join(path, 'member/snap/db'), {}, context);
  assert.ok(findings.some(({ code }) => code === 'bundle.part'));
});

test('compares the WAL with the manifest if only the WAL is checked', async (t) => {
  const path = join(scratch(t), 'b.tar.gz');
  const [first, ...rest] = await bundledMember(scratch(t));
  const manifest = decodeManifest(first!.bytes);
  manifest.log!.lastIndex++;
  writeFileSync(path, await tarGz([{ name: MANIFEST_NAME, bytes: encodeManifest(manifest) }, ...rest]));
  const { verdict, findings } = await verifySnapshot(path, { layers: ['WAL'] }, context);
  assert.deepEqual([verdict, findings.at(-1)?.where.field], ['DAMAGED', 'logLastIndex']);
});

test('notes the manifest.json of another program although it is too large to read', async (t) => {
  const path = join(scratch(t), 'b.tar');
  const manifest = Buffer.from(JSON.stringify({ files: 'a'.repeat(MANIFEST_SIZE_MAX) }));
  writeFileSync(
    path,
    tarOf({ [MANIFEST_NAME]: manifest, 'b.db': readFileSync(fixture('snap/snap-3.6.db')) }),
  );
  assert.equal((await verifySnapshot(path, {}, context)).verdict, 'GOOD with notes');
});
