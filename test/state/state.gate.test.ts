import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { copyFileSync, cpSync, openSync, readdirSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { CorruptError, type Finding } from '../../src/errors.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { plainContext } from '../../src/context.ts';
import { readState, type State, type StateOptions } from '../../src/state/state.ts';
import { KeyDirectory } from '../../src/store/mvcc/key-directory.ts';
import { fixture, memberDir, readFixture, unpacked, VERSIONS } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';

const context = plainContext();
const folder = scratch({ after });

interface Seen {
  keys: Record<string, string>;
  revision: number;
  appliedFromLog: number;
  findings: Finding[];
}

async function see(path: string, options: Partial<StateOptions> = {}, meanwhile?: () => void): Promise<Seen> {
  const findings: Finding[] = [];
  const report = (finding: Finding): void => void findings.push(finding);
  return readState(path, { report, ...options }, context, async (state: State) => {
    const { disk } = context;
    const directory = await KeyDirectory.read(state.rows, { disk, pacer: new Pacer(), report });
    const keys: Record<string, string> = {};
    for (const entry of directory.live()) {
      let text = '';
      for (const part of state.valueParts(entry, 3)) text += Buffer.from(part).toString('latin1');
      keys[entry.key] = text;
    }
    for (const entry of directory.live())
      assert.equal(Buffer.from(state.readValue(entry)).toString('latin1'), keys[entry.key]);
    meanwhile?.();
    return { keys, revision: state.revision, appliedFromLog: state.appliedFromLog, findings };
  });
}

function answerOf(file: string): { keys: Record<string, string>; revision: number } {
  const { kvs, header } = JSON.parse(readFixture(file).toString()) as {
    kvs: { key: string; value?: string }[];
    header: { revision: number };
  };
  const plain = (text = ''): string => Buffer.from(text, 'base64').toString('latin1');
  return {
    keys: Object.fromEntries(kvs.map(({ key, value }) => [plain(key), plain(value)])),
    revision: header.revision,
  };
}

describe('reads the state of the server from every kind of input', () => {
  for (const version of VERSIONS) {
    test(`etcd ${version}`, async () => {
      const expected = answerOf(`expected/get-all-${version}.json`);
      for (const path of [
        fixture(`snap/snap-${version}.db`),
        memberDir(version),
        join(memberDir(version), '..'),
      ]) {
        const { keys, revision, findings } = await see(path);
        assert.deepEqual({ keys, revision }, expected, path);
        assert.deepEqual(
          findings.filter(({ code }) => code !== 'log.replay'),
          [],
        );
      }
    });
  }

  for (const version of ['3.5', '3.6', '3.7']) {
    test(`includes entries that are only in the WAL of etcd ${version}`, async () => {
      const directory = unpacked(`tail/tail-before-${version}.tar.gz`);

      const { keys, revision, appliedFromLog } = await see(join(directory, readdirSync(directory)[0]!));
      assert.deepEqual({ keys, revision }, answerOf(`tail/tail-live-get-${version}.json`));
      assert.ok(appliedFromLog > 40);
    });
  }
});

test('reads an earlier revision and rejects unavailable ones', async () => {
  const path = fixture('snap/snap-3.6.db');
  const { keys, revision } = await see(path, { revision: 14 });
  assert.equal(revision, 14);
  assert.equal(keys['key1'], 'val1b');
  await assert.rejects(see(path, { revision: 11 }), { code: 'mvcc.compacted' });
  await assert.rejects(see(path, { revision: 20 }), { code: 'mvcc.future' });
});

test('reports a damaged page once and reads the rest', async () => {
  const path = join(folder, 'damaged.db');
  const bytes = Buffer.from(readFileSync(unpacked('kubernetes/k8s-small-3.6.db.gz', 'k8s-small-3.6.db')));
  const whole = join(folder, 'whole.db');
  writeFileSync(whole, bytes);
  const before = await see(whole);
  const bolt = new BoltFile(new MemorySource(bytes));
  const page = bolt.leaves(bolt.bucket('key')!, { direction: 'backward' }).next()!.offset;
  bytes[page + 8] = 0x77;
  writeFileSync(path, bytes);
  const { keys, findings } = await see(path);
  assert.deepEqual(
    findings.map(({ code }) => code),
    ['bolt.page.flags', 'mvcc.gap', 'backup.digest'],
  );
  assert.equal(findings[0]!.where.offset! - (findings[0]!.where.offset! % 4096), page);
  assert.notDeepEqual(keys, before.keys);
  assert.ok(Object.keys(keys).length > 50);
});

test('fails if the file changes while it is read', async () => {
  const path = join(folder, 'moving.db');
  copyFileSync(fixture('snap/snap-3.6.db'), path);
  const { keys } = await see(path);
  assert.ok(keys['key1']);
  const commit = (): void => {
    const fd = openSync(path, 'r+');
    // Erase both meta pages, as a reader may see them during a write.
    writeSync(fd, Buffer.alloc(4096 * 2), 0, 4096 * 2, 0);
  };
  await assert.rejects(see(path, {}, commit), { code: 'backup.changing', message: /^CHANGED WHILE READ/ });
});

test('reads a copy of a locked database, unaffected by later writes', async () => {
  const live = join(folder, 'live');
  cpSync(join(memberDir('3.6'), '..'), live, { recursive: true });
  const database = join(live, 'member', 'snap', 'db');
  const holder = spawn('flock', ['-x', database, 'sh', '-c', 'echo locked; sleep 3600'], {
    stdio: ['ignore', 'pipe', 'ignore'],
    detached: true,
  });
  await new Promise((resolve) => holder.stdout.once('data', resolve));
  try {
    const erase = (): void => writeFileSync(database, Buffer.alloc(8192), { flag: 'r+' });
    const { keys, findings } = await see(live, {}, erase);
    assert.deepEqual(keys, answerOf('expected/get-all-3.6.json').keys);
    assert.deepEqual(findings, []);
  } finally {
    process.kill(-holder.pid!);
  }
});

test('attributes a missing revision in a damaged file to the damage', async () => {
  const path = join(folder, 'cut.db');
  const bytes = readFileSync(fixture('snap/snap-3.6.db'));
  writeFileSync(path, bytes.subarray(0, 25_000));
  await assert.rejects(see(path, { revision: 14 }), /its root page is damaged/);
  const { root } = new BoltFile(new MemorySource(bytes)).bucket('key')!;
  writeFileSync(path, bytes.fill(0, root * 4096, (root + 1) * 4096));
  await assert.rejects(see(path, { revision: 14 }), (error) => {
    assert.ok(error instanceof CorruptError);
    assert.equal(error.code, 'mvcc.future');
    return error.message.endsWith('as far as the damaged file can be read');
  });
});
