import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { type Disk, realDisk } from '../../src/base/fs/disk.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { verify } from '../../src/check/verify.ts';
import { plainContext } from '../../src/context.ts';
import { CorruptError } from '../../src/errors.ts';
import { fetchSnapshot } from '../../src/output/capture/fetch.ts';
import { openDatabase } from '../../src/store/database.ts';
import { editFile } from '../../src/store/new-file.ts';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { runCommand } from '../support/command.ts';
import { differingRows, readDatabaseRows } from '../support/database-rows.ts';
import { NEVER_MS } from '../support/fake-time.ts';
import { scratch } from '../support/scratch.ts';
import { sendBackup, startSnapshotServer } from '../support/snapshot-server.ts';

const DELETED = 'a deleted password';
const LIVE = 'a live value';

/** Serves a backup with a deleted value in the tree of its older meta page, and above its high-water mark. */
async function given(t: TestContext) {
  const path = join(scratch(t), 'sent.db');
  writeFileSync(path, buildDatabase({ records: [put(2, 'a', { value: LIVE })] }));
  for (const value of [Buffer.from(DELETED.repeat(1000)), undefined]) {
    const edits = new Map([['meta', { rows: new Map([['row', value]]) }]]);
    await editFile({ disk: realDisk(), path }, edits, { pacer: new Pacer({}) });
  }
  const sent = Buffer.from(sealed(Buffer.concat([readFileSync(path), Buffer.alloc(4096, DELETED)])));
  writeFileSync(path, sent);
  const { server, endpoint } = await startSnapshotServer((stream) =>
    sendBackup(stream, { database: sent.subarray(0, -32), digest: sent.subarray(-32) }),
  );
  t.after(() => server.close(0));
  const directory = scratch(t);
  const options = { endpoint, dialTimeoutMs: NEVER_MS, output: join(directory, 'new.db') };
  return { path, sent, directory, options };
}

test('leaves no deleted value, the same rows, and one state in both meta pages', async (t) => {
  const { path, sent, options } = await given(t);
  const { sha256 } = await fetchSnapshot(options, plainContext());
  const saved = readFileSync(options.output);
  assert.deepEqual([saved.includes(DELETED), saved.length], [false, sent.length]);
  assert.deepEqual(Buffer.from(sha256), saved.subarray(-32));
  assert.equal((await verify(options.output)).verdict, 'GOOD');
  assert.deepEqual(differingRows(readDatabaseRows(options.output), readDatabaseRows(path)), []);
  using database = openDatabase(options.output);
  const { live, slots } = database.bolt.metas;
  assert.deepEqual(slots[1 - live.page]!.meta, { ...live, page: 1 - live.page, txid: live.txid - 1n });
});

for (const [programPath, line, isZeroed] of [
  ['etcdkit', 'snapshot save', true],
  ['etcdkit', 'ctl snapshot save', true],
  ['etcdkit', 'snapshot save --compat 3.6', false],
  ['etcdctl', 'snapshot save', false],
] as const)
  test(`${programPath} ${line} ${isZeroed ? 'zeroes free pages' : 'keeps the bytes of etcd'}`, async (t) => {
    const { sent, directory, options } = await given(t);
    const argv = [...line.split(' '), 'new.db', '--endpoints', options.endpoint, '--dial-timeout', '10m'];
    const { exitCode, stderr } = await runCommand(argv, { directory, programPath });
    assert.equal(exitCode, 0, stderr);
    const saved = readFileSync(options.output);
    assert.deepEqual([saved.equals(sent), saved.includes(DELETED)], [!isZeroed, !isZeroed]);
  });

for (const fault of ['loses the zeros', 'changes a live value with them'])
  test(`stores nothing if the disk ${fault}`, async (t) => {
    const { sent, directory, options } = await given(t);
    const disk = realDisk();
    let writtenBytes = 0;
    const write: Disk['write'] = (fd, bytes, position) => {
      writtenBytes += bytes.length;
      const isZeroing = writtenBytes > sent.length;
      if (isZeroing && fault === 'loses the zeros' && bytes.every((byte) => byte === 0)) return;
      disk.write(fd, bytes, position);
      if (isZeroing && fault !== 'loses the zeros') disk.write(fd, Buffer.from('A'), sent.lastIndexOf(LIVE));
    };
    await assert.rejects(fetchSnapshot(options, plainContext({ disk: { ...disk, write } })), CorruptError);
    assert.deepEqual(readdirSync(directory), []);
  });
