/** `--quiet` hides a plain success, and nothing else. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { TRAILER_SIZE } from '../../src/format/backup/trailer.ts';
import { bundleCreate, save } from '../../src/index.ts';
import { runCommand } from '../support/command.ts';
import { fixture, memberDir, unpacked } from '../support/fixtures.ts';
import { listFields, readSchema } from '../support/json-schema.ts';
import { changeValue } from '../support/promises.ts';
import { scratch } from '../support/scratch.ts';
import { sendBackup, startSnapshotServer } from '../support/snapshot-server.ts';

const BACKUP = fixture('snap/snap-3.6.db');
const PARTIAL = fixture('stored/0.2.0/origin-partial.db');
const GO_FORMS = ['StatusResult', 'HashkvResult', 'VersionResult'];

const out = (t: TestContext): string => join(scratch(t), 'out');

/** Runs a command that succeeds with `--quiet`, as text and as JSON. Both must have the warning. */
async function assertWarns(
  t: TestContext,
  words: (output: string) => string[],
  warning: RegExp,
): Promise<void> {
  const text = await runCommand([...words(out(t)), '--quiet']);
  assert.equal(text.exitCode, 0, text.stderr);
  assert.match(text.stdout + text.stderr, warning);
  const json = await runCommand([...words(out(t)), '--quiet', '--json']);
  assert.match(JSON.parse(json.stdout).warnings.join('\n'), warning);
}

test('every result in our own form has warnings', () => {
  const lacking = Object.entries(readSchema().definitions)
    .filter(([name]) => name.endsWith('Result') && !GO_FORMS.includes(name))
    .filter(([, shape]) => listFields(shape).every(({ path }) => path !== 'warnings'));
  assert.deepEqual(lacking, []);
});

test('a plain success prints nothing', async (t) => {
  for (const words of [
    ['verify', BACKUP],
    ['restore', BACKUP, '--data-dir', out(t)],
    ['defrag', BACKUP, '-o', out(t)],
    ['doctor', '--facts', fixture('stored/0.2.0/facts-healthy.json')],
  ]) {
    const { exitCode, stdout, stderr } = await runCommand([...words, '--quiet']);
    assert.deepEqual([exitCode, stdout + stderr], [0, ''], words[0]);
  }
});

test('a risk of doctor is printed', async (t) => {
  const { facts } = JSON.parse(readFileSync(fixture('stored/0.2.0/facts-healthy.json'), 'utf8'));
  facts.local = [{ id: 'low-disk', level: 'warning', proof: ['12 MB are free'] }];
  const path = out(t);
  writeFileSync(path, JSON.stringify({ facts }));
  await assertWarns(t, () => ['doctor', '--facts', path], /12 MB are free/);
});

test('a skipped check of the SHA-256 is printed', async (t) => {
  const path = out(t);
  writeFileSync(path, changeValue(readFileSync(BACKUP)));
  await assertWarns(
    t,
    (output) => ['restore', path, '--all-members', output, '--skip-hash-check'],
    /SHA-256/,
  );
});

test('the loss in a partial recovery is printed by each command that uses it', async (t) => {
  await assertWarns(t, () => ['verify', PARTIAL], /partial recovery/);
  await assertWarns(t, (output) => ['restore', PARTIAL, '--data-dir', output], /partial recovery/);
  await assertWarns(t, (output) => ['edit', PARTIAL, '--compact', '-o', output], /partial recovery/);
  await assertWarns(t, (output) => ['report', PARTIAL, '-o', `${output}.html`], /partial recovery/);
});

test('an edit of a partial recovery stays one', async (t) => {
  const edited = out(t);
  await runCommand(['edit', PARTIAL, '--compact', '-o', edited]);
  await assertWarns(t, () => ['verify', edited], /partial recovery/);
});

test('an alarm is printed by each command that writes a backup with it, or compares one', async (t) => {
  const member = join(unpacked('datadir/misc-alarm-downgrade-promote-3.6.tar.gz'), 'mi');
  const backup = out(t);
  await save({ dataDir: member, output: backup, keepTail: true });
  const bytes = readFileSync(backup);
  const sent = { database: bytes.subarray(0, -TRAILER_SIZE), digest: bytes.subarray(-TRAILER_SIZE) };
  const { server, endpoint } = await startSnapshotServer((stream) => sendBackup(stream, sent));
  t.after(() => server.close(0));
  for (const words of [
    (output: string) => ['save', '--endpoints', endpoint, '-o', output],
    (output: string) => ['save', member, '--keep-tail', '-o', output],
    (output: string) => ['recover', backup, '-o', output],
    (output: string) => ['edit', backup, '--compact', '-o', output],
    (output: string) => ['bundle', 'create', backup, '-o', `${output}.tar`],
    () => ['compare', backup, member],
  ])
    await assertWarns(t, words, /NOSPACE/);
});

test('an accepted loss is printed', async (t) => {
  const path = out(t);
  writeFileSync(path, readFileSync(join(memberDir('3.6'), 'snap/db')));
  const words = (output: string): string[] => ['edit', path, '--compact', '--accept-loss', '-o', output];
  await assertWarns(t, words, /can lack the last writes/);
});

test('a notice is a warning of the result, in JSON and in the library', async (t) => {
  const database = join(memberDir('3.6'), 'snap/db');
  const words = (output: string): string[] => ['bundle', 'create', database, '-o', `${output}.tar`];
  await assertWarns(t, words, /only its WAL holds/);
  const { warnings } = await bundleCreate(database, { output: `${out(t)}.tar` });
  assert.match(warnings.join(), /only its WAL holds/);
});

test('a command that lists prints its answer', async () => {
  for (const words of [
    ['auth', 'ls', BACKUP],
    ['du', BACKUP],
    ['db', 'info', BACKUP],
    ['wal', 'ls', memberDir('3.6')],
    ['snap', 'dump', fixture('datadir/snap-3.6-0000000000000002-0000000000000015.snap')],
  ]) {
    const [usual, quiet] = [await runCommand(words), await runCommand([...words, '--quiet'])];
    assert.notEqual(usual.stdout, '');
    assert.equal(quiet.stdout, usual.stdout);
  }
});
