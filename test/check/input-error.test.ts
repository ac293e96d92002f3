import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { blameInput } from '../../src/check/input-error.ts';
import { plainContext } from '../../src/context.ts';
import { CorruptError } from '../../src/errors.ts';
import { recordInput } from '../../src/input/input.ts';
import { fixture, memberDir, readFixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';

const BACKUP = 'snap/snap-3.6.db';

const damage = (file?: string): CorruptError =>
  new CorruptError('bolt.page.id', 'wrong page', file === undefined ? {} : { where: { file } });

test('names the fault of the file, and does not explain the result again', async (t) => {
  const path = join(scratch(t), 'cut.db');
  writeFileSync(path, readFixture(BACKUP).subarray(0, 20_000));
  const error = damage(path);
  const first = (await blameInput(error, [{ path }], plainContext())) as CorruptError;
  assert.deepEqual([first.code, first.cause], ['backup.size', error]);
  assert.equal(await blameInput(first, [{ path }], plainContext(), () => []), first);
});

test('suggests a check of the input whose separate WAL is damaged', async (t) => {
  const walDir = scratch(t);
  const inputs = [{ path: fixture(BACKUP) }, { path: memberDir('3.6'), walDir }];
  const error = await blameInput(damage(join(walDir, '0.wal')), inputs, plainContext());
  assert.match(String((error as CorruptError).hint), /etcdkit verify .*member.* --wal-dir /);
});

test('suggests no check of a temporary copy that is gone', async (t) => {
  const path = join(scratch(t), 'copy.db');
  writeFileSync(path, readFixture(BACKUP));
  const context = plainContext();
  const inputs = [recordInput(path, {}, context)];
  rmSync(path);
  const error = (await blameInput(damage(), inputs, context)) as CorruptError;
  assert.deepEqual([error.code, error.hint], ['bolt.page.id', undefined]);
});
