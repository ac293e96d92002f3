import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { type Disk, realDisk } from '../../../../src/base/fs/disk.ts';
import { ToolError } from '../../../../src/errors.ts';
import { plainContext } from '../../../../src/context.ts';
import { defrag } from '../../../../src/commands/defrag/defrag.ts';
import type { RestoreRequest } from '../../../../src/commands/restore/request.ts';
import { restoreSnapshot } from '../../../../src/commands/restore/restore.ts';
import type { RestoreResult } from '../../../../src/commands/restore/result.ts';
import { verifySnapshot } from '../../../../src/check/verify-input.ts';
import { buildDatabase, type Pair, put, sealed } from '../../../store/database-builder.ts';
import { scratch } from '../../../support/scratch.ts';

const VALUE = 'v'.repeat(10_000);
const RECORDS = Array.from({ length: 3300 }, (_, i) => put(i + 2, `k${i}`, { value: VALUE }));
const UNSYNCED: Disk = {
  ...realDisk(),
  sync() {},
  dataSync() {},
  async startSync() {},
  async startDataSync() {},
};

/** Writes a backup of more than 32 MB. */
function writeBackup(t: TestContext, records: readonly Pair[] = RECORDS): string {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, sealed(buildDatabase({ records })));
  return path;
}

function restore(
  path: string,
  options: Partial<RestoreRequest> = {},
  disk = UNSYNCED,
): Promise<RestoreResult> {
  return restoreSnapshot(path, { target: { dataDir: `${path}.etcd` }, ...options }, plainContext({ disk }));
}

test('copies a large backup, and gets as many rows as a packed restore', async (t) => {
  const [path, other] = [writeBackup(t), writeBackup(t)];
  const options = { initialClusterToken: 'same', bump: 1000 };
  const [copied, packed] = [
    await restore(path, { ...options, layout: 'preserved' }),
    await restore(other, { ...options, layout: 'packed' }),
  ];
  assert.deepEqual([copied.layout, copied.recordCount], ['preserved', packed.recordCount]);
  const { verdict, facts } = await verifySnapshot(`${path}.etcd`, {}, plainContext());
  assert.deepEqual([verdict, facts.keys], ['GOOD', RECORDS.length]);
});

test('checks the history of a backup that it copies', async (t) => {
  const path = writeBackup(t, RECORDS.toSpliced(2000, 1));
  await assert.rejects(restore(path, { layout: 'preserved' }), { code: 'mvcc.gap' });
  assert.equal(existsSync(`${path}.etcd`), false);
});

test('fails if a sync in the background fails, although all later ones succeed', async (t) => {
  const failure = new ToolError('io.failed', 'fdatasync: input/output error');
  const failingOnce = (): Disk => {
    let count = 0;
    return { ...UNSYNCED, startDataSync: async () => (count++ === 0 ? Promise.reject(failure) : undefined) };
  };
  const path = writeBackup(t);
  for (const layout of ['packed', 'preserved', 'quick'] as const) {
    await assert.rejects(restore(path, { layout }, failingOnce()), failure);
    assert.equal(existsSync(`${path}.etcd`), false);
  }
  const output = `${path}.small`;
  const context = plainContext({ disk: failingOnce() });
  await assert.rejects(defrag(path, { timeout: 1000, output }, context), failure);
  assert.equal(existsSync(output), false);
});

test('defrag verifies a large database with the hash of its worker', async (t) => {
  const path = join(scratch(t), 'db');
  writeFileSync(path, buildDatabase({ records: RECORDS }));
  const run = (output: string | undefined, disk: Disk): ReturnType<typeof defrag> =>
    defrag(path, { timeout: 1000, output, dryRun: output === undefined }, plainContext({ disk }));
  assert.equal((await run(`${path}.good`, UNSYNCED)).hash, (await run(undefined, UNSYNCED)).hash);
  const write: Disk['write'] = (fd, bytes, position) => {
    const changed = Buffer.from(bytes);
    if (changed.includes(VALUE)) changed.write('w', changed.indexOf(VALUE));
    UNSYNCED.write(fd, changed, position);
  };
  await assert.rejects(run(`${path}.bad`, { ...UNSYNCED, write }), { code: 'defrag.failed' });
  writeFileSync(path, buildDatabase({ records: RECORDS.toSpliced(2000, 1) }));
  await assert.rejects(run(`${path}.bad`, UNSYNCED), { code: 'mvcc.gap' });
  assert.equal(existsSync(`${path}.bad`), false);
});
