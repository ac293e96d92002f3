/** Rules for the output of every command in every format. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { COMMAND_NAMES } from '../../src/cli/commands.ts';
import { encodeJson } from '../../src/ui/print/json.ts';
import { GLOBAL_FLAGS } from '../../src/ui/shared-flags.ts';
import { listSegments } from '../../src/format/wal/reader.ts';
import { backupName } from '../support/backup-names.ts';
import { runCommand } from '../support/command.ts';
import { fixture } from '../support/fixtures.ts';
import { INSPECT_CASES } from '../support/inspect-commands.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { writeFiles } from '../support/layouts.ts';
import { copyFixture } from '../support/member-copy.ts';
import { NEEDS_LEVELDB } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';

/** This name contains the escape sequence that clears a terminal. */
const folder = join(scratch({ after }), 'a\u001b[2Jb');
mkdirSync(folder);
const dataDir = copyFixture(folder, '3.6');
writeFileSync(join(dataDir, 'member', 'wal', 'stray\u001b[2J\nGOOD'), '');
const backups = join(folder, 'backups');
writeFiles(backups, { [backupName()]: Buffer.alloc(600), 'stray\u001b[2J\nGOOD': Buffer.alloc(0) });
const INPUTS = {
  backups,
  state: join(folder, 'backup.db'),
  database: join(folder, 'backup.db'),
  log: dataDir,
  segment: listSegments(join(dataDir, 'member', 'wal')).segments[0]!.path,
  snap: fixture('datadir/snap-3.6-0000000000000002-0000000000000015.snap'),
};
copyFileSync(kubernetesDatabase('k8s-small-after'), INPUTS.state);

const OTHER_CASES: ReadonlyArray<[keyof typeof INPUTS, string]> = [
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
  'member stop',
  'member start',
  'member install',
  'k8s serve',
  'serve',
  'version',
  'completion',
];

async function run(args: readonly string[], path: string): Promise<{ stdout: string; exitCode: number }> {
  const output = join(folder, 'out.tar');
  const argv = args.map((word) => (word === 'PATH' ? path : word === 'OUT' ? output : word));
  const { exitCode, raw, stderr } = await runCommand(argv);
  rmSync(output, { recursive: true, force: true });
  const text = raw.stdout.toString() + stderr;
  assert.ok(
    !text.includes('a\u001b[2Jb') && !text.includes('stray\u001b'),
    `${args.join(' ')} prints a control character`,
  );
  assert.doesNotMatch(text, /\nGOOD(?!:| with)|etcdkit-\d+-[0-9a-f]{8}|etcdkit-unpacked/);
  return { stdout: raw.stdout.toString(), exitCode };
}

/** Each case once, without its format flag. */
const PLAIN_CASES = new Map(
  CASES.map(({ on, args }) => {
    const plain = args.filter((word, i) => word !== '-w' && args[i - 1] !== '-w');
    return [`${plain.join(' ')} (${on})`, { on, args: plain }];
  }),
);

for (const [name, { on, args }] of PLAIN_CASES) {
  test(
    `${name} prints content in every format, and escapes file names`,
    args[0] === 'convert' ? NEEDS_LEVELDB : {},
    async () => {
      const { exitCode: expected } = await run(args, INPUTS[on]);
      for (const format of GLOBAL_FLAGS['write-out'].words.filter((word) => word !== 'simple')) {
        const { exitCode, stdout } = await run([...args, '-w', format], INPUTS[on]);
        // A command may refuse a format, but it must not print an empty report.
        assert.ok([expected, 2].includes(exitCode), `${format}: exit ${exitCode}`);
        assert.doesNotMatch(stdout, /^\[?\{\}[,\]]?$/m, format);
        assert.doesNotMatch(stdout, /^\+\+\n\|\|\n\+\+\n\|\|/m, `${format} has rows without columns`);
      }
      assert.notEqual((await run(args, join(folder, 'missing'))).exitCode, 0);
    },
  );
}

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

test('jsonl has one line for each input of verify', async () => {
  const { stdout } = await run(['verify', 'PATH', '-w', 'json'], dataDir);
  const line = `${encodeJson(JSON.parse(stdout).inputs[0])}\n`;
  assert.equal((await run(['verify', 'PATH', 'PATH', '-w', 'jsonl'], dataDir)).stdout, line.repeat(2));
});
