/**
 * Runs every offline command on a good input and on four bad ones, as text and as JSON. The command lines come from the
 * examples in the help, so a new command is tested without being listed.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { Command } from '../../src/ui/command.ts';
import { loadCommands } from '../../src/cli/commands.ts';
import { BIN } from '../cli/program.ts';
import { type CommandResult, runCommand } from '../support/command.ts';
import { fixture, unpackInto } from '../support/fixtures.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { scratch } from '../support/scratch.ts';
import { runChecked } from './checked-run.ts';

const PAGE_SIZE = 4096;
const BACKUP = readFileSync(kubernetesDatabase('k8s-small'));
const INPUT = 'input';
const DATABASE = join(INPUT, 'member/snap/db');

const zeroPage = (bytes: Buffer): Buffer => Buffer.from(bytes).fill(0, 40 * PAGE_SIZE, 41 * PAGE_SIZE);

interface Fault {
  /** Changes the input, whose database is at `file`. */
  apply(input: string, file: string): void;
  code: string;
  message: RegExp;
  exitCode: number;
}

const FAULTS: Record<string, Fault> = {
  missing: {
    apply: (input) => rmSync(input, { recursive: true }),
    code: 'io.not-found',
    message: /^stat input: no such file or directory$/,
    exitCode: 1,
  },
  foreign: {
    apply(input) {
      rmSync(input, { recursive: true });
      writeFileSync(input, '1234567\n'.repeat(10_000));
    },
    code: 'kind.unknown',
    message: /^input is not a backup or a database of etcd, but text$/,
    exitCode: 1,
  },
  truncated: {
    apply: (_, file) => truncateSync(file, 300_000),
    code: 'backup.size',
    message: /^input(\/member\/snap\/db)? is truncated: 359456 of the database's 659456 bytes are missing$/,
    exitCode: 3,
  },
  damaged: {
    apply: (_, file) => writeFileSync(file, zeroPage(readFileSync(file).subarray(0, BACKUP.length))),
    code: 'bolt.page.id',
    message: /^page 40 is zeroed or overwritten$/,
    exitCode: 3,
  },
};

/** Writes the good input of each form, and returns the path of its database. A raft snapshot has none. */
const FORMS: Record<string, (folder: string) => string | undefined> = {
  backup(folder) {
    writeFileSync(join(folder, INPUT), BACKUP);
    return join(folder, INPUT);
  },
  member(folder) {
    unpackInto('kubernetes/k8s-small-datadir-3.6.tar.gz', folder, 'short');
    renameSync(join(folder, 'k8s-small.etcd'), join(folder, INPUT));
    // The faults expect the size of the backup's database.
    truncateSync(join(folder, DATABASE), BACKUP.length - 32);
    return join(folder, DATABASE);
  },
  snap(folder) {
    copyFileSync(fixture('datadir/snap-3.6-0000000000000002-0000000000000015.snap'), join(folder, INPUT));
    return undefined;
  },
};

/** The servers print no JSON, `member install` and `member restore` need a host, and `check disk` reads no input. */
const EXEMPT = ['serve', 'k8s serve', 'member install', 'member restore', 'check disk'];

const SAMPLE_INPUT = /\.(?:db|etcd|snap)$|^\/var\/lib\/etcd$/;

/** Returns the first example that has an input and needs no server, with its paths below the working directory. */
function lineOf({ name, examples, flags }: Command): { argv: string[]; form: string } | undefined {
  const outputFlags = Object.entries(flags).flatMap(([flag, { writes, short }]) =>
    writes ? [`--${flag}`, `-${short}`] : [],
  );
  for (const [line] of examples) {
    const words = line
      .replace(/ [|>].*/, '')
      .split(' ')
      .map((word) => (word === "''" ? '' : word));
    const isOutput = (at: number): boolean => outputFlags.includes(words[at - 1]!);
    const sample = words.find((word, at) => SAMPLE_INPUT.test(word) && !isOutput(at));
    if (!sample || words.includes('--endpoints') || EXEMPT.includes(name)) continue;
    const argv = words.map((word, at) =>
      isOutput(at) ? basename(word) : SAMPLE_INPUT.test(word) ? INPUT : word,
    );
    return { argv, form: sample.endsWith('.db') ? 'backup' : sample.endsWith('.snap') ? 'snap' : 'member' };
  }
  return undefined;
}

interface JsonFailure {
  error?: { code: string; message: string };
  findings?: { code: string; message: string }[];
  inputs?: JsonFailure[];
}

const commands = await loadCommands();

