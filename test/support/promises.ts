/**
 * The parts of the `promises.test.ts` files: a folder with files of real etcd, a disk that can be watched and made to
 * fail, and a reader of databases that shares no code with the program.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { mock, test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { lockExclusive } from '../../src/base/fs/lock.ts';
import { type CommandOptions, type CommandResult, runCommand } from './command.ts';
import { memberDir, readFixture, unpacked } from './fixtures.ts';
import { NEEDS_LOCKS, needsLinux } from './needs.ts';
import { scratch } from './scratch.ts';

export const DATABASE = 'data/member/snap/db';
export const SEGMENT = 'data/member/wal/0000000000000000-0000000000000000.wal';
export const PAGE = 4096;
const DIGEST_SIZE = 32;
/** Beyond this size, the files of these members have only preallocated zeros. */
const USED_SIZE = 64 << 10;

type Change = (bytes: Buffer) => Buffer;

/** Keys and values in hex, by bucket. */
export type Buckets = Record<string, Record<string, string>>;

export const hex = (text: string): string => Buffer.from(text, 'latin1').toString('hex');

/** A working directory with `backup.db` and the stopped member `data`. Both have the same state, at revision 19. */
export class Folder {
  readonly t: TestContext;
  readonly root: string;

  constructor(t: TestContext, version: Parameters<typeof memberDir>[0] = '3.6') {
    this.t = t;
    this.root = scratch(t);
    this.write('backup.db', readFixture(`snap/snap-${version}.db`));
    this.addMember('data', memberDir(version));
  }

  path(name: string): string {
    return join(this.root, name);
  }

  read(name: string): Buffer {
    return fs.readFileSync(this.path(name));
  }

  write(name: string, content: Uint8Array | string): void {
    fs.mkdirSync(dirname(this.path(name)), { recursive: true });
    fs.writeFileSync(this.path(name), content);
  }

  change(name: string, change: Change): void {
    this.write(name, change(this.read(name)));
  }

  list(name = ''): string[] {
    return fs.readdirSync(this.path(name)).sort();
  }

  /** Replaces a data directory by a copy of a member directory. */
  addMember(name: string, member: string): void {
    fs.rmSync(this.path(name), { recursive: true, force: true });
    for (const file of fs.readdirSync(member, { recursive: true, encoding: 'utf8' })) {
      if (!/(?:db|\.snap|\.wal)$/.test(file)) continue;
      this.write(join(name, 'member', file), readStart(join(member, file)));
    }
  }

  /** Replaces `data` by a member whose database is more than 40 entries behind its WAL. */
  useLaggingMember(version = '3.6'): void {
    this.addMember('data', unpacked(`tail/tail-before-${version}.tar.gz`, `tail-${version}/member`));
  }

  /** Holds the lock of a file until the test ends, as etcd does. */
  async lock(name = DATABASE): Promise<void> {
    const lock = await lockExclusive(this.path(name), { timeoutMs: 0 });
    this.t.after(() => lock.release());
  }

  /** Keeps the database open in another process, like an etcd that waits for the lock. */
  openElsewhere(): void {
    const fd = fs.openSync(this.path(DATABASE), 'r+');
    const child = spawn('sh', ['-c', 'read line'], { stdio: ['pipe', 'ignore', 'ignore', fd] });
    fs.closeSync(fd);
    this.t.after(() => once(child.stdin!.end() && child, 'close'));
  }

  /** Runs a command line, and asserts its exit code. */
  async run(line: string, exitCode = 0, options: CommandOptions = {}): Promise<CommandResult> {
    const result = await runCommand(line.split(' '), { ...options, directory: this.root });
    assert.equal(
      result.exitCode,
      exitCode,
      `${line}: exit ${result.exitCode}\n${result.stdout}${result.stderr}`,
    );
    return result;
  }

  /** Like `run`, and asserts that the files stay as they are. Only those below `outputs` may appear or change. */
  async runKeeping(
    line: string,
    {
      exitCode = 0,
      outputs = [],
      ...options
    }: CommandOptions & { exitCode?: number; outputs?: string[] } = {},
  ): Promise<CommandResult> {
    const isOutput = (name: string): boolean => outputs.some((output) => `${name}/`.startsWith(`${output}/`));
    const readOthers = (): string[] =>
      fs
        .readdirSync(this.root, { recursive: true, encoding: 'utf8' })
        .filter((name) => !isOutput(name))
        .sort()
        .map((name) => `${name} ${describeFile(this.path(name))}`);
    const before = readOthers();
    const result = await this.run(line, exitCode, options);
    assert.deepEqual(readOthers(), before, `${line} has changed or left files`);
    return result;
  }

