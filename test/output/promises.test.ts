/** The promises that all writing commands share: a lock is on the current file, and a result replaces only what it may. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { test } from 'node:test';
import { stageFile } from '../../src/base/fs/staging.ts';
import { plainContext } from '../../src/context.ts';
import { ToolError } from '../../src/errors.ts';
import { deliver } from '../../src/output/delivery.ts';
import { OutputFile } from '../../src/output/file.ts';
import { assertMetricsPath } from '../../src/output/metrics-file.ts';
import { assertNothingReceived, lockDatabase } from '../../src/output/rewrite/exclusive.ts';
import { hastyDisk } from '../support/faulty-disk.ts';
import { DATABASE, Folder } from '../support/promises.ts';

const context = plainContext({ disk: hastyDisk() });

test('rejects the lock of a database that was replaced during the wait', async (t) => {
  const folder = new Folder(t);
  const locking = lockDatabase(folder.path(DATABASE), { timeoutMs: 600_000, noLock: true }, context);
  renameSync(folder.path('backup.db'), folder.path(DATABASE));
  await assert.rejects(locking, { code: 'lock.held', message: /was replaced/ });
});

test('replaces no file on a file system without hard links', (t) => {
  const folder = new Folder(t);
  const link = (): never => {
    throw new ToolError('io.permission', 'no hard links');
  };
  const write = (text: string): void => {
    using staged = stageFile({ ...hastyDisk(), link }, folder.path('out'));
    staged.write(Buffer.from(text), 0);
    staged.commitNew();
  };
  write('first');
  assert.throws(() => write('second'), ToolError);
  assert.equal(folder.read('out').toString(), 'first');
});

test('an output that may replace a file does not replace an input', (t) => {
  const path = new Folder(t).path('backup.db');
  assert.throws(() => new OutputFile(path, { canReplace: true, inputs: [path] }, context), /is an input/);
});

test('keeps the old archive if the new one fails its check', async (t) => {
  const folder = new Folder(t);
  folder.write('out.gz', 'old');
  const delivery = deliver(
    { file: folder.path('out.gz'), canReplace: true },
    {
      send: async (write) => write(Buffer.from('new')),
      verify: async () => assert.fail('unreadable'),
    },
    context,
  );
  await assert.rejects(delivery, /unreadable/);
  assert.deepEqual(
    [folder.read('out.gz').toString(), folder.list()],
    ['old', ['backup.db', 'data', 'out.gz']],
  );
});

test('metrics replace no backup, and go into no member', (t) => {
  const folder = new Folder(t);
  const [path, metrics] = [folder.path('data'), folder.path('data/etcd.prom')];
  assert.throws(() => assertMetricsPath(folder.path('backup.db'), []), /only \*\.prom/);
  assert.throws(() => assertMetricsPath(metrics, [{ path, isFolder: false }]), /inside the input/);
  assertMetricsPath(metrics, [{ path, isFolder: true }]);
});

test('a database from the leader counts only if it is ahead', (t) => {
  const folder = new Folder(t);
  for (const index of ['10', '20']) folder.write(`snap/${index.padStart(16, '0')}.snap.db`, '');
  assertNothingReceived(folder.path('snap'), 0x20);
  assert.throws(() => assertNothingReceived(folder.path('snap'), 0x1f), { code: 'log.start' });
});
