/** `verify` and `backup ls` on the files that `backup --follow` has stored from real etcd. */
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { backupLs, verify } from '../../src/index.ts';
import { scratch } from '../support/scratch.ts';
import { until } from '../support/wait.ts';
import { skipReason, startAlone } from './etcd.ts';
import { FollowJob, write } from './followed-cluster.ts';

const skip = skipReason('3.6');

test('replays the backups of two jobs to each other, across compactions', { skip }, async (t) => {
  const server = await startAlone('3.6', { dataDir: scratch(t) });
  t.after(() => server.kill());
  const folder = join(scratch(t), 'backups');
  await write(server);
  const jobs = ['a', 'b'].map(
    (name) => new FollowJob(t, { ...server, name }, folder, '--backup-interval=1s', '--keep=9999'),
  );
  for (let round = 0; round < 2; round++) {
    for (const job of jobs) await job.catchUp();
    const { revision } = await write(server);
    await until(() => jobs.every((job) => job.read('backup_job_revision') >= revision), 50);
  }
  const { revision } = await write(server);
  for (const job of jobs) await job.catchUp();
  for (const job of jobs) await job.stop('SIGTERM');
  const { verdict, inputs, pieceFolders } = await verify(folder);
  assert.equal(verdict, 'good', JSON.stringify(inputs.at(-1)!.findings));
  const { replays } = pieceFolders[0]!;
  const compared = new Set(replays.filter(({ outcome }) => outcome === 'equal').map((each) => each.revision));
  assert.ok(compared.size >= 2, JSON.stringify(replays));
  assert.deepEqual([replays.at(-1)!.outcome, replays.at(-1)!.revision], ['ended', revision]);
  assert.deepEqual((await backupLs(folder, { check: true })).pieces!.losses, []);
});
