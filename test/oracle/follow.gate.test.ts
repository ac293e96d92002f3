/** `backup --follow` beside a real member. `follow.test.ts` has the faults of a cluster. */
// @needs etcd
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hashkv, kvRestore } from '../../src/index.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { ask, skipReason, startAlone } from './etcd.ts';
import { FollowJob, recoverTruth, write } from './followed-cluster.ts';

const skip = skipReason('3.6');

test(
  'recovers the hash of real etcd from a backup and its pieces, also after a kill of the job',
  { skip },
  async (t) => {
    const server = await startAlone('3.6', { dataDir: scratch(t) });
    t.after(() => server.kill());
    const folder = join(scratch(t), 'backups');
    await write(server);
    const first = new FollowJob(t, server, folder, '--compress=zstd');
    await first.catchUp();
    const earlier = await write(server);
    await first.catchUp();
    assert.deepEqual(await recoverTruth(t, folder), earlier);
    await first.stop('SIGKILL');
    await write(server);
    const second = new FollowJob(t, server, folder);
    await second.catchUp();
    const latest = await write(server);
    await second.catchUp();
    assert.equal(await second.stop('SIGTERM'), 130);
    const options = { prefix: true, rev: earlier.revision, endpoints: [server.endpoint], dryRun: true };
    assert.equal((await kvRestore(folder, '', options)).sourceRevision, earlier.revision);
    await server.kill();
    assert.deepEqual(await recoverTruth(t, folder), latest);
    assert.equal((await hashkv(folder)).hash, latest.hash);
    assert.deepEqual(await recoverTruth(t, folder, { until: earlier.revision }), earlier);
  },
);

test(
  'needs --encrypt-to for logins, and stores only backups if they are enabled later',
  { skip },
  async (t) => {
    const server = await startAlone('3.6', { dataDir: scratch(t) });
    t.after(() => server.kill());
    const folder = join(scratch(t), 'backups');
    for (const line of ['user add root:secret', 'user grant-role root root'])
      await ask(server, line.split(' '));
    const login = '--user=root:secret';
    const job = new FollowJob(t, server, folder, login, '--backup-interval=1s');
    await job.catchUp();
    await ask(server, ['auth', 'enable']);
    await until(() => job.read('follow_stores_pieces') === 0);
    const pieces = readdirSync(join(folder, 'pieces'));
    await ask({ ...server, user: 'root:secret' }, ['put', 'later', 'value']);
    await until(() => job.read('backup_job_revision') === 2);
    assert.deepEqual(readdirSync(join(folder, 'pieces')), pieces);
    const place = [`--endpoints=${server.endpoint}`, `--data-dir=${server.dataDir}`];
    const { exitCode, stderr } = await runCommand([
      'backup',
      scratch(t),
      '--follow',
      '--keep=1',
      login,
      ...place,
    ]);
    assert.deepEqual([exitCode, /needs --encrypt-to/.test(stderr)], [4, true], stderr);
  },
);
