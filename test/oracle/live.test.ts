// Runs every inspection command on the directory of a real etcd under load. Each must read one consistent state or fail
// with CHANGED WHILE READ. The commands run as a user without write access, and must take no locks.
// @needs etcd
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { INSPECT_CASES } from '../support/inspect-commands.ts';
import { projectRoot } from '../support/project.ts';
import { type EtcdServer, skipReason, startEtcd } from './etcd.ts';

const PAIRS = 40;
const WRITERS = 8;
/** Id of an unprivileged user, which cannot write to root's files. */
const NOBODY = 65534;
const LIMIT_MS = 20_000;
const COMPLAINT = /"level":"(?:error|dpanic|panic|fatal)"/;
const BIN = join(projectRoot(), 'bin', 'etcdkit.js');

const agent = new Agent({ keepAlive: true, maxSockets: WRITERS });

function post(server: EtcdServer, path: string, body: unknown): Promise<void> {
  return new Promise((resolve, reject) => {
    const call = request(new URL(path, server.endpoint), { method: 'POST', agent }, (response) => {
      response.resume();
      response.once('end', () =>
        response.statusCode === 200 ? resolve() : reject(new Error(`${path}: ${response.statusCode}`)),
      );
    });
    call.once('error', reject);
    call.end(JSON.stringify(body));
  });
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** Writes each pair of keys in one transaction, so that they are equal in every state. */
async function writePairs(server: EtcdServer, writer: number, isOver: () => boolean): Promise<number> {
  let count = 0;
  for (; !isOver(); count++) {
    const pair = writer + WRITERS * (count % (PAIRS / WRITERS));
    const value = base64(`${count}`.padEnd(500, '.'));
    const put = (name: string): object => ({ requestPut: { key: base64(`/pair/${pair}/${name}`), value } });
    await post(server, '/v3/kv/txn', { success: [put('a'), put('b')] });
  }
  return count;
}

interface Ended {
  exitCode: number | null;
  stdout: string;
  stderr: string;
}

function runAsNobody(args: readonly string[]): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [BIN, ...args], {
      uid: NOBODY,
      gid: NOBODY,
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: LIMIT_MS,
      killSignal: 'SIGKILL',
    });
    const ended: Ended = { exitCode: null, stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const)
      child[name].setEncoding('latin1').on('data', (text: string) => (ended[name] += text));
    child.once('error', reject);
    child.once('close', (exitCode) => resolve({ ...ended, exitCode }));
  });
}

/** Makes a server's files world-readable. */
function letRead(path: string): void {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (!stat) return;
  chmodSync(path, stat.isDirectory() ? 0o755 : 0o644);
  if (stat.isDirectory()) for (const name of readdirSync(path)) letRead(join(path, name));
}

/** Returns the processes that hold a lock on the file. */
function lockHolders(path: string): string[] {
  const { ino } = statSync(path);
  const lines = readFileSync('/proc/locks', 'utf8').split('\n');
  return lines.filter((line) => line.includes(`:${ino} `)).map((line) => line.trim().split(/\s+/)[4]!);
}

function pairsIn(stdout: string): string[] {
  const { kvs } = JSON.parse(stdout) as { kvs: { key: string; value: string }[] };
  const values = new Map(kvs.map(({ key, value }) => [Buffer.from(key, 'base64').toString(), value]));
  return [...values.keys()].filter(
    (key) => key.endsWith('/a') && values.get(key) !== values.get(`${key.slice(0, -1)}b`),
  );
}

test(
  'inspects the directory of a busy etcd',
  {
    skip: skipReason('3.6') || (process.getuid?.() === 0 ? false : 'needs root'),
  },
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'etcdkit-live-'));
    chmodSync(directory, 0o755);
    const dataDir = join(directory, 'data');
    const server = await startEtcd('3.6', { dataDir });
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'default', name: 'web' } };
    await post(server, '/v3/kv/put', {
      key: base64('/registry/configmaps/default/web'),
      value: base64(JSON.stringify(object)),
    });
    let isOver = false;
    const writing = Promise.all(
      Array.from({ length: WRITERS }, (_, writer) => writePairs(server, writer, () => isOver)),
    );
    try {
      letRead(directory);
      const database = join(dataDir, 'member', 'snap', 'db');
      const outcomes = { answered: 0, changed: 0 };
      const cases = INSPECT_CASES.filter(({ on }) => on !== 'snap');
      for (const [index, { args }] of cases.entries()) {
        const words = args.map((word) =>
          word === 'PATH' ? dataDir : word === 'OUT' ? join(directory, `out-${index}`) : word,
        );
        const { exitCode, stdout, stderr } = await runAsNobody(words);
        const what = `${args.join(' ')}: exit ${exitCode}\n${stderr}`;
        assert.deepEqual(lockHolders(database), [String(server.pid)], what);
        const isChanged = /CHANGED WHILE READ/.test(stdout + stderr);
        outcomes[isChanged ? 'changed' : 'answered']++;
        assert.ok((isChanged ? [1, 2] : [0, 1, 3]).includes(exitCode!), what);
        assert.doesNotMatch(stdout + stderr, /Damage:|DAMAGED|unexpected/, what);
        if (!isChanged && args.join(' ').endsWith('--prefix -w json'))
          assert.deepEqual(pairsIn(stdout), [], what);
      }
      process.stdout.write(`${outcomes.answered} answered, ${outcomes.changed} changed while read\n`);
      assert.ok(outcomes.answered > outcomes.changed, 'most find a state between two commits');
      // Reads the log before stopping the server, which then logs errors about closed connections.
      const complaints = server
        .log()
        .split('\n')
        .filter((line) => COMPLAINT.test(line));
      assert.deepEqual(complaints, []);
    } finally {
      isOver = true;
      const written = await writing;
      await server.stop();
      rmSync(directory, { recursive: true, force: true });
      assert.ok(Math.min(...written) > 0, 'every writer was served all the time');
    }
  },
);
