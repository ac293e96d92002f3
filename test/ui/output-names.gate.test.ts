/** Tests that every output of every command follows its name or refuses it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { shellQuote } from '../../src/base/text/shell.ts';
import { loadCommands } from '../../src/cli/commands.ts';
import { CONNECTION_FLAGS } from '../../src/ui/shared-flags.ts';
import { plainContext } from '../../src/context.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { openChannel } from '../support/channel.ts';
import { type CommandResult, runCommand } from '../support/command.ts';
import { fixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { put, serveAt } from '../support/served.ts';
import { sendBackup, startSnapshotServer } from '../support/snapshot-server.ts';
import { BIN } from '../cli/program.ts';

const BACKUP_PATH = fixture('snap/snap-3.6.db');
const BACKUP = readFileSync(BACKUP_PATH);
const folder = scratch({ after });
/** `serve` also takes its settings from variables and a file, so it checks them itself. */
const commands = (await loadCommands()).filter(({ name }) => name !== 'serve');

/** Flags with a free value that does not name an output. Any other such flag must define `writes`. */
const NOT_OUTPUTS = new Set([
  ...Object.keys(CONNECTION_FLAGS),
  ...`backups source sse-kms-key-id
    bump-revision compact config-file copy-from data-dir delete delete-prefix encrypt-to encryption-config etcd
    exclude facts gone initial-advertise-peer-urls initial-cluster initial-cluster-token learner name namespace old-data-dir owner
    include installation keep-prefix missing-from peer preview-id restored root registry-prefix selector shard since source-wal-dir start-snap stopped stream-decoder to-command to-prefix under until wal-dir`.split(
    /\s+/,
  ),
]);
/** Outputs whose flag names an input in other commands. */
const ALSO_OUTPUTS = ['snapshot restore data-dir', 'snapshot restore wal-dir'];

let count = 0;

/** Runs the program in a new directory, which is also its TMPDIR. */
async function run(
  argv: readonly string[],
  prepare?: (cwd: string) => void,
): Promise<CommandResult & { cwd: string; names: string[] }> {
  const cwd = join(folder, String(++count));
  mkdirSync(cwd);
  prepare?.(cwd);
  const result = await runCommand(argv, { directory: cwd, environment: { TMPDIR: cwd } });
  return { ...result, cwd, names: readdirSync(cwd) };
}

async function serveBackup(t: { after(run: () => unknown): void }, backup: Buffer): Promise<string> {
  const sent = { database: backup.subarray(0, -32), digest: backup.subarray(-32) };
  const { server, endpoint } = await startSnapshotServer((stream) => sendBackup(stream, sent));
  t.after(() => server.close(0));
  return endpoint;
}

test('every flag with a free value is declared as an output or listed as none', () => {
  const undeclared = commands.flatMap(({ name, flags }) =>
    Object.entries(flags)
      .filter(([, { kind, words, writes }]) => (kind === 'text' || kind === 'list') && !words && !writes)
      .filter(([flag]) => !NOT_OUTPUTS.has(flag) || ALSO_OUTPUTS.includes(`${name} ${flag}`))
      .map(([flag]) => `${name} --${flag}`),
  );
  assert.deepEqual(undeclared, []);
});

test('every output refuses the names that it cannot follow, before any work', async () => {
  const REFUSED = {
    plain: [
      '~/a',
      '~',
      '~root/a',
      '-',
      '/dev/stdout',
      'a.gz',
      'a.GZ',
      'a.zst',
      'a.tgz',
      'a.tar',
      'a.zip',
      '/dev/null',
    ],
    file: ['~/a', '-', 'a.tar.gz', 'a.zip', '/dev/null'],
    stream: ['~/a', 'a.tar.gz', 'a.TGZ', 'a.tar', 'a.zip', 'a.tar.zst', '/dev/null', '/dev/stderr'],
    archive: ['~/a.tar', '/dev/null'],
  };
  for (const { name, flags, operands, required = [] } of commands) {
    for (const [flag, { writes }] of Object.entries(flags)) {
      const others = required.filter((other) => other !== flag);
      const start = [
        ...name.split(' '),
        ...Array.from({ length: operands.min }, () => 'absent'),
        ...others.map((other) => `--${other}=${flags[other]!.words?.[0] ?? 'other'}`),
      ];
      for (const output of writes ? REFUSED[writes] : []) {
        const { exitCode, stdout, stderr, names } = await run([...start, `--${flag}`, output]);
        assert.match(stderr, new RegExp(`^Error: ${name} --${flag} cannot write .*\n  hint: `), output);
        assert.deepEqual([exitCode, stdout.length, names], [2, 0, []], stderr);
      }
    }
  }
});

