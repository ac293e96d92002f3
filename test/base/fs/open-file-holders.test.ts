import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { readFileIdentity, findWriterPids } from '../../../src/base/fs/open-file-holders.ts';
import { scratch } from '../../support/scratch.ts';

const skip = existsSync('/proc/self/fdinfo') ? false : 'needs Linux';

/** Starts a process that opens the file with the given shell redirection. */
async function opened(t: TestContext, path: string, redirection: '<' | '<>'): Promise<ChildProcess> {
  const child = spawn('sh', ['-c', `exec 3${redirection}"$1"; echo open; read line`, 'sh', path], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  t.after(() => child.kill('SIGKILL'));
  await new Promise((resolve) => child.stdout!.once('data', resolve));
  return child;
}

test('finds writers, even of an unlinked file, and ignores readers', { skip }, async (t) => {
  const path = join(scratch(t), 'file');
  writeFileSync(path, '');
  const file = readFileIdentity(path)!;
  await opened(t, path, '<');
  assert.deepEqual(findWriterPids(file), []);
  const writer = await opened(t, path, '<>');
  assert.deepEqual(findWriterPids(file), [writer.pid]);
  rmSync(path);
  assert.deepEqual(findWriterPids(file), [writer.pid]);
  assert.equal(readFileIdentity(path), undefined);
});
