/** Kills `backup` at each operation on its disk, and at each request to S3. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { startBackupSource } from '../support/backup-source.ts';
import { RECIPIENT, verifyAll } from '../support/layouts.ts';
import { S3Stub } from '../support/s3-stub.ts';
import { scratch } from '../support/scratch.ts';

const urlOf = (path: string): string => JSON.stringify(new URL(path, import.meta.url));
const VICTIM = `
  const { backup } = await import(${urlOf('../../src/commands/backup/backup.js')});
  const { plainContext } = await import(${urlOf('../../src/context.js')});
  const { faultyDisk } = await import(${urlOf('../support/faulty-disk.js')});
  const disk = faultyDisk({ kind: 'kill', at: Number(process.argv[2]), isHalf: true });
  await backup(...JSON.parse(process.argv[1]), plainContext({ disk }));
`;

function startJob(
  t: TestContext,
  { destination, endpoint }: { destination: string; endpoint: string },
  killAt = Infinity,
): ChildProcess {
  const args = [
    '--input-type=module',
    '-e',
    VICTIM,
    JSON.stringify([destination, { endpoints: [endpoint], keep: 1, encryptTo: [RECIPIENT] }]),
  ];
  const env = { ...process.env, TMPDIR: scratch(t) };
  return spawn(process.execPath, [...args, String(killAt)], { env, stdio: 'inherit' });
}

/** Runs a whole job, and then jobs that die at step 1, 2 and so on, until one survives. */
async function killAtEachStep(destination: string, start: (at: number) => ChildProcess): Promise<number> {
  assert.deepEqual(await once(start(Infinity), 'exit'), [0, null]);
  for (let at = 1; ; at++) {
    const [code, signal] = await once(start(at), 'exit');
    assert.equal((await verifyAll([destination])).outcome, 'good', `step ${at}`);
    if (code === 0) return at;
    assert.equal(signal, 'SIGKILL');
  }
}

test('a kill at any operation on the disk leaves only good backups', async (t) => {
  const options = { endpoint: (await startBackupSource(t)).endpoint, destination: scratch(t) };
  assert.ok((await killAtEachStep(options.destination, (at) => startJob(t, options, at))) > 10);
  assert.equal(readdirSync(options.destination).filter((name) => !name.startsWith('.')).length, 1);
});

test('a kill at any request to S3 leaves only good backups', async (t) => {
  const stub = await S3Stub.start(t);
  const options = { endpoint: (await startBackupSource(t)).endpoint, destination: 's3://bucket/etcd/' };
  const stepCount = await killAtEachStep(options.destination, (at) => {
    const job = startJob(t, options);
    stub.requests.length = 0;
    // The server still does what the dead job has asked for.
    stub.intercept = async () => {
      if (stub.requests.length === at && job.exitCode === null && job.kill('SIGKILL'))
        await once(job, 'exit');
      return false;
    };
    return job;
  });
  assert.ok(stepCount > 4);
  assert.equal(stub.objects.size, 1);
});
