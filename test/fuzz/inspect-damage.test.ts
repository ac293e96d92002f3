/**
 * Runs every inspection command on databases, WALs and raft snapshots with seeded damage. Each must finish in time with
 * a documented exit code and no internal error, and leave the input unchanged. `ETCDKIT_SEED` repeats a run.
 */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { runCommand } from '../support/command.ts';
import { type InspectCase, INSPECT_CASES, type Target } from '../support/inspect-commands.ts';
import { cut, damage, describeEdit, type Edit, flipBit, type Random, randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { cpuMs, isFull, rounds, SEED } from '../support/tier.ts';
import { databaseBases, sealed } from './bases.ts';
import { directoryBases } from './directories.ts';
import { editOf } from './edits.ts';
import { aimedLogEdit } from './log-edits.ts';

const CASES: readonly InspectCase[] = [
  ...INSPECT_CASES,
  { on: 'state', args: ['report', 'PATH', '-o', 'OUT'] },
];
/** Rounds per command. */
const ROUNDS = rounds(40);
/** Time limit for one command. Only `test:full` checks it. */
const LIMIT_MS = 10_000;
/** Success, failure or difference, usage, damage, refused, unsupported. */
const EXIT_CODES = [0, 1, 2, 3, 4, 5];
const DAMAGE = 3;
const INTERNAL = /unexpected:|TypeError|RangeError|\[object|\bNaN\b|^ {4}at /m;

/** A damaged file and the path to pass to the command. */
interface Victim {
  name: string;
  path: string;
  /** Path of the damaged file, with its original and damaged bytes. */
  file: string;
  before: Uint8Array;
  after: Uint8Array;
}

const folder = scratch({ after });
const databases = databaseBases(SEED);
const directories = directoryBases(folder);

function damagedDatabase(random: Random, on: Target): Victim {
  const base = random.pick(databases.filter(({ isPlain }) => on === 'database' || !isPlain));
  const edit = editOf(random, base);
  const bytes = damage(base.bytes, edit);
  const file = join(folder, 'damaged.db');
  return {
    name: `${base.name} ${describeEdit(edit)}`,
    path: file,
    file,
    before: base.bytes,
    after: random.chance(0.5) ? sealed(bytes) : bytes,
  };
}

function damagedLog(random: Random, on: Target): Victim {
  const directory = random.pick(directories);
  const segment = random.pick(directory.segments);
  const edit = random.chance(0.6)
    ? aimedLogEdit(random, segment.used, segment.log)
    : blindEdit(random, segment.used, segment.log.end);
  const after = damage(segment.used, edit);
  const name = `${directory.name} ${describeEdit(edit)}`;
  const path = on === 'segment' ? segment.path : directory.path;
  return { name, path, file: segment.path, before: readFileSync(segment.path), after };
}

function damagedSnap(random: Random): Victim {
  const { name, snaps } = random.pick(directories.filter((directory) => directory.snaps.length > 0));
  const file = snaps.at(-1)!;
  const bytes = readFileSync(file);
  const edit = blindEdit(random, bytes, bytes.length);
  return {
    name: `${name} ${describeEdit(edit)}`,
    path: file,
    file,
    before: bytes,
    after: damage(bytes, edit),
  };
}

function blindEdit(random: Random, bytes: Uint8Array, end: number): Edit {
  const within = { start: 0, end };
  return random.chance(0.2) ? cut(random, within) : flipBit(random, bytes, within);
}

function victimOf({ on }: InspectCase, random: Random): Victim {
  if (on === 'log' || on === 'segment' || (on === 'state' && random.chance(0.3)))
    return damagedLog(random, on);
  return on === 'snap' ? damagedSnap(random) : damagedDatabase(random, on);
}

describe('inspection commands on damaged input', () => {
  let damageCount = 0;

  for (const [index, item] of CASES.entries()) {
    test(item.args.map((word) => word || "''").join(' '), async () => {
      const failures: string[] = [];
      const codes = new Map<number, number>();
      for (let round = 0; round < ROUNDS; round++) {
        const victim = victimOf(item, randomFor(SEED, 3000, index, round));
        const out = join(folder, 'out');
        const argv = item.args.map((word) => (word === 'PATH' ? victim.path : word === 'OUT' ? out : word));
        writeFileSync(victim.file, victim.after);
        const began = cpuMs();
        const { exitCode, stdout, stderr } = await runCommand(argv);
        const tookMs = cpuMs() - began;
        codes.set(exitCode, (codes.get(exitCode) ?? 0) + 1);
        const said = `${stderr}${item.args[0] === 'db' || item.args[0] === 'kv' ? '' : stdout}`;
        const problems = [
          EXIT_CODES.includes(exitCode) ? '' : `exit code ${exitCode}`,
          isFull && tookMs > LIMIT_MS ? `took ${tookMs} ms` : '',
          INTERNAL.test(said) ? `a defect: ${INTERNAL.exec(said)![0]}` : '',
          Buffer.compare(readFileSync(victim.file), victim.after) === 0 ? '' : 'the input was changed',
        ].filter((problem) => problem !== '');
        writeFileSync(victim.file, victim.before);
        rmSync(out, { recursive: true, force: true });
        if (problems.length > 0)
          failures.push(`${problems.join(', ')} on ${victim.name}\n${stderr.slice(0, 2000)}`);
      }
      const tally = [...codes].map(([code, count]) => `${code} × ${count}`).join(', ');
      process.stdout.write(`${item.args.join(' ')}: exit codes ${tally}\n`);
      assert.deepEqual(failures, []);
      damageCount += codes.get(DAMAGE) ?? 0;
    });
  }

  test('report much of the damage', () => {
    assert.ok(damageCount > (CASES.length * ROUNDS) / 4, `${damageCount} times`);
  });
});
