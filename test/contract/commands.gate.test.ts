/**
 * The contracts of the commands that read an input. Each command line runs once on each input, and all tests judge that
 * run: it changes nothing, escapes file names, prints every format, and treats an archive as its content.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { COMMAND_NAMES } from '../../src/cli/commands.ts';
import { encodeJson } from '../../src/ui/print/json.ts';
import { GLOBAL_FLAGS } from '../../src/ui/shared-flags.ts';
import { BIN } from '../cli/program.ts';
import type { CommandResult } from '../support/command.ts';
import { INSPECT_CASES, type Target } from '../support/inspect-commands.ts';
import { treeOf } from '../support/member-copy.ts';
import { NEEDS_LEVELDB } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { runChecked } from './checked-run.ts';
import { HOSTILE_FOLDER, LEVEL, PLAIN, type SoundInputs, writeSoundInputs } from './sound-inputs.ts';

const given = scratch({ after });
const folder = scratch({ after });
const inputs = await writeSoundInputs(given);
const asGiven = treeOf(given);

/** Further commands that are printed in every format. */
const OTHER_CASES: ReadonlyArray<[keyof SoundInputs['printed'], string]> = [
  ['state', 'snapshot status PATH'],
  ['state', 'snapshot verify PATH'],
  ['log', 'snapshot verify PATH'],
  ['log', 'snapshot save --data-dir PATH -o OUT'],
  ['state', 'snapshot restore PATH --data-dir OUT --dry-run'],
  ['state', 'bundle create PATH -o OUT'],
  ['state', 'defrag PATH -o OUT'],
  ['log', 'migrate --data-dir PATH --target-version 3.7 --dry-run'],
  ['state', 'convert PATH --to level -o OUT'],
  ['log', 'check v2store --data-dir PATH'],
  ['state', 'hashkv PATH'],
  ['state', 'report PATH -o OUT'],
  ['log', 'recover PATH -o OUT'],
  ['state', 'edit PATH --compact -o OUT'],
  ['state', 'drill PATH OUT'],
  ['backups', 'backup ls PATH --keep 1'],
  ['backups', 'backup prune PATH --keep 1 --dry-run'],
];
const CASES = [...INSPECT_CASES, ...OTHER_CASES.map(([on, line]) => ({ on, args: line.split(' ') }))];
/** Commands that need a host or a server, or print no report. */
const EXEMPT = [
  'doctor',
  'runbook',
  'backup',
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
];

/** Further commands that read archives. */
const ARCHIVE_CASES: readonly { on: Target; args: readonly string[] }[] = [
  'snapshot status PATH -w json',
  'snapshot verify PATH',
  'snapshot verify PATH --json',
  'hashkv PATH',
  'report PATH -o OUT -w json',
  'defrag PATH --dry-run -w json',
  'snapshot restore PATH --data-dir OUT --initial-cluster-token fixed --bump-revision 0',
].map((line) => ({ on: 'state', args: line.split(' ') }));

/** Output may differ for a LevelDB: it has other files and another size, and etcd cannot start from it. */
const isOther = (path: string, args: readonly string[]): boolean =>
  path.endsWith(LEVEL) && (['upgrade', 'defrag', 'du'].includes(args[0]!) || args.includes('verify'));

/** Matches the log lines about unpacking or copying the input. */
const TOLD = /state-[23].*: (?:unpacked|a LevelDB, copied) to a temporary file, /;
const INFO_LINE = /^\S+\tinfo\t.*\n/gm;

const lineOf = (args: readonly string[]): string => args.map((word) => word || "''").join(' ');

/** Returns the bytes and mtime of a file, or of every file in a directory. */
function contentOf(path: string): unknown {
  const stat = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (!stat) return undefined;
  return stat.isDirectory() ? treeOf(path) : [stat.mtimeNs, stat.ino, readFileSync(path)];
}

async function runOn(args: readonly string[], path: string): Promise<CommandResult> {
  const output = join(folder, args[0] === 'bundle' ? `${HOSTILE_FOLDER}.tar` : HOSTILE_FOLDER);
  const before = contentOf(path);
  const result = await runChecked(
    args.map((word) => (word === 'PATH' ? path : word === 'OUT' ? output : word)),
  );
  rmSync(output, { recursive: true, force: true });
  assert.ok(isDeepStrictEqual(contentOf(path), before), `${path} is another one`);
  const text = result.raw.stdout.toString() + result.stderr;
  assert.ok(
    !text.includes(HOSTILE_FOLDER) && !text.includes('stray\u001b'),
    `${lineOf(args)} prints a control character`,
  );
  assert.doesNotMatch(text, /\nGOOD(?!:| with)/);
  return result;
}

const runs = new Map<string, Promise<CommandResult>>();

/** Returns the only run of a command line on an input. */
function run(args: readonly string[], path: string): Promise<CommandResult> {
  return runs.getOrInsertComputed(`${lineOf(args)} ${path}`, () => runOn(args, path));
}

/** Returns the output with the plain input's name, and without nondeterministic parts. */
function textOf({ raw, stderr, exitCode }: CommandResult): unknown {
  const [output, errors] = [raw.stdout.toString('latin1'), stderr.replaceAll(INFO_LINE, '')].map((text) =>
    text
      // The page of `report` says which file its SHA-256 is of.
      .replace(/"sizeBytes":\d+(?=,"inputs")/, '')
      // `verify` reports the time and the size of the file as it is stored.
      .replaceAll(/"checkedAt":"[^"]*"|"modifiedAt":"[^"]*","sizeBytes":\d+/g, '')
      .replaceAll(/state-[23]/g, PLAIN)
      .replaceAll(/(took +|"(?:tookMs|diskFree\w*)":)[\d.]+/g, '$1'),
  );
  return { exitCode, output, errors };
}