for (const command of commands) {
  const line = lineOf(command);
  if (!line) continue;
  const run = async (t: TestContext, fault: Fault | undefined, flags: string[]): Promise<CommandResult> => {
    const directory = scratch(t);
    const file = FORMS[line.form]!(directory);
    fault?.apply(join(directory, INPUT), file!);
    return await runChecked([...line.argv, ...flags], { directory });
  };

  describe(command.name, () => {
    test('accepts a good input', async (t) => {
      const text = await run(t, undefined, []);
      assert.equal(text.exitCode, 0, text.stderr);
      const json = await run(t, undefined, ['--json']);
      assert.equal(json.exitCode, 0, json.stderr);
      // The fields of a Kubernetes object are not ours.
      const own = JSON.parse(json.raw.stdout.toString(), (name, value: unknown) =>
        name === 'object' ? null : value,
      ) as JsonFailure;
      assert.equal(own.error, undefined);
    });

    for (const [name, fault] of Object.entries(FAULTS)) {
      const isDamage = fault.exitCode === 3;
      if (isDamage && line.form === 'snap') continue;
      test(`answers a ${name} input as the other commands do`, async (t) => {
        const text = await run(t, fault, []);
        const json = await run(t, fault, ['--json']);
        assert.equal(json.exitCode, text.exitCode);
        const { error, findings, inputs } = JSON.parse(json.raw.stdout.toString()) as JsonFailure;
        if (!error && isDamage) {
          // The command shows the damage. It may also have read only intact pages, or have the WAL to repair it.
          const mustNotice = name === 'truncated' && line.form === 'backup';
          assert.ok((mustNotice ? [3] : [0, 3]).includes(text.exitCode), text.stderr);
          return;
        }
        const problem = error ?? (findings ?? inputs![0]!.findings)![0]!;
        assert.equal(problem.code, fault.code);
        assert.match(problem.message, fault.message);
        assert.ok((text.stdout + text.stderr).includes(problem.message), text.stderr);
        assert.equal(text.exitCode, command.isComparison && fault.exitCode === 1 ? 2 : fault.exitCode);
      });
    }
  });
}

test('leaves out only the commands that need a host or a server, or read no database', () => {
  assert.deepEqual(
    commands.filter((command) => !lineOf(command)).map(({ name }) => name),
    [
      'doctor',
      'runbook',
      'backup',
      'backup ls',
      'backup prune',
      'check disk',
      'kv restore',
      'member replace',
      'member restore',
      'member stop',
      'member start',
      'member install',
      'k8s serve',
      'serve',
      'version',
      'completion',
    ],
  );
});

test('names the fault of a file inside an archive', async (t) => {
  const directory = scratch(t);
  const files = {
    'backup.size': BACKUP.subarray(0, 300_000),
    'kind.unknown': Buffer.from('text\n'.repeat(999)),
  };
  for (const [code, bytes] of Object.entries(files)) {
    writeFileSync(join(directory, 'backup.db.gz'), gzipSync(bytes));
    const { stdout } = await runCommand(['hashkv', 'backup.db.gz', '--json'], { directory });
    const { error } = JSON.parse(stdout) as JsonFailure;
    assert.deepEqual([error!.code, error!.message.split(' ')[0]], [code, 'backup.db.gz']);
  }
});

test('calls a member without a database damaged, and points to verify', async (t) => {
  const directory = scratch(t);
  rmSync(FORMS['member']!(directory)!);
  for (const line of ['status', 'defrag', 'du', 'migrate --to 3.7', 'upgrade check --to 3.7', 'db hash']) {
    const { exitCode, stderr } = await runCommand([...line.split(' '), INPUT], { directory });
    assert.equal(exitCode, 3, line);
    assert.match(
      stderr,
      /^Error: open input\/member\/snap\/db: no such file[^]*etcdkit verify input\n$/m,
      line,
    );
  }
});

test('does not blame a folder of backups for an output that cannot be written in it', async (t) => {
  const directory = scratch(t);
  writeFileSync(join(directory, 'backup.db'), BACKUP);
  const { stderr } = await runCommand(['verify', '.', '-w', 'prometheus', '-o', 'absent/a.prom'], {
    directory,
  });
  assert.match(stderr, /^Error: .*absent.*no such file or directory/m);
});

test('calls an empty standard input damaged', () => {
  assert.equal(spawnSync(process.execPath, [BIN, 'status', '-'], { input: '' }).status, 3);
});

test('prints a usage error as JSON, but never into an output file', async (t) => {
  const directory = scratch(t);
  const wrong = await runCommand(['status', '--json'], { directory });
  assert.deepEqual(
    [wrong.exitCode, (JSON.parse(wrong.stdout) as JsonFailure).error!.code],
    [2, 'usage.arguments'],
  );
  const absent = await runCommand(['k8s', 'get', 'absent', 'cm', '-o', 'json'], { directory });
  assert.equal((JSON.parse(absent.stdout) as JsonFailure).error!.code, 'io.not-found');
  const piped = await runCommand(['save', 'absent', '-o', '-', '--json'], { directory });
  assert.notEqual(piped.exitCode, 0);
  assert.equal(piped.stdout, '');
});

test('shows a value that does not decode by its bytes, never as empty', async (t) => {
  const directory = scratch(t);
  const key = '/registry/configmaps/shop/app-config';
  const bytes = Buffer.from(BACKUP.subarray(0, -32));
  const text = bytes.toString('latin1');
  for (const { index, 0: start } of text.matchAll(new RegExp(`${key}.{5,15}?k8s`, 'gs')))
    bytes.fill(0xff, index + start.length + 21, index + start.length + 80);
  writeFileSync(join(directory, 'good.db'), BACKUP);
  writeFileSync(join(directory, 'bad.db'), bytes);
  const run = async (line: string): Promise<string> => {
    const { stdout, stderr } = await runCommand(line.split(' '), { directory });
    return stdout + stderr;
  };
  assert.match(await run('k8s get bad.db cm app-config -n shop'), /^problem: .+\nstored: azhz/m);
  assert.doesNotMatch(await run('k8s get bad.db cm -A'), /etcdkit verify/);
  assert.match(
    await run('k8s get bad.db cm -n shop -w jsonl'),
    /"encoding":"protobuf","object":null,.*"stored":"azhz/,
  );
  assert.match(await run(`diff good.db bad.db --values --under ${key}`), /596 → 596 bytes/);
});
