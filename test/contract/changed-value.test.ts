/**
 * Runs every command that reads a backup on one with a flipped bit in a value, which only the SHA-256 shows. The command
 * lines come from the examples in the help, so a new command is tested without being listed.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { basename } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { loadCommands } from '../../src/cli/commands.ts';
import type { Finding } from '../../src/errors.ts';
import { hashkv, kvGet, kvLs, open } from '../../src/index.ts';
import type { Command } from '../../src/ui/command.ts';
import { BIN } from '../cli/program.ts';
import { type CommandResult, runCommand } from '../support/command.ts';
import { writeKubeBackup } from '../support/kubernetes.ts';
import { NEEDS_LEVELDB, NEEDS_LOCKS } from '../support/needs.ts';
import { Folder, replacing } from '../support/promises.ts';

const KEY = '/registry/configmaps/shop/pay';
const INPUTS = ['bad.db', 'bad.db.gz'];

/** Commands that are not run, by the start of their name. `recover` is run: it calls the backup PARTIAL. */
const EXCEPTIONS: Record<string, string> = {
  'db ': 'shows the pages and rows as they are stored, to examine damage',
  'backup prune': 'reads only the names in a folder',
  'check disk': 'takes a directory to write to, and reads nothing',
  'member install': 'takes a restored data directory, and acts on the host',
  'member restore': 'acts on the host, and reads its input with restore',
};

/** Commands that take another input. They refuse a backup with any exit code but 0. */
const OTHER_INPUTS: Record<string, string> = {
  'snapshot save': 'a data directory',
  migrate: 'a data directory',
  'check v2store': 'a data directory',
  'wal dump': 'a WAL',
  'wal ls': 'a WAL',
  'snap dump': 'a raft snapshot',
};

/** Lines for the commands whose examples need a server or another program. Port 0 is an endpoint that is down. */
const LINES: Record<string, string[]> = {
  'kv restore': ['kv', 'restore', 'INPUT', KEY, '--endpoints', '127.0.0.1:0'],
  'k8s serve': ['k8s', 'serve', 'INPUT', '--', process.execPath, '-e', ''],
  serve: ['serve', 'INPUT', '--listen-client-urls', 'http://127.0.0.1:0'],
};

const SAMPLE_INPUT = /\.(?:db|etcd)$|^\/var\/lib\/etcd$/;

/** Returns the first example that has an input, preferably a backup, and needs no server. */
function findLine({ name, examples, flags }: Command): string[] | undefined {
  const outputFlags = Object.entries(flags).flatMap(([flag, { writes, short }]) =>
    writes ? [`--${flag}`, `-${short}`] : [],
  );
  const lines = examples
    .map(([line]) => line.replace(/ [|>].*/, ''))
    .filter((line) => !line.includes('--endpoints'))
    .toSorted((a, b) => Number(b.includes('.db')) - Number(a.includes('.db')))
    .map((line) =>
      line.split(' ').map((word, at, words) => {
        if (outputFlags.includes(words[at - 1]!)) return basename(word);
        return SAMPLE_INPUT.test(word) ? 'INPUT' : word.replace(/^''$/, '');
      }),
    );
  return LINES[name] ?? lines.find((words) => words.includes('INPUT'));
}

/** Returns a folder with `good.db`, and with the inputs in which one bit differs from it. */
function prepare(t: TestContext): Folder {
  const folder = new Folder(t);
  writeKubeBackup(folder.path('good.db'), [
    ['namespaces/default', ['Namespace']],
    ['namespaces/shop', ['Namespace']],
    ['configmaps/shop/pay', ['ConfigMap', { data: { iban: 'DE-1000' } }]],
  ]);
  folder.write('bad.db', replacing('DE-1000', 'DE-9000')(folder.read('good.db')));
  folder.write('bad.db.gz', gzipSync(folder.read('bad.db')));
  return folder;
}

function runOn(t: TestContext, line: readonly string[], input: string): Promise<CommandResult> {
  const argv = line.map((word) => (word === 'INPUT' ? input : word));
  return runCommand(argv, { directory: prepare(t).root });
}

