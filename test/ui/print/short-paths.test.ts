import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, truncateSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { shortNames } from '../../../src/ui/print/short-paths.ts';
import { render } from '../../../src/base/text/render.ts';
import { runCommand } from '../../support/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';

const NAME = 'etcd-20260302T030000.000Z-000000000000000a-cp1-r6-k4-7b114207.db';
const FOLDER = '/srv/incidents/2026-03-02/production/eu-west-1/control-plane';

const shortener = (paths: string[]) => (text: string) => render(text, { names: shortNames(paths) });

function truncatedBackup(t: TestContext, name = NAME): string {
  const path = join(scratch(t), name);
  mkdirSync(dirname(path), { recursive: true });
  copyFileSync(fixture('snap/snap-3.6.db'), path);
  truncateSync(path, 20_000);
  return path;
}

test('shortens only long paths, and keeps what follows them', () => {
  const shorten = shortener(['backup.db', NAME, `${FOLDER}/data`]);
  assert.equal(shorten(`backup.db is older than ${NAME}`), 'backup.db is older than …-7b114207.db');
  assert.equal(shorten(`${FOLDER}/data/member/wal is cut`), '…/control-plane/data/member/wal is cut');
});

test('keeps enough of each path to tell the inputs apart', () => {
  const paths = ['cp1', 'cp2'].map((host) => `${FOLDER}/${host}/var/lib/etcd`);
  assert.equal(shortener(paths)(paths.join(' and ')), '…/cp1/var/lib/etcd and …/cp2/var/lib/etcd');
});

test('a reader names a long path once in its findings', async (t) => {
  const { stderr } = await runCommand(['kv', 'ls', truncatedBackup(t)]);
  const findings = stderr.split('\n').filter((line) => line.startsWith('Damage: '));
  assert.ok(findings.length > 1, stderr);
  assert.equal(findings.join().split(NAME).length - 1, 1);
});

test('a reader keeps the path of a file whose name another input can have', async (t) => {
  const { stderr } = await runCommand(['kv', 'ls', truncatedBackup(t, `${FOLDER}/cp1/member/snap/db`)]);
  const findings = stderr.split('\n').filter((line) => line.startsWith('Damage: '));
  assert.ok(findings.length > 1, stderr);
  for (const line of findings) assert.match(line, /\/cp1\//);
});

for (const line of [
  'verify',
  'verify --summary',
  'recover',
  'restore --dry-run',
  'restore --dry-run --accept-loss',
]) {
  test(`${line} names a long path once, and keeps it whole in commands`, async (t) => {
    const path = truncatedBackup(t);
    const { raw } = await runCommand([...line.split(' '), path]);
    const lines = Buffer.concat([raw.stdout, raw.stderr]).toString().split('\n');
    const commands = lines.filter((text) => /^ +etcdkit (?:verify|recover) /.test(text));
    assert.equal(lines.join().split(NAME).length - 1 - commands.length, 1);
    for (const command of commands) assert.ok(command.includes(path), command);
  });
}