  buckets(name: string): Buckets {
    return readBuckets(this.read(name));
  }

  /** Asserts that a file ends in the SHA-256 of its pages. */
  assertSealed(name: string): void {
    const bytes = this.read(name);
    assert.equal(bytes.length % PAGE, DIGEST_SIZE);
    assert.ok(resealed((same) => same)(Buffer.from(bytes)).equals(bytes), `${name} has a wrong SHA-256`);
  }

  /** Returns the permissions in octal. */
  mode(name: string): string {
    return (fs.statSync(this.path(name)).mode & 0o777).toString(8);
  }

  /** Returns each `uid:gid` that occurs in a directory. */
  owners(name: string): string[] {
    const stats = listTree(this.path(name)).map((path) => fs.statSync(path));
    return [...new Set(stats.map(({ uid, gid }) => `${uid}:${gid}`))];
  }

  setOwner(name: string, uid: number, gid: number): void {
    for (const path of listTree(this.path(name))) fs.chownSync(path, uid, gid);
  }
}

/** Returns the mode of a path, and for a file also its content and its time. */
function describeFile(path: string): string {
  const stats = fs.statSync(path, { bigint: true });
  const mode = stats.mode.toString(8);
  return stats.isFile() ? `${mode} ${hash('sha256', fs.readFileSync(path))} ${stats.mtimeNs}` : mode;
}

function listTree(path: string): string[] {
  if (!fs.statSync(path).isDirectory()) return [path];
  return [path, ...fs.readdirSync(path).flatMap((name) => listTree(join(path, name)))];
}

/** Returns a file without most of its preallocated zeros. */
export function readStart(path: string): Buffer {
  const bytes = Buffer.alloc(USED_SIZE);
  const fd = fs.openSync(path, 'r');
  const size = fs.readSync(fd, bytes);
  fs.closeSync(fd);
  return bytes.subarray(0, size);
}

/** Reads a database by the layout in bbolt's `internal/common`. */
function readBuckets(file: Buffer): Buckets {
  const u64 = (bytes: Buffer, at: number): number => Number(bytes.readBigUInt64LE(at));
  const pageAt = (id: number): Buffer => file.subarray(id * PAGE);
  const readRows = (page: Buffer): Array<[Buffer, Buffer]> =>
    Array.from({ length: page.readUInt16LE(10) }, (_, i) => page.subarray(16 + 16 * i)).flatMap((element) => {
      const isBranch = page.readUInt16LE(8) === 1;
      if (isBranch) return readRows(pageAt(u64(element, 8)));
      const keyStart = element.readUInt32LE(4);
      const keyEnd = keyStart + element.readUInt32LE(8);
      const valueEnd = keyEnd + element.readUInt32LE(12);
      return [[element.subarray(keyStart, keyEnd), element.subarray(keyEnd, valueEnd)]];
    });
  const meta = pageAt(u64(pageAt(0), 64) > u64(pageAt(1), 64) ? 0 : 1);
  const buckets: Buckets = {};
  for (const [name, header] of readRows(pageAt(u64(meta, 32)))) {
    const root = u64(header, 0);
    const rows = readRows(root === 0 ? header.subarray(16) : pageAt(root));
    buckets[name.toString()] = Object.fromEntries(rows.map((row) => row.map((part) => part.toString('hex'))));
  }
  return buckets;
}

/** Returns a dump that bbolt has made. By default it is that of `backup.db`. */
export function dumpedBuckets(name = 'expected/buckets-snap-3.6.json'): Buckets {
  const { buckets } = JSON.parse(readFixture(name).toString()) as { buckets: Record<string, string[][]> };
  return Object.fromEntries(
    Object.entries(buckets).map(([bucket, rows]) => [bucket, Object.fromEntries(rows)]),
  );
}

/** Returns the buckets that clients have filled. */
export function userData({ key, lease, auth, authUsers, authRoles, alarm }: Buckets): object {
  return { key, lease, auth, authUsers, authRoles, alarm };
}

/** Returns a change of every occurrence of a text, in `latin1`, into another of its length. */
export function replacing(text: string, other: string): Change {
  return (bytes) => {
    assert.ok(bytes.includes(text, 0, 'latin1'), `the file lacks ${JSON.stringify(text)}`);
    return Buffer.from(bytes.toString('latin1').replaceAll(text, other), 'latin1');
  };
}

