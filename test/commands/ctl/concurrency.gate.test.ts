/** Tests `ctl lock NAME COMMAND` when the lock is lost. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Client } from '../../../src/client/client.ts';
import { type CommandResult, runCommand } from '../../support/command.ts';
import { scratch } from '../../support/scratch.ts';
import { flagsAt, serveInChild } from '../../support/served.ts';
import { until } from '../../support/wait.ts';

interface Holder {
  client: Client;
  key: string;
  directory: string;
  result: Promise<CommandResult>;
  /** Resolves when the command and all its children have ended. */
  ended: Promise<unknown>;
}

/** Holds a lock for a shell whose child ignores SIGTERM, and waits for the file `go`. */
async function hold(t: TestContext, programPath: 'etcdkit' | 'etcdctl'): Promise<Holder> {
  const { endpoint } = await serveInChild(t, flagsAt(join(scratch(t), 'member')));
  const client = new Client({ endpoints: [endpoint] });
  t.after(() => client.close());
  const directory = scratch(t);
  const [fifo, keyFile] = [join(directory, 'fifo'), join(directory, 'key')];
  execFileSync('mkfifo', [fifo]);
  const child = `trap '' TERM; printf %s "$ETCD_LOCK_KEY" >k; mv k key; until [ -e go ]; do sleep 0.05; done`;
  const flags = [`--endpoints=${endpoint}`, '--command-timeout=24h', '--dial-timeout=24h', '--ttl=600'];
  const line = ['lock', 'job', ...flags, '--', 'sh', '-c', `exec 3>fifo; (${child}); touch finished`];
  const result = runCommand(programPath === 'etcdkit' ? ['ctl', ...line] : line, { programPath, directory });
  const ended = readFile(fifo);
  await until(() => existsSync(keyFile));
  return { client, key: readFileSync(keyFile, 'utf8'), directory, result, ended };
}

const LOSSES = {
  'its lease is revoked': ({ client, key }: Holder) =>
    client.call('LeaseRevoke', { id: BigInt.asIntN(64, BigInt(`0x${key.split('/')[1]}`)) }),
  'its key is deleted': ({ client, key }: Holder) => client.call('DeleteRange', { key: Buffer.from(key) }),
};

for (const [when, lose] of Object.entries(LOSSES)) {
  test(`lock ends the command and its children, and fails, if ${when}`, async (t) => {
    const holder = await hold(t, 'etcdkit');
    await lose(holder);
    const [{ exitCode, stderr }] = await Promise.all([holder.result, holder.ended]);
    assert.deepEqual([exitCode, stderr], [1, 'Error: the lock was lost, so sh was ended\n']);
    assert.equal(existsSync(join(holder.directory, 'finished')), false);
  });
}

test('lock lets the command finish while it holds the lock', async (t) => {
  const { client, key, directory, result } = await hold(t, 'etcdkit');
  await client.call('Put', { key: Buffer.from(key), ignoreLease: true });
  writeFileSync(join(directory, 'go'), '');
  assert.equal((await result).exitCode, 0);
});

test('etcdctl lock lets the command finish without the lock', async (t) => {
  const holder = await hold(t, 'etcdctl');
  await LOSSES['its lease is revoked'](holder);
  writeFileSync(join(holder.directory, 'go'), '');
  assert.equal((await holder.result).exitCode, 0);
  assert.ok(existsSync(join(holder.directory, 'finished')));
});
