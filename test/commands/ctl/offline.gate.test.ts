// Starts processes, because the bundle of `ctl` lacks these commands. `test/oracle/ctl-offline.test.ts` has the details.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCommand } from '../../support/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';
import { BIN } from '../../cli/program.ts';

const BACKUP = fixture('snap/snap-3.5.db');

for (const [name, ...leading] of [['etcdctl'], ['etcdkit', 'ctl']] as const) {
  test(`${name} restores, defragments and summarizes without a server`, (t) => {
    const cwd = scratch(t);
    symlinkSync(BIN, join(cwd, name));
    const run = (...args: string[]): string => {
      const env = { ETCDCTL_ENDPOINTS: '127.0.0.1:0', PATH: process.env['PATH'] };
      const result = spawnSync(process.execPath, [name, ...leading, ...args], { cwd, env, encoding: 'utf8' });
      assert.equal(result.status, 0, result.stderr);
      return result.stdout;
    };
    assert.equal(run('--data-dir', 'new', 'snapshot', 'restore', BACKUP), '');
    assert.ok(existsSync(join(cwd, 'new/member/snap/db')));
    assert.equal(run('def', '--data-dir=new'), '');
    assert.match(
      run('s', '-w', 'json', 'stat', BACKUP),
      /^\{"hash":\d+,"revision":\d+,"totalKey":\d+,"totalSize":\d+\}\n$/,
    );
  });
}

test('defrag rejects --dry-run and --min-free without --cluster, and an impossible percentage', async () => {
  const messages = {
    '--dry-run': '--dry-run needs --cluster',
    '--min-free 30': '--min-free needs --cluster',
    '--cluster --dry-run --data-dir d': '--dry-run cannot be combined with --data-dir',
    '--cluster --data-dir d': '--cluster cannot be combined with --data-dir',
    '--cluster --min-free 101': '--min-free takes a percentage from 0 to 100, or a size such as 500MB',
    '--cluster --min-free -1': '--min-free takes a percentage from 0 to 100, or a size such as 500MB',
  };
  for (const [flags, message] of Object.entries(messages)) {
    const { exitCode, stderr } = await runCommand([
      'ctl',
      'defrag',
      '--endpoints=127.0.0.1:0',
      ...flags.split(' '),
    ]);
    assert.deepEqual([exitCode, stderr], [128, `Error: ${message}\n`]);
  }
});
