import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { realDisk } from '../../src/base/fs/disk.ts';
import { render } from '../../src/base/text/render.ts';
import { type Finding, ToolError, UnsupportedError } from '../../src/errors.ts';
import type { ArchiveLimits } from '../../src/format/archive/archive.ts';
import { plainContext } from '../../src/context.ts';
import { openInput, sharingInputs } from '../../src/input/input.ts';
import { requireLocalPath } from '../../src/input/operand.ts';
import { hashkv } from '../../src/commands/hashkv/hashkv.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { readState } from '../../src/state/state.ts';
import { tarEntry, TAR_END, tarOf } from '../support/archives.ts';
import { withVariables } from '../support/command.ts';
import { fixture, readFixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { unchanged } from '../support/unchanged.ts';

const folder = scratch({ after });
const temporary = join(folder, 'temporary');
mkdirSync(temporary);

const backup = readFixture('snap/snap-3.6.db');
const context = plainContext();

function given(name: string, bytes: Uint8Array): string {
  const path = join(folder, name);
  writeFileSync(path, bytes);
  return path;
}

const newest = { rev: 0 };

describe('an input', () => {
  let variables: Disposable;
  before(() => void (variables = withVariables({ TMPDIR: temporary })));
  after(() => variables[Symbol.dispose]());
  afterEach(() => assert.deepEqual(readdirSync(temporary), []));

  test('passes plain and missing files through', async () => {
    for (const path of [given('plain.db', backup), join(folder, 'absent')]) {
      using input = await openInput(path, {}, context);
      assert.deepEqual([input.name, input.path, input.isUnpacked, input.damage], [path, path, false, []]);
    }
  });

  test('unpacks an archive into a directory of its own and removes it on disposal', async () => {
    const path = given('shared.db.gz', gzipSync(backup));
    const told: string[] = [];
    await unchanged(path, async () => {
      using first = await openInput(path, {}, plainContext({ notice: (line) => told.push(line) }));
      const listeners = process.listenerCount('exit');
      {
        using second = await openInput(path, {}, context);
        assert.notEqual(second.path, first.path);
        // Node warns about more than ten listeners.
        assert.equal(process.listenerCount('exit'), listeners);
      }
      assert.equal(readdirSync(temporary).length, 1);
      assert.equal(first.kind, 'backup');
      assert.ok(readFileSync(first.path).equals(backup));
      assert.equal(statSync(first.path).mtime.getTime(), statSync(path).mtime.getTime());
    });
    assert.deepEqual(told, [`${path}: unpacked to a temporary file, 41 kB`]);
  });

  test('finishes a call although a concurrent call on the same archive is aborted', async () => {
    const path = given('concurrent.db.gz', gzipSync(backup));
    const stop = new AbortController();
    const first = verifySnapshot(path, {}, plainContext({ signal: stop.signal }));
    const second = verifySnapshot(path, {}, context);
    stop.abort();
    const [aborted, other] = await Promise.allSettled([first, second]);
    assert.equal(aborted.status === 'rejected' && (aborted.reason as ToolError).code, 'interrupted');
    assert.equal(other.status === 'fulfilled' && other.value.verdict, 'GOOD');
  });

  test('unpacks WAL segments as sparse files', async () => {
    const size = 8 << 20;
    const path = given('log.gz', gzipSync(Buffer.concat([Buffer.from('log'), Buffer.alloc(size)])));
    using input = await openInput(path, {}, context);
    const stat = statSync(input.path);
    assert.equal(stat.size, size + 3);
    assert.ok(stat.blocks * 512 < size / 2);
  });

  test('reads the start of a truncated file and reports the damage', async () => {
    const path = given('cut.db.gz', gzipSync(backup, { level: 0 }).subarray(0, 40_000));
    const findings: Finding[] = [];
    const report = (finding: Finding): void => void findings.push(finding);
    const revision = await readState(path, { report }, context, async (state) => state.newestRevision);
    assert.equal(revision, 19);
    assert.ok(findings.some(({ code, where }) => code === 'bundle.truncated' && where.file === path));

    const verdict = await verifySnapshot(path, {}, context);
    assert.equal(verdict.verdict, 'DAMAGED');
    assert.equal(verdict.findings[0]!.code, 'bundle.truncated');
    await assert.rejects(hashkv(path, newest, context), { code: 'bundle.truncated' });
    const target = { dataDir: join(folder, 'restored') };
    await assert.rejects(restoreSnapshot(path, { target }, context), { code: 'bundle.truncated' });
    assert.equal(existsSync(target.dataDir), false);
  });

  test('rejects a restore from an archive with a wrong checksum unless the loss is accepted', async () => {
    const packed = gzipSync(backup);
    packed[packed.length - 6]! ^= 1;
    const path = given('crc.db.gz', packed);
    const options = { target: { dataDir: join(folder, 'restored-unhashed') } };
    await assert.rejects(restoreSnapshot(path, options, context), { code: 'bundle.gzip' });
    await assert.rejects(restoreSnapshot(path, { ...options, skipHashCheck: true }, context), {
      code: 'bundle.gzip',
    });
    const report = await restoreSnapshot(path, { ...options, acceptLoss: true }, plainContext());
    assert.match(report.warnings.join('\n'), /a value may be wrong: .*the CRC-32 of the content/);
  });

  test('requires a choice among several databases and ignores links beside them', async () => {
    const latest = tarEntry({ name: 'latest', type: '2', link: 'a.db' });
    const files = ['a.db', 'b.db'].map((name) => tarEntry({ name, content: backup }));
    const path = given('folder.tar', Buffer.concat([...files, latest, TAR_END]));
    await assert.rejects(hashkv(path, newest, context), {
      code: 'kind.several',
      hint: `pass one of them: ${path}/a.db, ${path}/b.db`,
    });
    const { hash } = await hashkv(join(path, 'b.db'), newest, context);
    assert.equal(hash, (await hashkv(given('b.db', backup), newest, context)).hash);
    await assert.rejects(hashkv(join(path, 'c.db'), newest, context), { code: 'io.not-found' });
    assert.equal((await verifySnapshot(path, {}, context)).verdict, 'UNCHECKED');
  });

  test('names the entry whose compression it cannot read', async () => {
    const commands = {
      fd377a585a000004: 'xz -dk x/b.db.z',
      '28b52ffd0090': 'zstd -dc --long=31 x/b.db.z > NEW',
    };
    for (const [start, command] of Object.entries(commands)) {
      const path = given('foreign.tar', tarOf({ 'x/b.db.z': Buffer.from(start.padEnd(64, '0'), 'hex') }));
      await assert.rejects(hashkv(path, newest, context), {
        message: /foreign\.tar holds "x\/b\.db\.z", which is compressed with (?:xz|zstd)/,
        hint: `extract that file with another tool, and then unpack it: ${command}`,
      });
    }
  });

  test('lists paths that select a database in a nested archive', async () => {
    const inner = tarOf({ 'a.db': backup, 'b.db': readFixture('snap/snap-3.5.db') });
    const path = given('outer.tar', tarOf({ 'x/inner.tar.gz': gzipSync(inner), notes: Buffer.from('a') }));
    await assert.rejects(hashkv(path, newest, context), {
      hint: `pass one of them: ${path}/x/inner.tar/a.db, ${path}/x/inner.tar/b.db`,
    });
    for (const name of ['x/inner.tar/a.db', 'x/inner.tar.gz/a.db']) {
      using input = await openInput(join(path, name), {}, context);
      assert.ok(readFileSync(input.path).equals(backup));
    }
    for (const name of ['x/inner.tar/c.db', 'x/inner.tar/a.db/more', 'notes/a.db'])
      await assert.rejects(openInput(join(path, name), {}, context), {
        message: `there is nothing at ${path}/${name}`,
      });
  });

  test('rejects archives without readable files or with unsafe paths', async () => {
    const nothing = given('nothing.tar', tarOf({ a: Buffer.from('a'), b: Buffer.from('b') }));
    await assert.rejects(hashkv(nothing, newest, context), { code: 'kind.unknown' });
    const hostile = given('hostile.tar', tarOf({ '../../out.db': backup }));
    await assert.rejects(hashkv(hostile, newest, context), { code: 'bundle.entry' });
    assert.equal(existsSync(join(folder, 'out.db')), false);
  });

  test('names TMPDIR when the disk is full, and cleans up after an interruption', async () => {
    const path = given('large.db.gz', gzipSync(backup));
    const full = (): never => {
      const file = join(temporary, readdirSync(temporary)[0]!, '0', 'db');
      throw new ToolError('io.no-space', `write ${file}: no space left on device`, { where: { file } });
    };
    await assert.rejects(
      openInput(path, {}, plainContext({ disk: { ...realDisk(), write: full } })),
      (error: ToolError) => {
        assert.equal(error.code, 'io.no-space');
        assert.equal(error.message, `${path} cannot be unpacked to ${temporary}: no space is left`);
        assert.match(error.hint!, /TMPDIR/);
        assert.match((error.cause as Error).message, /no space left on device/);
        return true;
      },
    );
    const signal = AbortSignal.abort();
    const long = given('long.gz', gzipSync(Buffer.alloc(64 << 20), { level: 1 }));
    await assert.rejects(openInput(long, {}, plainContext({ signal })), { code: 'interrupted' });
  });

  test('removes unpacked files when the process exits abruptly', () => {
    const path = given('left.db.gz', gzipSync(backup));
    const module = (name: string): string => JSON.stringify(new URL(`../../src/${name}`, import.meta.url));
    const script = `
    import { readdirSync } from 'node:fs';
    import { plainContext } from ${module('context.js')};
    import { openInput } from ${module('input/input.js')};
    await openInput(${JSON.stringify(path)}, {}, plainContext());
    process.exit(readdirSync(process.env.TMPDIR).length);`;
    const { status } = spawnSync(process.execPath, ['--input-type=module', '-e', script]);
    assert.equal(status, 1);
  });

  test('rejects an archive for operations that write in place', () => {
    const path = given('written.db.gz', gzipSync(backup));
    assert.throws(() => requireLocalPath(path, 'defrag'), { code: 'kind.packed' });
    requireLocalPath(given('written.db', backup), 'defrag');
  });

  test('ignores the entries of GNU tar that hold no file', async () => {
    assert.equal(spawnSync('tar', ['xzf', fixture('datadir/datadir-3.6.tar.gz'), '-C', folder]).status, 0);
    const dataDir = join(folder, 'd3.6');
    const path = join(folder, 'gnu.tar');
    for (const flags of [['-g', join(folder, 'snar')], ['-V', 'nightly'], ['member/snap/db']]) {
      assert.equal(spawnSync('tar', ['cf', path, '-C', dataDir, ...flags, 'member']).status, 0);
      assert.equal((await verifySnapshot(path, {}, context)).verdict, 'GOOD', flags[0]);
    }
  });

  test('rejects an archive whose only entry is skipped as unsupported, and not as damaged', async () => {
    const path = given('unsafe.tar', tarOf({ '../b.db': backup }));
    await assert.rejects(openInput(path, {}, context), UnsupportedError);
  });

  test('offers only paths that select one database of an archive', async () => {
    const path = given('two.tar', tarOf({ 'member/snap/db': backup, 'old.db': backup }));
    await assert.rejects(openInput(path, {}, context), {
      hint: `pass one of them: ${path}/member, ${path}/old.db`,
    });
  });

  test('unpacks an archive once for an operation that opens it twice', async () => {
    const path = given('shared.tar', tarOf({ 'b.db': backup }));
    await using sharing = sharingInputs(context);
    for (let count = 0; count < 2; count++) {
      using input = await openInput(path, {}, sharing);
      rmSync(path, { force: true });
      assert.equal(statSync(input.path).size, backup.length);
    }
  });

  test('points to the WAL beside a database that is selected in an archive', async () => {
    const member = `${fixture('tail/tail-before-3.6.tar.gz')}/tail-3.6/member`;
    const { next } = render(await verifySnapshot(`${member}/snap/db`, {}, context), context);
    assert.deepEqual(next.step, { kind: 'check-member', path: member });
  });

  test('finds a WAL directory in the same archive, and does not call a missing one damage', async () => {
    const path = fixture('datadir/datadir-3.6.tar.gz');
    const verdictWith = async (walDir: string): Promise<string> =>
      (await verifySnapshot(path, { walDir }, context)).verdict;
    assert.match(await verdictWith(`${path}/d3.6/member/wal`), /^GOOD/);
    for (const walDir of [`${path}/typo`, join(folder, 'typo')])
      assert.equal(await verdictWith(walDir), 'UNCHECKED');
  });

  test('counts nested archives against one limit', async () => {
    const inner = tarOf({ 'backup.db': backup });
    const path = given(
      'nested.tar.gz',
      gzipSync(tarOf({ 'inner.tar': inner, 'notes.txt': Buffer.from('x') })),
    );
    const open = async (limits: Partial<ArchiveLimits>): Promise<void> => {
      using _ = await openInput(`${path}/inner.tar`, { limits }, context);
    };
    await open({ entriesMax: 3 });
    await assert.rejects(open({ entriesMax: 2 }), { code: 'bundle.bomb' });
  });

  test('counts the archives that it searches for a second backup against the same limit', async () => {
    const filler = gzipSync(gzipSync(Buffer.alloc(backup.length, 1)));
    const fillers = Object.fromEntries([1, 2, 3].map((number) => [`${number}.gz.gz`, filler]));
    const path = given('fillers.tar.gz', gzipSync(tarOf({ 'backup.db': backup, ...fillers })));
    using _ = await openInput(path, {}, context);
    await assert.rejects(openInput(path, { limits: { sizeBytesMax: 3 * backup.length } }, context), {
      code: 'bundle.bomb',
    });
  });
});
