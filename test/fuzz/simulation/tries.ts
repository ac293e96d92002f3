/** Runs numbered tries. A try depends only on the seed and its number. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Random, randomFor } from '../../support/mutate.ts';
import { SEED } from '../../support/tier.ts';
import { hasSilentDamage } from './assumptions.ts';
import type { Moment } from './cluster.ts';
import { drawInputs, drawOptions, withDamage, withHiddenDamage } from './draw.ts';
import { damagedBytes, type Input } from './files.ts';
import { drawHistory } from './history.ts';
import { type Fault, judge } from './judge.ts';
import { PROPERTIES, resultAsInput, type Try } from './properties.ts';
import { drawReaderHistory } from './readers/history.ts';
import { tryReader } from './readers/try.ts';
import { describeRecovery, outcomeOf, type Recovery, runRecovery } from './recovery.ts';
import { drawConditional, drawRepeated, drawRequest, drawRestricted } from './requests.ts';

export interface TryReport {
  number: number;
  /** The verdict or error code of `recover`, or the ending of a reader. */
  outcome: string;
  /** The kind of inputs, among whose tries the share of the outcome is counted. */
  group: string;
  /** Hash of the drawn history, files, damage and options. It changes if the number comes to mean another case. */
  digest: string;
  faults: Fault[];
  /** Returns all that is needed to understand and repeat the try. */
  describe(): string;
}

/** The result of one try. `inputs` and `choices` are all that it has drawn. */
interface Trial extends Pick<TryReport, 'outcome' | 'group' | 'faults'> {
  drawn: Array<{ inputs: readonly Input[]; choices: object }>;
  describe(): string[];
}

/** Tries that share a history. A reader is cheaper than a recovery. */
const TRIES_PER_HISTORY = { recover: 25, readers: 50 };
const DIGEST_LENGTH = 8;

/** The kinds of try. Each has the numbers from its `start`, so a new one does not change the tries of the others. */
export const SCENARIOS = [
  { name: 'requests of all kinds', start: 0, workload: drawRequest, damage: withDamage },
  { name: 'authentication and alarms', start: 1_000_000, workload: drawRestricted, damage: withHiddenDamage },
  { name: 'only conditional writes', start: 2_000_000, workload: drawConditional, damage: withHiddenDamage },
  { name: 'repeated values', start: 3_000_000, workload: drawRepeated, damage: withDamage },
];

/** The first number of the tries that ask a reader. */
export const READERS_START = 10_000_000;

const scenarioOf = (number: number): (typeof SCENARIOS)[number] =>
  SCENARIOS.findLast(({ start }) => start <= number)!;

/** The try that `ETCDKIT_TRY` selects. It runs alone and keeps its files. */
export const ONLY_TRY = process.env['ETCDKIT_TRY'] ? Number(process.env['ETCDKIT_TRY']) : undefined;

/** Yields the reports of `count` tries from number `start`, or that of `ONLY_TRY`. */
export async function* runTries(count: number, start = 0, seed = SEED): AsyncGenerator<TryReport> {
  const [first, end] = ONLY_TRY === undefined ? [start, start + count] : [ONLY_TRY, ONLY_TRY + 1];
  let moments: Moment[] = [];
  for (let number = first; number < end; number++) {
    const shareCount = TRIES_PER_HISTORY[number < READERS_START ? 'recover' : 'readers'];
    if (number === first || number % shareCount === 0) {
      const random = randomFor(seed, 0, Math.floor(number / shareCount));
      moments = await (number < READERS_START
        ? drawHistory(random, scenarioOf(number).workload)
        : drawReaderHistory(random));
    }
    const folder = mkdtempSync(join(tmpdir(), `etcdkit-try-${number}-`));
    try {
      yield await runTry({ seed, number }, moments, folder);
    } finally {
      if (ONLY_TRY === undefined) rmSync(folder, { recursive: true, force: true });
    }
  }
}