describe('finds no damage in the inputs of any version', () => {
  for (const { on, args } of INSPECT_CASES) {
    test(`${lineOf(args)} (${on})`, async () => {
      for (const { path } of inputs.all.filter(({ targets }) => targets.includes(on))) {
        const { exitCode, stderr } = await run(args, path);
        assert.doesNotMatch(stderr, /unexpected|Damage:/, path);
        // A comparison fails with 2, where the other commands of `k8s` fail with 1.
        const lacksObjects = exitCode === 2 && args[1] === 'diff' && stderr.includes('no key begins with');
        assert.ok(lacksObjects || [0, 1, 3].includes(exitCode), `${path}: exit ${exitCode}: ${stderr}`);
      }
    });
  }
});

describe('prints the same for an archive as for its content', () => {
  for (const { on, args } of [...INSPECT_CASES, ...ARCHIVE_CASES]) {
    test(`${lineOf(args)} (${on})`, async () => {
      const packed = inputs.all.filter(
        ({ targets, twins, noun = args[0] }) => twins.length > 0 && targets.includes(on) && noun === args[0],
      );
      assert.notEqual(packed.length, 0);
      for (const { path, twins } of packed) {
        const expected = textOf(await run(args, path));
        for (const twin of twins.filter((each) => !isOther(each, args))) {
          const actual = await run([...args, '--log-level=info'], twin);
          assert.deepEqual(textOf(actual), expected, twin);
          // A LevelDB is not copied if the command reads only the WAL.
          const isCopied = on !== 'log' || !twin.endsWith(LEVEL);
          assert.equal(TOLD.test(actual.stderr), isCopied, actual.stderr);
        }
      }
    });
  }
});

/** Each case once, without its format flag. */
const PLAIN_CASES = new Map(
  CASES.map(({ on, args }) => {
    const plain = args.filter((word, i) => word !== '-w' && args[i - 1] !== '-w');
    return [`${plain.join(' ')} (${on})`, { on, args: plain }];
  }),
);

describe('prints content in every format, and fails for a missing input', () => {
  for (const [name, { on, args }] of PLAIN_CASES) {
    test(name, args[0] === 'convert' ? NEEDS_LEVELDB : {}, async () => {
      const { exitCode: expected } = await run(args, inputs.printed[on]);
      for (const format of GLOBAL_FLAGS['write-out'].words.filter((word) => word !== 'simple')) {
        const { exitCode } = await run([...args, '-w', format], inputs.printed[on]);
        // A command may refuse a format.
        assert.ok([expected, 2].includes(exitCode), `${format}: exit ${exitCode}`);
      }
      assert.notEqual((await run(args, join(given, HOSTILE_FOLDER, 'missing'))).exitCode, 0);
    });
  }
});

test('jsonl has one line for each input of verify', async () => {
  const { raw } = await run(['verify', 'PATH', '-w', 'json'], inputs.printed.log);
  const line = `${encodeJson(JSON.parse(raw.stdout.toString()).inputs[0])}\n`;
  const twice = await run(['verify', 'PATH', 'PATH', '-w', 'jsonl'], inputs.printed.log);
  assert.equal(twice.raw.stdout.toString(), line.repeat(2));
});

test('no command has changed the folder of the inputs', () => assert.deepEqual(treeOf(given), asGiven));

test('every command has a case', () => {
  // A case of `backup ls` also begins with the name of `backup`.
  const covered = CASES.map(
    ({ args }) =>
      COMMAND_NAMES.filter((name) => args.join(' ').startsWith(`${name} `)).sort(
        (a, b) => b.length - a.length,
      )[0],
  );
  assert.deepEqual(
    COMMAND_NAMES.filter((name) => !covered.includes(name)),
    EXEMPT,
  );
});

test('every inspection command has a case', () => {
  const tested = new Set(INSPECT_CASES.map(({ args }) => args.slice(0, 2).join(' ')));
  const isTested = (name: string): boolean =>
    [...tested].some((line) => line === name || line.startsWith(`${name} `));
  const nouns = new Set(INSPECT_CASES.map(({ args }) => args[0]!));
  const missing = COMMAND_NAMES.filter((name) => nouns.has(name.split(' ')[0]!));
  assert.deepEqual(
    missing.filter((name) => !isTested(name)),
    // These need a server, a host or a client. `test/oracle/kv-restore.test.ts` checks that the input of the first is unchanged.
    [
      'kv restore',
      'member replace',
      'member restore',
      'member stop',
      'member start',
      'member install',
      'k8s serve',
    ],
  );
});

test('a long listing exits quietly when stdout is closed', () => {
  const file = join(folder, 'piped.db');
  copyFileSync(inputs.printed.state, file);
  for (const line of [
    "kv get FILE '' --prefix",
    'kv events FILE -w jsonl',
    'k8s get FILE all,crd,nodes -w jsonl',
    'db page FILE --all',
  ]) {
    const command = `"${process.execPath}" "${BIN}" ${line.replace('FILE', `"${file}"`)}`;
    const { stdout, stderr } = spawnSync(
      'bash',
      ['-c', `${command} | head -n 1; echo "exit \${PIPESTATUS[0]}"`],
      {
        encoding: 'utf8',
      },
    );
    assert.match(stdout, /\nexit 0\n$/, line);
    assert.equal(stderr, '', line);
  }
});