for (const command of await loadCommands()) {
  const { name } = command;
  const line = findLine(command);
  const takesFile = /file|backup|input/i.test(command.operands.usage);
  const isException = Object.keys(EXCEPTIONS).some((start) => name.startsWith(start));
  if (isException || !(line ?? takesFile)) continue;
  if (name in OTHER_INPUTS && !line) continue;
  const need = line?.includes('level') ? NEEDS_LEVELDB : {};
  test(`${name} does not succeed on a backup with a flipped bit`, need, async (t) => {
    assert.ok(line, 'no example has an input; add one, or a row to LINES');
    for (const input of INPUTS) {
      const { exitCode, stdout, stderr } = await runOn(t, line, input);
      const output: string = `${line.join(' ')} on ${input}: exit ${exitCode}\n${stdout}${stderr}`;
      assert.notEqual(exitCode, 0, output);
      if (name in OTHER_INPUTS) continue;
      assert.equal(exitCode, 3, output);
      assert.match(stdout + stderr, /SHA-256|DAMAGED/, output);
    }
  });
}

test('the answer is printed although it is wrong', async (t) => {
  const folder = prepare(t);
  for (const line of [`kv get bad.db ${KEY}`, 'k8s get bad.db cm pay -n shop -o yaml']) {
    const { stdout, stderr } = await folder.run(line, 3);
    assert.match(stdout, /DE-9000/);
    assert.match(stderr, /^Damage: backup\.digest[^]*it may be wrong/);
  }
  assert.match((await folder.run('hashkv bad.db', 3)).stdout, /^hash +\d+$/m);
});

test('an absent key, a future revision and a short listing are no unchecked answers', async (t) => {
  const folder = prepare(t);
  const lines = ['kv get bad.db absent', 'kv get bad.db a --rev 99', 'hashkv bad.db --rev 99'];
  for (const line of [...lines, 'kv get bad.db / --prefix --limit 1']) await folder.run(line, 3);
});

test('diff checks each of its inputs', async (t) => {
  const folder = prepare(t);
  for (const inputs of ['good.db bad.db', 'bad.db good.db', 'good.db bad.db.gz', 'bad.db@2 bad.db'])
    assert.match((await folder.run(`diff ${inputs}`, 3)).stderr, /backup\.digest.*bad\.db/);
});

test('a backup that another reader has locked is checked too', NEEDS_LOCKS, async (t) => {
  const folder = prepare(t);
  await folder.lock('bad.db');
  await folder.run(`kv get bad.db ${KEY}`, 3);
});

test('a missing SHA-256 is no mismatch, and --compat only warns', async (t) => {
  const folder = prepare(t);
  folder.write('plain.db', folder.read('bad.db').subarray(0, -32));
  await folder.run(`kv get plain.db ${KEY}`);
  // etcdutl does not check the SHA-256 in these commands.
  for (const name of ['hashkv', 'snapshot status']) await folder.run(`${name} bad.db --compat 3.6`);
});

test('k8s serve keeps the code of a command that fails', async (t) => {
  const line = ['k8s', 'serve', 'INPUT', '--', process.execPath, '-e'];
  assert.equal((await runOn(t, [...line, 'process.exit(7)'], 'bad.db')).exitCode, 7);
  assert.equal((await runOn(t, [...line, ''], 'good.db')).exitCode, 0);
});

test('the library throws after the answer, also if the loop is left early', async (t) => {
  const path = prepare(t).path('bad.db');
  const mismatch = { code: 'backup.digest' };
  const values: string[] = [];
  await assert.rejects(async () => {
    for await (const { value } of kvGet(path, KEY)) values.push(String(Buffer.from(value!)));
  }, mismatch);
  assert.match(values.join(), /DE-9000/);
  const listing = kvLs(path)[Symbol.asyncIterator]();
  await listing.next();
  await assert.rejects(listing.return!(), mismatch);
  await assert.rejects(open(path), mismatch);
  await assert.rejects(hashkv(path), mismatch);
  const findings: Finding[] = [];
  await hashkv(path, { onFinding: (finding) => void findings.push(finding) });
  assert.equal(findings[0]?.code, 'backup.digest');
});

test('a reader that closes the pipe does not hide the mismatch', async (t) => {
  const child = spawn(process.execPath, [BIN, 'kv', 'get', prepare(t).path('bad.db'), '/', '--prefix'], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  child.stdout.destroy();
  assert.deepEqual(await once(child, 'exit'), [3, null]);
});