async function runTry(
  { seed, number }: { seed: number; number: number },
  moments: readonly Moment[],
  folder: string,
): Promise<TryReport> {
  const random = randomFor(seed, 1, number);
  // A later moment has more backups, and more of them are of another history.
  const moment = random.pick(number < READERS_START ? moments : [...moments, ...moments.slice(-2)]);
  const trial: Trial = await (number < READERS_START
    ? tryRecovery(random, moment, folder, scenarioOf(number).damage)
    : tryReader(random, moment, folder));
  const { outcome, group, faults } = trial;
  const digest = digestOf(moment, trial);
  const describe = (): string =>
    [
      `seed ${seed}, try ${number}, digest ${digest}; to repeat it and keep its files:`,
      `ETCDKIT_SEED=${seed} ETCDKIT_TRY=${number} node dist/test/fuzz/simulation/count.js`,
      ...faults.map(
        ({ kind, detail, excuse }) => `${kind}${excuse ? ` (exempt: ${excuse})` : ''}: ${detail}`,
      ),
      `steps (term/index revision):\n  ${moment.steps.join('\n  ')}`,
      ...trial.describe(),
    ].join('\n');
  return { number, digest, outcome, group, faults, describe };
}

function digestOf({ steps }: Moment, { drawn }: Trial): string {
  const hash = createHash('sha256').update(steps.join('\n'));
  for (const { inputs, choices } of drawn) {
    hash.update(JSON.stringify(choices));
    // An earlier result is written by the code under test, not by the generator.
    for (const { files } of inputs.filter(({ kind }) => kind !== 'result'))
      for (const file of files) hash.update(file.path).update(damagedBytes(file) ?? '');
  }
  return hash.digest('hex').slice(0, DIGEST_LENGTH);
}

async function tryRecovery(
  random: Random,
  moment: Moment,
  folder: string,
  damage: typeof withDamage,
): Promise<Trial> {
  const recoveries: Recovery[] = [];
  const faults: Fault[] = [];
  const run: Try['run'] = async (inputs, options) => {
    const name = `run-${recoveries.length}`;
    const recovery = await runRecovery(join(folder, name), inputs, options);
    recoveries.push(recovery);
    for (const fault of await judge(recovery, moment))
      faults.push({ ...fault, detail: `${name}: ${fault.detail}` });
    return recovery;
  };
  const inputs = drawInputs(random, moment, damage);
  const options = drawOptions(random, moment);
  const property = random.pick(PROPERTIES);
  if (random.chance(0.1)) {
    const first = await run(drawInputs(random, moment, damage), { keepsTail: false });
    const earlier = resultAsInput(first, moment);
    // A result that is already wrong would be blamed twice.
    if (
      earlier &&
      faults.length === 0 &&
      (earlier.lossyState || !(await hasSilentDamage(first, { isCopyIgnored: true })))
    )
      inputs.splice(random.below(inputs.length + 1), random.below(2), earlier);
  }
  const recovery = await run(inputs, options);
  const broken = await property(recovery, { random, moment, run });
  if (broken) faults.push(broken);
  return {
    outcome: outcomeOf(recovery),
    group: 'recover',
    faults,
    drawn: recoveries.map((done) => ({ inputs: done.inputs, choices: done.options })),
    describe: () => recoveries.map(describeRecovery),
  };
}

/** The numbers of the tries of each group, by outcome and by class of fault. */
export class Tally {
  readonly #groups = new Map<string, { count: number; tries: Map<string, number[]> }>();

  add({ number, outcome, group, faults }: TryReport): void {
    const classes = faults.map(({ kind, excuse }) =>
      excuse ? `exempt ${excuse}: ${kind}` : `FAULT ${kind}`,
    );
    const counted = this.#groups.getOrInsert(group, { count: 0, tries: new Map() });
    counted.count++;
    for (const name of new Set([`outcome ${outcome}`, ...classes]))
      counted.tries.getOrInsert(name, []).push(number);
  }

  /** Returns a heading for each group, and a line for each class, with its count, its share and its first tries. */
  lines(): string[] {
    return [...this.#groups.keys()].sort().flatMap((group) => {
      const { count, tries } = this.#groups.get(group)!;
      const rows = [...tries.keys()].sort().map((name) => {
        const numbers = tries.get(name)!;
        const share = `${((100 * numbers.length) / count).toFixed(1)} %`.padStart(7);
        return `${String(numbers.length).padStart(6)}  ${share}  ${name}  (tries ${numbers.slice(0, 8).join(' ')})`;
      });
      return [`${group}: ${count} tries`, ...rows];
    });
  }
}
