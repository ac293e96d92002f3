/** The promises of the commands that read a folder of backups as its newest backup. */
import assert from 'node:assert/strict';
import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { type CommandResult, runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';
import { backupName } from '../support/backup-names.ts';
import { type BackupName } from '../../src/backups/name.ts';
import { listBackups } from '../../src/input/backup-list.ts';
import { plainContext } from '../../src/context.ts';

const OLD = buildDatabase({ records: [put(2, 'old')] });
const NEW = buildDatabase({ records: [put(2, 'old'), put(3, 'new')] });

/** Writes the files into the folder `b`, oldest first. Returns a function that runs a command beside it. */
function prepare(
  t: TestContext,
  files: Record<string, Uint8Array>,
): (line: string) => Promise<CommandResult> {
  const directory = scratch(t);
  for (const [i, [name, bytes]] of Object.entries(files).entries()) {
    const path = join(directory, 'b', name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, bytes);
    utimesSync(path, 1e9 + i, 1e9 + i);
  }
  return (line) => runCommand(line.split(' '), { directory });
}

test('a command that shows keys reads the newest backup, and names it once', async (t) => {
  const run = prepare(t, { 'z.db': OLD, 'a.db': NEW });
  const lists = ['kv', 'lease', 'member', 'meta'].map((group) => `${group} ls b`);
  for (const line of [...lists, 'du b', 'diff b@2 b', 'diff b/z.db b']) {
    const [folder, file] = [await run(line), await run(line.replaceAll(/ b(?=@|$)/g, ' b/a.db'))];
    assert.deepEqual([folder.exitCode, folder.stdout], [file.exitCode, file.stdout], line);
    assert.equal(folder.stderr, `b: reading b/a.db, the newest of 2 backups\n${file.stderr}`, line);
  }
});

test('other commands refuse the folder', async (t) => {
  const run = prepare(t, { 'z.db': OLD, 'a.db': NEW });
  for (const line of ['status b', 'kv restore b old --endpoints 127.0.0.1:0 --json']) {
    const { exitCode, stdout, stderr } = await run(line);
    assert.notEqual(exitCode, 0);
    assert.match(stdout + stderr, /is a directory with 2 backups|kind\.unknown/, line);
  }
});

test('a bad newest backup fails as it does by name', async (t) => {
  const cut = NEW.subarray(0, 2 * 4096 + 100);
  for (const [name, bytes] of [
    ['a.db', cut],
    ['a.db', new Uint8Array()],
    ['a.db.gz', gzipSync(cut)],
  ] as const) {
    const run = prepare(t, { 'z.db': OLD, [name]: bytes });
    for (const command of ['kv ls', 'du', 'diff b/z.db']) {
      const [folder, file] = [await run(`${command} b`), await run(`${command} b/${name}`)];
      assert.equal(folder.exitCode, 3);
      assert.equal(folder.stderr.replace(/^b: reading .*\n/, ''), file.stderr);
      if (bytes.length === 0) assert.match(folder.stderr, /may not be a good backup/);
    }
  }
});

test('refuses a folder of gardener, and names the later deltas below its parent', async (t) => {
  const run = prepare(t, {
    'v2/Full-00000000-00000003-1700000000': NEW,
    'v2/Incr-00000004-00000005-1700000060': OLD,
  });
  assert.match((await run('kv ls b/v2')).stderr, /is a folder of gardener/);
  assert.match((await run('kv ls b')).stderr, /reading .*lacks the writes of 1 later delta/);
});

test('reads the newest dated subfolder of one job, but none of two jobs', async (t) => {
  const runs = { 'a-20010908/z.db': OLD, 'a-20010909/a.db': NEW };
  assert.match((await prepare(t, runs)('kv ls b')).stdout, / new$/m);
  const mixed = await prepare(t, { ...runs, 'c-20010908/z.db': OLD, 'c-20010909/z.db': OLD })('kv ls b');
  assert.deepEqual([mixed.exitCode, mixed.stdout], [1, '']);
});

const named = (day: number, over: Partial<BackupName> = {}): string =>
  backupName({ timeMs: Date.UTC(2020, 0, day), ...over });

test('the time in a name decides, and not that of the file', async (t) => {
  const run = prepare(t, { [named(2)]: gzipSync(NEW), [named(1)]: gzipSync(OLD) });
  const { stdout, stderr } = await run('kv ls b');
  assert.match(stdout, /new/);
  assert.doesNotMatch(stderr, /may/);
});

const RESTORE = 'restore b --data-dir out --dry-run';
const BACKUP = gzipSync(sealed(NEW));

test('restore takes the newest backup, and names it', async (t) => {
  const run = prepare(t, { [named(2)]: BACKUP, [named(1)]: gzipSync(OLD) });
  const { exitCode, stderr } = await run(RESTORE);
  assert.equal(exitCode, 0, stderr);
  assert.ok(stderr.includes(`reading b/${named(2)}`));
});

/** Each row has the commands that refuse. The others read the newest backup, with the doubt as a warning. */
const DOUBTS = [
  [
    'a lower revision',
    [named(1, { revision: 3 }), named(2)],
    /revision fell from 3 to 2/,
    'restore drill recover',
  ],
  [
    'less than half of the keys',
    [named(1, { keyCount: 3 }), named(2)],
    /key count fell from 3 to 1/,
    'restore drill recover',
  ],
  [
    'a fall before it',
    [named(1, { keyCount: 9 }), named(2), named(3, { keyCount: 7 })],
    /key count fell/,
    'restore drill recover',
  ],
  [
    'another job',
    [named(1, { source: 'other' }), named(2)],
    /there are 2 series/,
    'restore drill recover kv',
  ],
  [
    'another cluster id',
    [named(1, { clusterId: 8n }), named(2)],
    /cluster id has changed/,
    'restore recover',
  ],
  ['a failed check', [named(1), named(2, { mark: 'damaged' })], /is damaged; the newest usable/, 'restore'],
  [
    'another size than in its name',
    [named(1), named(2, { rules: '' })],
    /but was stored with 600/,
    'restore',
  ],
  ['a time in the future', [named(1), named(1e5)], /has a time in the future/, 'restore drill'],
  [
    'a copy with a later time',
    ['2020-01-02.db.gz', '2020-01-01.db.gz'],
    /has a later time in its name/,
    'restore',
  ],
] as const;
const USES = { restore: RESTORE, drill: 'drill b --etcd ./absent', recover: 'recover b', kv: 'kv ls b' };

for (const [what, names, doubt, refusing] of DOUBTS)
  test(`doubts the newest backup for ${what}`, async (t) => {
    const run = prepare(t, Object.fromEntries(names.map((name) => [name, BACKUP])));
    for (const [name, line] of Object.entries(USES)) {
      const { exitCode, stderr } = await run(line);
      assert.equal(exitCode === 4, refusing.includes(name), line);
      assert.match(stderr.replaceAll(/\s+/g, ' '), doubt, line);
    }
  });

test('verify offers no restore of a backup from after a loss of data', async (t) => {
  const run = prepare(t, { [named(1, { revision: 3 })]: BACKUP, [named(2)]: BACKUP });
  const { stdout } = await run('verify b');
  assert.deepEqual(stdout.match(/(?<=etcdkit restore b\/)\S+/g), [named(1, { revision: 3 })]);
});

const DAY_SECONDS = 86_400;

/** Returns a folder with these files. Each has its content, and its time in seconds from now. */
function writeDated(t: TestContext, files: Record<string, [bytes: Uint8Array, seconds: number]>): string {
  const folder = scratch(t);
  for (const [name, [bytes, seconds]] of Object.entries(files)) {
    const time = Date.now() / 1000 + seconds;
    writeFileSync(join(folder, name), bytes);
    utimesSync(join(folder, name), time, time);
  }
  return folder;
}

const DATED: ReadonlyArray<[title: string, files: Parameters<typeof writeDated>[1]]> = [
  ['a file with a time in the future is not the newest', { 'a.db': [NEW, -60], 'z.db': [OLD, DAY_SECONDS] }],
  ['a file with a time in the future is read if there is no other', { 'a.db': [NEW, DAY_SECONDS] }],
  ['a file is the newest although its clock was a minute ahead', { 'a.db': [NEW, 60], 'z.db': [OLD, -60] }],
  [
    'the time in a name decides if that of the file is in the future',
    { [named(2)]: [gzipSync(NEW), DAY_SECONDS], [named(1)]: [gzipSync(OLD), -60] },
  ],
  [
    'a file whose name is in the future is not the newest',
    { [named(2)]: [gzipSync(NEW), -60], [named(1, { timeMs: Date.UTC(2200, 0) })]: [gzipSync(OLD), -1e9] },
  ],
];

for (const [title, files] of DATED)
  test(title, async (t) =>
    assert.match((await runCommand(['kv', 'ls', writeDated(t, files)])).stdout, / new$/m),
  );

test('a limit on the count keeps the newest backups, and those with a time in the future', async (t) => {
  const folder = writeDated(t, {
    'a.db': [OLD, -10],
    'b.db': [OLD, -30],
    'c.db': [OLD, -20],
    'd.db': [OLD, DAY_SECONDS],
  });
  const { backups } = await listBackups(folder, { newest: 2 }, plainContext());
  assert.deepEqual(backups.map(({ path }) => basename(path)).sort(), ['a.db', 'c.db', 'd.db']);
});