export function zeroing(page: number, count = 1): Change {
  return (bytes) => bytes.fill(0, page * PAGE, (page + count) * PAGE);
}

/** Returns a change that the SHA-256 of a backup does not show, as if the member had been damaged before. */
export function resealed(change: Change): Change {
  return (bytes) => {
    const pages = change(bytes.subarray(0, -DIGEST_SIZE));
    return Buffer.concat([pages, hash('sha256', pages, 'buffer')]);
  };
}

/** Only a checksum or a second copy shows this change. */
export const changeValue = replacing('val5', 'valX');

/** Damage in the pages and the records of the fixture of 3.6, with the code that reports it. */
export const RECORD_DAMAGE: ReadonlyArray<readonly [what: string, code: string, change: Change]> = [
  ['a zeroed leaf', 'bolt.page.id', zeroing(5)],
  ['revisions out of order', 'bolt.page.order', replacing('\0\0\x07_', '\0\0\x01_')],
  ['a record under another revision', 'mvcc.', replacing('key5\x10\x06\x18\x06', 'key5\x10\x06\x18\x07')],
  ['a skipped version of a key', 'mvcc.history', replacing('\x18\x12 \x02*\x012', '\x18\x12 \x05*\x012')],
];

/** Damage in the small buckets of that fixture. */
export const SCHEMA_DAMAGE: typeof RECORD_DAMAGE = [
  ['a malformed user', 'schema.', replacing('\n\x04root\x12', '\n\x7froot\x12')],
  ['a malformed lease', 'schema.', replacing('a\x10\x90\x1c', 'a\x17\x90\x1c')],
  ['a malformed cluster version', 'schema.', replacing('clusterVersion3.6.0', 'clusterVersion3.x.0')],
];

/** Replaces functions of `node:fs` until the test ends. */
function patchFs(t: TestContext, functions: Partial<Record<keyof typeof fs, Function>>): void {
  const mocks = Object.entries(functions).map(([name, run]) => mock.method(fs, name as 'statSync', run));
  syncBuiltinESMExports();
  t.after(() => {
    for (const patched of mocks) patched.mock.restore();
    syncBuiltinESMExports();
  });
}

/** Passes each write and copy of the program through `change`, which may also throw. */
export function onWrite({ t }: Folder, change: Change): void {
  const { writeSync } = fs;
  t.mock.method(fs.promises, 'copyFile', async (from: string, to: string) => {
    fs.writeFileSync(to, change(fs.readFileSync(from)));
  });
  patchFs(t, {
    writeSync(fd: number, bytes: Uint8Array, start: number, size: number, position?: number) {
      // Only the program writes at a position.
      if (typeof position !== 'number') return writeSync(fd, bytes, start, size, position);
      return writeSync(fd, change(Buffer.from(bytes.subarray(start, start + size))), 0, size, position);
    },
  });
}

/** Runs `act` when the program first writes. */
export function atFirstWrite(folder: Folder, act: () => void): void {
  const actions = [act];
  onWrite(folder, (bytes) => {
    actions.pop()?.();
    return bytes;
  });
}

/** Calls `see` after each rename of the program. */
export function onRename({ t }: Folder, see: () => void): void {
  const { renameSync } = fs;
  patchFs(t, {
    renameSync(from: string, to: string) {
      renameSync(from, to);
      see();
    },
  });
}

/** Makes the disk store one wrong byte wherever `text` is written, and report success. */
export function corruptWrites(folder: Folder, text: string): void {
  const change = replacing(text, `${text.slice(0, -1)}X`);
  onWrite(folder, (bytes) => (bytes.includes(text) ? change(bytes) : bytes));
}

/** Makes the disk full once `text` is written. */
export function fillDiskAt(folder: Folder, text: string): void {
  onWrite(folder, (bytes) => {
    if (bytes.includes(text)) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    return bytes;
  });
}