test('serve refuses such names for its directories and its log', async () => {
  for (const flag of ['--data-dir=-', '--wal-dir=a.gz', '--log-outputs=a.gz']) {
    const { exitCode, stderr, names } = await run(['serve', flag]);
    assert.match(stderr, /cannot write/);
    assert.deepEqual([exitCode, names], [2, []]);
  }
});

test('every stream writes the same content to a file, to gzip and to stdout', async (t) => {
  const endpoint = await serveBackup(t, BACKUP);
  const dataDir = join(folder, 'member');
  const member = await serveAt(dataDir);
  const channel = await openChannel(member.endpoint);
  await put(channel, 'a', 'b');
  channel.close();
  await member.server.stop(1000);
  const lines = [
    ['snapshot', 'save', '--endpoints', endpoint],
    ['snapshot', 'save', '--data-dir', dataDir, '-o'],
    ['ctl', 'snapshot', 'save', '--endpoints', endpoint],
    ['edit', BACKUP_PATH, '--compact', '-o'],
    ['report', BACKUP_PATH, '-o'],
  ];
  for (const { name, flags } of commands) {
    if (Object.values(flags).some(({ writes }) => writes === 'stream'))
      assert.ok(
        lines.some((line) => line.join(' ').startsWith(name)),
        name,
      );
  }
  for (const line of lines) {
    const plain = await run([...line, 'out']);
    const content = readFileSync(join(plain.cwd, 'out'));
    // The HTML report contains the duration of its checks.
    const assertSame = (bytes: Buffer): void =>
      line[0] === 'report'
        ? assert.match(bytes.toString(), /^<!doctype html>.*<\/html>\n?$/is)
        : assert.ok(bytes.equals(content), line.join(' '));
    const packed = await run([...line, 'out.gz']);
    const path = join(packed.cwd, 'out.gz');
    assert.deepEqual([packed.exitCode, packed.names], [0, ['out.gz']], packed.stderr);
    assertSame(gunzipSync(readFileSync(path)));
    assert.equal(statSync(path).mode, statSync(join(plain.cwd, 'out')).mode);
    if (line.includes('save')) assert.equal((await verifySnapshot(path, {}, plainContext())).verdict, 'GOOD');
    for (const more of [['-'], ['/dev/stdout', '-w', 'json']]) {
      const piped = await run([...line, ...more]);
      assert.deepEqual([piped.exitCode, piped.names], [0, []], piped.stderr);
      assertSame(piped.raw.stdout);
      assert.match(piped.stderr, more.length > 1 && line[0] !== 'ctl' ? /^[[{]/ : /saved|wrote|drew|edited/);
    }
  }
});

test('sends no byte of a damaged backup, and leaves no file', async (t) => {
  const endpoint = await serveBackup(t, Buffer.from(BACKUP).fill(1, BACKUP.length - 8));
  for (const output of ['-', 'out.gz']) {
    const { exitCode, stdout, names } = await run(['save', output, '--endpoints', endpoint]);
    assert.deepEqual([exitCode, stdout.length, names], [3, 0, []]);
  }
});

test('only ctl replaces an existing gzip file', async (t) => {
  const line = ['snapshot', 'save', 'out.gz', '--endpoints', await serveBackup(t, BACKUP)];
  const prepare = (cwd: string): void => writeFileSync(join(cwd, 'out.gz'), 'old');
  assert.equal((await run(line, prepare)).exitCode, 4);
  const { cwd } = await run(['ctl', ...line], prepare);
  const { cwd: fresh } = await run(line);
  const [replaced, created] = [cwd, fresh].map((folder) => gunzipSync(readFileSync(join(folder, 'out.gz'))));
  assert.ok(replaced!.equals(created!));
});

test('refuses to append to its input', () => {
  const cwd = scratch({ after });
  writeFileSync(join(cwd, 'in.db'), BACKUP);
  const line = `${shellQuote(process.execPath)} ${shellQuote(BIN)} recover in.db -o - >> in.db`;
  assert.equal(spawnSync('sh', ['-c', line], { cwd }).status, 2);
  assert.ok(readFileSync(join(cwd, 'in.db')).equals(BACKUP));
});

test('fails if the reader has closed stdout, or if stderr goes there too', () => {
  const cwd = scratch({ after });
  for (const command of ['report', 'bundle create']) {
    const line = `${shellQuote(process.execPath)} ${shellQuote(BIN)} ${command} ${shellQuote(BACKUP_PATH)} -o -`;
    // Descriptor 4 writes to a pipe whose only reader is already closed.
    const closed = spawnSync('sh', ['-c', `rm -f p; mkfifo p; exec 3<>p 4>p 3<&-; ${line} >&4`], {
      cwd,
      encoding: 'utf8',
    });
    assert.match(closed.stderr, /stdout was closed/);
    assert.equal(closed.status, 1);
    assert.equal(spawnSync('sh', ['-c', `${line} >mixed 2>&1`], { cwd }).status, 2);
  }
});
