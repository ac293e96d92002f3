import assert from 'node:assert/strict';
import childProcess from 'node:child_process';
import { chmodSync, chownSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { readProgramVersion } from '../../src/host/program.ts';
import { Root } from '../../src/host/root.ts';
import { NOBODY } from '../support/as-nobody.ts';
import { hostTree } from '../support/host-trees.ts';
import { NEEDS_ROOT } from '../support/needs.ts';

/** Makes every program that is run report version 3.7. */
function stubPrograms(t: TestContext): void {
  type Done = (error: null, stdout: string) => void;
  const { mock } = t.mock.method(childProcess, 'execFile', (...args: unknown[]) =>
    (args.at(-1) as Done)(null, 'etcd Version: 3.7.0\n'),
  );
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
}

test('runs nothing below a root, and takes the version from the bytes if they have one', async (t) => {
  stubPrograms(t);
  const contents = [
    ['', undefined],
    ['\ndep\tgo.etcd.io/etcd/api/v3\tv3.5.21\n', 5],
    ['go.etcd.io/etcd/etcdmain.Main', 4],
  ] as const;
  for (const [content, minor] of contents) {
    const root = new Root(hostTree(t, { 'opt/etcd': `\x7fELF${content}` }));
    assert.equal((await readProgramVersion(root, '/opt/etcd'))?.minor, minor);
  }
});

test('runs a program of this machine only if no other user can change it', NEEDS_ROOT, async (t) => {
  stubPrograms(t);
  const isRunAfter = async (change: (tree: string) => void): Promise<boolean> => {
    const tree = hostTree(t, { 'opt/etcd': '\x7fELF' });
    change(tree);
    return (await readProgramVersion(new Root(), join(tree, 'opt/etcd'))) !== undefined;
  };
  assert.equal(await isRunAfter(() => {}), true);
  for (const part of ['', 'opt', 'opt/etcd']) {
    assert.equal(await isRunAfter((tree) => chownSync(join(tree, part), NOBODY, 0)), false);
    assert.equal(await isRunAfter((tree) => chmodSync(join(tree, part), 0o775)), false);
  }
});
