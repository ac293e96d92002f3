/** Opens each stored format in a version that this build does not know. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { realDisk } from '../../src/base/fs/disk.ts';
import { RestoreRecord } from '../../src/commands/kv-restore/record.ts';
import { VERSION_KEY } from '../../src/format/level/rows.ts';
import { tarGz, untarGz } from '../support/bundles.ts';
import { runCommand } from '../support/command.ts';
import { readFixture, unpackInto } from '../support/fixtures.ts';
import { hostTree } from '../support/host-trees.ts';
import { openWriter } from '../support/level-writer.ts';
import { NEEDS_LEVELDB } from '../support/needs.ts';
import { replacing, resealed } from '../support/promises.ts';
import { scratch } from '../support/scratch.ts';

const STORED = 'stored/0.2.0';

function save(t: TestContext, name: string, content: string | Uint8Array): string {
  const path = join(scratch(t), name);
  writeFileSync(path, content);
  return path;
}

async function assertNeedsNewer(words: string[], exitCode: number): Promise<void> {
  const result = await runCommand(words);
  const output = result.stdout + result.stderr;
  assert.match(output, /needs a newer etcdkit/, words[0]);
  assert.doesNotMatch(output, /DAMAGED/);
  assert.equal(result.exitCode, exitCode, output);
}

/** Returns a sound backup whose origin record has `marker` in place of its first field. */
function withLaterOrigin(t: TestContext, marker = '"version":     3'): string {
  const change = resealed(replacing('"command":"edit"', marker));
  return save(t, 'later.db', change(readFixture(`${STORED}/origin-edit.db`)));
}

test('a later origin record is a doubt, which --accept-loss overrides', async (t) => {
  for (const marker of ['"version":     3', '"version":"next"']) {
    const [path, out] = [withLaterOrigin(t, marker), join(scratch(t), 'out')];
    await assertNeedsNewer(['verify', path], 0);
    await assertNeedsNewer(['recover', path], 3);
    await assertNeedsNewer(['kv', 'ls', path], 0);
    const restore = ['restore', path, '--all-members', out];
    await assertNeedsNewer(restore, 4);
    assert.ok(!existsSync(out));
    await assertNeedsNewer([...restore, '--accept-loss'], 0);
    const edit = ['edit', path, '--compact', '-o', `${out}.db`];
    await assertNeedsNewer(edit, 4);
    assert.equal((await runCommand([...edit, '--accept-loss'])).exitCode, 0);
    await assertNeedsNewer(['verify', `${out}.db`], 0);
  }
});

test('a later manifest is unchecked', async (t) => {
  const [manifest, ...parts] = await untarGz(readFixture(`${STORED}/bundle-backup.tar.gz`));
  const bytes = Buffer.from(Buffer.from(manifest!.bytes).toString().replace('"format": 1', '"format": 9'));
  const path = save(t, 'later.tar.gz', await tarGz([{ ...manifest!, bytes }, ...parts]));
  await assertNeedsNewer(['verify', path], 1);
  await assertNeedsNewer(['kv', 'ls', path], 5);
});

test('later rows of a LevelDB are neither read nor served', NEEDS_LEVELDB, async (t) => {
  const folder = scratch(t);
  unpackInto(`${STORED}/serve-level.tar.gz`, folder);
  const dataDir = join(folder, 'serve-level');
  const writer = await openWriter(join(dataDir, 'member/snap/db'));
  await writer.batch([{ type: 'put', key: VERSION_KEY, value: Buffer.from('2') }]);
  await writer.close();
  await assertNeedsNewer(['verify', dataDir], 1);
  await assertNeedsNewer(['kv', 'ls', dataDir], 5);
  await assertNeedsNewer(['recover', dataDir], 5);
  await assertNeedsNewer(['defrag', '--data-dir', dataDir, '--no-lock'], 5);
  await assertNeedsNewer(['serve', '--data-dir', dataDir, '--no-lock'], 5);
});

test('later facts are not replayed', async (t) => {
  const { facts } = JSON.parse(readFixture(`${STORED}/facts-healthy.json`).toString());
  const path = save(t, 'facts.json', JSON.stringify({ facts: { ...facts, version: 99 } }));
  await assertNeedsNewer(['doctor', '--facts', path], 5);
});

test('a later record of a stop is neither followed nor overwritten', async (t) => {
  const root = hostTree(t, {});
  unpackInto(`${STORED}/stop-unit.tar.gz`, root);
  const [path, later] = [
    join(root, 'var/lib/etcdkit/stopped/unit-etcd.json'),
    '{"version":99,"purpose":"stop"}',
  ];
  writeFileSync(path, later);
  await assertNeedsNewer(['doctor', '--root', root], 5);
  for (const verb of ['stop', 'start'])
    await assertNeedsNewer(['member', verb, '--root', root, '--dry-run'], 5);
  assert.equal(readFileSync(path, 'utf8'), later);
});

test('a later record of kv restore is not continued', (t) => {
  const header = { clusterId: '1', sourceRevision: 1, range: '', guard: 'absent', previewRevision: 1 };
  const path = save(t, 'record.jsonl', `${JSON.stringify({ ...header, version: 3 })}\n`);
  assert.throws(() => new RestoreRecord(path, header, realDisk()), { code: 'format.newer' });
});
