// `wal dump` matches etcd-dump-logs 3.6 byte for byte, except for passwords. On the WAL of a busy server it prints a
// consistent prefix or reports that the input changed.
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { MessageInit } from '../../src/format/proto/field.ts';
import { type InternalRaftRequest, internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { type V2Request, v2Request } from '../../src/format/proto/v2pb.ts';
import { plant, unpackSparsely, WITH_SNAP } from '../check/directories.ts';
import { type Ran, runProgram } from '../cli/program.ts';
import { scratch } from '../support/scratch.ts';
import { runLoad, runTool, skipReason } from './etcd.ts';
import { serve } from './healthy.ts';

const skip = skipReason('tools');

async function theirs(args: readonly string[]): Promise<string> {
  const { stdout } = await runTool('tools', 'etcd-dump-logs', args);
  // etcd-dump-logs hides only the password of a password change.
  return stdout.replaceAll(/(assword|simple_token):"[^"]+"/g, '$1:"<value removed>"');
}

function ours(args: readonly string[]): string {
  const { stdout, exitCode, stderr } = runProgram(['wal', 'dump', ...args]);
  assert.equal(exitCode, 0, stderr);
  return stdout;
}

/** Runs both with the same flags. The 3.6 tool omits the entry at the start index, which 3.7 fixed. */
async function compare(directory: string, flags: readonly string[], startIndex?: number): Promise<void> {
  const start = (index: number): string[] =>
    startIndex === undefined ? [] : ['-start-index', String(index)];
  const [mine, real] = [
    ours([...flags, ...start(startIndex ?? 0), directory]),
    await theirs([...flags, ...start((startIndex ?? 0) - 1), directory]),
  ];
  const isSaid = startIndex !== undefined && !flags.includes('-raw');
  const withoutStart = (text: string): string => (isSaid ? text.slice(text.indexOf('\n')) : text);
  assert.equal(withoutStart(mine), withoutStart(real), flags.join(' '));
}

describe('matches etcd-dump-logs 3.6', { skip }, () => {
  const directories: Array<[what: string, archive: string]> = [
    ...['3.4', '3.5', '3.6', '3.7'].map((version): [string, string] => [
      `data of ${version}`,
      `datadir/datadir-${version}.tar.gz`,
    ]),
    ['alarm, downgrade, learner', 'datadir/misc-alarm-downgrade-promote-3.6.tar.gz'],
    ['every kind of request', 'tail/tail-before-3.6.tar.gz'],
    ['three members, restored', 'restore/restored-3node-by-3.7.tar.gz'],
  ];
  for (const [what, archive] of directories) {
    test(what, async () => {
      const directory = unpackSparsely(archive);
      await compare(directory, [], 1);
      await compare(directory, ['-raw']);
    });
  }

  test('for entry types that current servers no longer write', async (t) => {
    const old = (request: MessageInit<V2Request>): Uint8Array =>
      v2Request.encode(request, { zeros: 'write' });
    const now = (request: MessageInit<InternalRaftRequest>): Uint8Array =>
      internalRaftRequest.encode(request);
    const entries = [
      old({ method: 'SYNC', time: 1_500_000_000_123_456_000n }),
      old({ method: 'SYNC', time: -1n }),
      old({ method: 'QGET', path: `/${'é'.repeat(80)}/\u0007` }),
      old({ method: 'DELETE', path: 'a'.repeat(128) }),
      old({ method: 'PUT', path: '/1/k', val: `"${'v'.repeat(126)}` }),
      old({ method: 'PUT', path: '/1/k', val: `"${'v'.repeat(127)}` }),
      old({ method: '', path: '/path0' }),
      now({ id: 5n, v2: { method: 'PUT', prevExist: false } }),
      now({
        header: { id: 1n, username: 'ü', authRevision: 3 },
        leaseCheckpoint: { checkpoints: [{ id: -1n }, {}] },
      }),
      now({ range: { key: Buffer.from([0, 9, 10, 13, 34, 92, 127, 255]), limit: -1n, sortOrder: 2 } }),
      now({ authUserChangePassword: { name: 'u', password: 'secret' } }),
      now({ downgradeVersionTest: { ver: '3.9' } }),
      Buffer.concat([now({ put: {} }), Buffer.from('b0ea300ac2b80402ff22', 'hex')]),
      Buffer.from('cafe', 'hex'),
    ];
    const data = Object.fromEntries(entries.map((bytes, i) => [i + 2, bytes]));
    const { directory } = plant(t, { ...WITH_SNAP, log: { ...WITH_SNAP.log, data } });
    await compare(directory, []);
    await compare(directory, [], 1);
    await compare(directory, ['-raw']);
  });

  test('for selected entry types, starting at a raft snapshot', async () => {
    const directory = unpackSparsely('datadir/datadir-3.5.tar.gz');
    await compare(directory, []);
    await compare(directory, ['-entry-type', 'Request,IRRPut,IRRTxn,IRRLeaseGrant,ConfigChange'], 1);
  });

  test('with an external decoder', async () => {
    const directory = unpackSparsely('datadir/datadir-3.6.tar.gz');
    // `cat` echoes each line.
    await compare(directory, ['-stream-decoder', 'cat']);
    await compare(directory, ['-stream-decoder', 'sed -u s/.*/OK|x/'], 20);
  });
});

const LOAD_LIMIT_MS = 60_000;

test('reads the WAL of a server under load', { skip: skipReason('3.6') }, async (t) => {
  const dataDir = join(scratch(t), 'data');
  const commands = [
    ['dump', '-w', 'jsonl'],
    ['dump', '--start-index', '1'],
    ['dump', '--raw'],
    ['ls'],
    ['verify', '--layers', 'WAL'],
  ];
  const runs: Array<{ name: string; ran: Ran }> = [];
  await serve('3.6', { dataDir, args: ['--snapshot-count=500'] }, async (server) => {
    // Repeats the load if it ended before every command ran.
    for (let seed = 5; runs.length < commands.length; seed++) {
      const isFirst = seed === 5;
      let isLoaded = true;
      const options = { kind: 'mixed', operations: 4000, seed, users: isFirst, compact: isFirst } as const;
      const load = runLoad(server, options, LOAD_LIMIT_MS);
      load.finally(() => (isLoaded = false)).catch(() => {}); // awaited below
      while (isLoaded) {
        const command = commands[runs.length % commands.length]!;
        runs.push({
          name: command[0]!,
          ran: runProgram([...(command[0] === 'verify' ? [] : ['wal']), ...command, dataDir]),
        });
        // Yields so that this process can receive the load's events.
        await nextTurn();
      }
      await load;
    }
  });
  const outcomes = new Map<string, number>();
  for (const { name, ran } of runs) {
    const outcome = `${name} ${outcomeOf(ran)}`;
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    if (name === 'dump' && ran.exitCode === 0 && ran.stdout.startsWith('Start')) assertPrefix(ran.stdout);
  }
  process.stdout.write(`${[...outcomes].map(([outcome, count]) => `${outcome} × ${count}`).join(', ')}\n`);

  await compare(dataDir, []);
});

function outcomeOf({ exitCode, stdout, stderr }: Ran): string {
  if (exitCode === 0) return 'shown';
  const said = stdout.slice(-2000) + stderr;
  assert.equal(exitCode, 1, said);
  assert.match(said, /CHANGED WHILE READ/);
  return 'changed';
}

/** Asserts that the output has every entry from the first one, without duplicates or gaps. */
function assertPrefix(stdout: string): void {
  const indexes = [...stdout.matchAll(/^ +\d+\t +(\d+)\t/gm)].map((match) => Number(match[1]));
  assert.ok(indexes.length > 0);
  assert.deepEqual(
    indexes,
    indexes.map((_, i) => i + 1),
  );
}
