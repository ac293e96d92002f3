/**
 * Contract of every command that reads an input: an archive yields the same output under its own name, and leaves no
 * temporary files.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { openFile } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { BulkWriter } from '../../src/format/bolt/bulk.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { listSegments } from '../../src/format/wal/reader.ts';
import { copyBolt } from '../../src/store/rewrite.ts';
import { type CommandResult, runCommand } from '../support/command.ts';
import { fixture, memberDir, unpacked } from '../support/fixtures.ts';
import { INSPECT_CASES, type Target } from '../support/inspect-commands.ts';
import { levelOf } from '../support/level-rows.ts';
import { writeDatabase } from '../support/level-spec.ts';
import { copyMember, treeOf } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';

const folder = scratch({ after });
/** Directory into which the program unpacks archives. */
const temporary = join(folder, 'temporary');
mkdirSync(temporary);
const given = join(folder, 'given');
mkdirSync(given);

/** One input, both plain and as an archive. */
interface Input {
  plain: string;
  packed: readonly string[];
  targets: readonly Target[];
  /** Restricts the input to commands with this first word. */
  noun?: string;
}

/** The names have equal length because it affects table widths. */
const [PLAIN, PACKED, LEVEL] = ['state-1', 'state-2', 'state-3'] as const;

function placeFor(name: string): string {
  const place = join(given, name);
  mkdirSync(place);
  return place;
}

function gzipped(name: string, file: string, targets: readonly Target[]): Input {
  const place = placeFor(name);
  const [plain, packed] = [join(place, PLAIN), join(place, PACKED)];
  copyFileSync(file, plain);
  writeFileSync(packed, gzipSync(readFileSync(file)));
  return { plain, packed: [packed], targets };
}

/**
 * Creates a member as a plain directory, an archive and a LevelDB. Its database has the same compact layout as the
 * bbolt copy of a LevelDB.
 */
async function memberInput(name: string, from: string, targets: readonly Target[]): Promise<Input> {
  const place = placeFor(name);
  const [plain, packed, level] = [PLAIN, PACKED, LEVEL].map((one) => join(place, one)) as [
    string,
    string,
    string,
  ];
  copyMember(place, from, PLAIN);
  const database = join('member', 'snap', 'db');
  const source = openFile(join(from, 'snap', 'db'));
  const bytes = Buffer.alloc(source.size);
  const output = { write: (part: Uint8Array, at: number) => bytes.set(part, at) };
  const writer = new BulkWriter(output);
  await copyBolt(new BoltFile(source), writer, { pacer: new Pacer() });
  const { sizeBytes } = writer.finish();
  source.close();
  writeFileSync(join(plain, database), bytes.subarray(0, sizeBytes));

  execFileSync('tar', ['-czf', packed, '-C', place, PLAIN]);
  cpSync(plain, level, { recursive: true });
  rmSync(join(level, database));
  writeDatabase(join(level, database), levelOf(join(plain, database)));
  return { plain, packed: [packed, level], targets };
}

const kubernetes = unpacked('kubernetes/k8s-small-after-3.6.db.gz', 'k8s-small-after-3.6.db');
const member = memberDir('3.6');

const INPUTS: readonly Input[] = [
  gzipped('backup', fixture('snap/snap-3.6.db'), ['state', 'database']),
  { ...gzipped('kubernetes', kubernetes, ['state']), noun: 'k8s' },
  await memberInput('member', member, ['state', 'database', 'log']),
  gzipped('segment', listSegments(join(member, 'wal')).segments[0]!.path, ['segment']),
  gzipped('raft-snapshot', fixture('datadir/snap-3.6-0000000000000002-0000000000000015.snap'), ['snap']),
];

/** Commands in addition to {@link INSPECT_CASES}. */
const MORE: readonly { on: Target; args: readonly string[] }[] = [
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

const asGiven = treeOf(given);

describe('an archive input', () => {
  const run = async (args: readonly string[], path: string): Promise<CommandResult> => {
    const out = join(folder, 'out');
    const result = await runCommand(
      args.map((word) => (word === 'PATH' ? path : word === 'OUT' ? out : word)),
      { environment: { TMPDIR: temporary } },
    );
    rmSync(out, { recursive: true, force: true });
    return result;
  };

  for (const { on, args } of [...INSPECT_CASES, ...MORE]) {
    test(args.map((word) => word || "''").join(' '), async () => {
      const inputs = INPUTS.filter(
        ({ targets, noun }) => targets.includes(on) && (noun === undefined || noun === args[0]),
      );
      assert.notEqual(inputs.length, 0);
      for (const { plain, packed } of inputs) {
        const expected = textOf(await run(args, plain));
        for (const path of packed.filter((one) => !isOther(one, args))) {
          const actual = await run(args, path);
          assert.deepEqual(textOf(actual), expected, path);
          // A LevelDB is not copied if the command reads only the WAL.
          const isCopied = on !== 'log' || !path.endsWith(LEVEL);
          const { stderr } = await run([...args, '--log-level=info'], path);
          assert.equal(TOLD.test(stderr), isCopied, stderr);
          assert.ok(!`${actual.stdout}${actual.stderr}`.includes(temporary));
          assert.deepEqual(readdirSync(temporary), []);
        }
      }
    });
  }

  test('is left unchanged', () => assert.deepEqual(treeOf(given), asGiven));
});

/** Matches the log lines about unpacking or copying the input. */
const TOLD = /state-[23].*: (?:unpacked|a LevelDB, copied) to a temporary file, /;

/** Returns the output with the plain input's name, and without nondeterministic parts. */
function textOf({ raw, stderr, exitCode }: CommandResult): unknown {
  const [output, errors] = [raw.stdout.toString('latin1'), stderr].map((text) =>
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