/** Runs a command, and asserts that it syncs each file before it gets its name, and everything before it ends. */
export async function assertDurable(folder: Folder, line: string): Promise<void> {
  const real = { ...fs };
  const unsynced = new Set<number>();
  const faults: string[] = [];
  const findUnsynced = (path: string): string[] =>
    listTree(path).filter((file) => unsynced.has(fs.statSync(file).ino));
  const syncing =
    (name: 'fsync' | 'fsyncSync' | 'fdatasync' | 'fdatasyncSync') =>
    (fd: number, done: fs.NoParamCallback) => {
      unsynced.delete(fs.fstatSync(fd).ino);
      real[name](fd, done);
    };
  const naming = (name: 'renameSync' | 'linkSync') => (from: string, to: string) => {
    faults.push(...findUnsynced(from));
    real[name](from, to);
    unsynced.add(fs.statSync(dirname(to)).ino);
  };
  let writeCount = 0;
  const { copyFile } = fs.promises;
  folder.t.mock.method(fs.promises, 'copyFile', async (from: string, to: string, mode?: number) => {
    await copyFile(from, to, mode);
    writeCount++;
    unsynced.add(fs.statSync(to).ino);
  });
  patchFs(folder.t, {
    writeSync(...parameters: Parameters<typeof fs.writeSync>) {
      writeCount++;
      unsynced.add(fs.fstatSync(parameters[0]).ino);
      return real.writeSync(...parameters);
    },
    fsync: syncing('fsync'),
    fsyncSync: syncing('fsyncSync'),
    fdatasync: syncing('fdatasync'),
    fdatasyncSync: syncing('fdatasyncSync'),
    renameSync: naming('renameSync'),
    linkSync: naming('linkSync'),
  });
  await folder.run(line);
  assert.ok(writeCount > 0);
  assert.deepEqual([...faults, ...findUnsynced(folder.root)], []);
}

/** A command line that must fail, and leave every file as it was. */
export interface Failure extends CommandOptions {
  when: string;
  line: string;
  exitCode: number;
  /** The error code, or its start. */
  code: string;
  prepare?(folder: Folder): unknown;
  /** Files that `prepare` goes on changing. */
  outputs?: string[];
  skip?: string | false;
}

/** Defines one test for each failure. */
export function failureTests(command: string, failures: readonly Failure[]): void {
  for (const { when, line, code, prepare, skip = false, ...options } of failures) {
    test(`${command} exits with ${options.exitCode} and changes nothing for ${when}`, { skip }, async (t) => {
      const folder = new Folder(t);
      await prepare?.(folder);
      const { stdout } = await folder.runKeeping(`${command} ${line} --json`, options);
      assert.ok(stdout.includes(`"code":"${code}`), `expected ${code}: ${stdout}`);
    });
  }
}

/** Returns the failure for an archive in which only the checksum is wrong. */
export function archiveFailure(flags = ''): Failure {
  return {
    when: 'an archive with a wrong checksum',
    line: `backup.db.gz ${flags}`.trim(),
    exitCode: 3,
    code: 'bundle.gzip',
    prepare(folder) {
      const archive = gzipSync(folder.read('backup.db'));
      folder.write('backup.db.gz', archive.fill(0, archive.length - 8, archive.length - 4));
    },
  };
}

/** Returns the failures of a command line that changes the database of `data` in place. */
export function lockFailures(line: string): Failure[] {
  return [
    {
      when: 'a running etcd',
      line: `${line} --no-lock --timeout 1ms`,
      exitCode: 4,
      code: 'lock.held',
      prepare: (folder) => folder.lock(),
      ...NEEDS_LOCKS,
    },
    {
      when: 'a host without flock',
      line,
      exitCode: 4,
      code: 'lock.unavailable',
      environment: { PATH: '/nonexistent' },
      ...needsLinux(),
    },
    {
      when: 'an etcd that waits for the lock',
      line: `${line} --no-lock`,
      exitCode: 4,
      code: 'lock.held',
      prepare: (folder) => folder.openElsewhere(),
      ...needsLinux(),
    },
  ];
}

/** Returns the failure for an input file that grows once the program has begun to write. */
export function changingFailure(line: string, file: string): Failure {
  return {
    when: `a change of ${file} during ${line}`,
    line,
    exitCode: 1,
    code: 'backup.changing',
    outputs: [file],
    prepare: (folder) => atFirstWrite(folder, () => fs.appendFileSync(folder.path(file), Buffer.alloc(PAGE))),
  };
}

/** Runs a command while another program creates `file`. Asserts that it fails, keeps that file, and leaves no other. */
export async function assertKeepsLateFile(folder: Folder, line: string, file: string): Promise<void> {
  const listAll = (): string[] => listTree(folder.root).filter((path) => fs.statSync(path).isFile());
  const expected = [...listAll(), folder.path(file)];
  atFirstWrite(folder, () => folder.write(file, 'foreign'));
  const { exitCode } = await runCommand(line.split(' '), { directory: folder.root });
  assert.notEqual(exitCode, 0);
  assert.equal(folder.read(file).toString(), 'foreign');
  assert.deepEqual(listAll().sort(), expected.sort());
}
