/** Runs numbered tries. A try depends only on the seed and its number. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { randomFor } from '../../support/mutate.ts';
import { SEED } from '../../support/tier.ts';
import { hasSilentDamage } from './assumptions.ts';
import type { Moment } from './cluster.ts';
import { drawInputs, drawOptions, withDamage, withHiddenDamage } from './draw.ts';
import { damagedBytes } from './files.ts';
import { drawHistory } from './history.ts';
import { type Fault, judge } from './judge.ts';
import { PROPERTIES, resultAsInput, type Try } from './properties.ts';
import { describeRecovery, outcomeOf, type Recovery, runRecovery } from './recovery.ts';
import { drawConditional, drawRepeated, drawRequest, drawRestricted } from './requests.ts';

export interface TryReport {
  number: number;
  /** The verdict or error code of the drawn inputs. */
  outcome: string;
  recoveryCount: number;
  /** Hash of the drawn history, files, damage and options. It changes if the number comes to mean another case. */
  digest: string;
  faults: Fault[];
  /** Returns all that is needed to understand and repeat the try. */
  describe(): string;
}

const TRIES_PER_HISTORY = 25;
const DIGEST_LENGTH = 8;

/** The kinds of try. Each has the numbers from its `start`, so a new one does not change the tries of the others. */
export const SCENARIOS = [
  { name: 'requests of all kinds', start: 0, workload: drawRequest, damage: withDamage },
  { name: 'authentication and alarms', start: 1_000_000, workload: drawRestricted, damage: withHiddenDamage },
  { name: 'only conditional writes', start: 2_000_000, workload: drawConditional, damage: withHiddenDamage },
  { name: 'repeated values', start: 3_000_000, workload: drawRepeated, damage: withDamage },
];

const scenarioOf = (number: number): (typeof SCENARIOS)[number] =>
  SCENARIOS.findLast(({ start }) => start <= number)!;

/** The try that `ETCDKIT_TRY` selects. It runs alone and keeps its files. */
export const ONLY_TRY = process.env['ETCDKIT_TRY'] ? Number(process.env['ETCDKIT_TRY']) : undefined;

/** Yields the reports of `count` tries from number `start`, or that of `ONLY_TRY`. */
export async function* runTries(count: number, start = 0, seed = SEED): AsyncGenerator<TryReport> {
  const [first, end] = ONLY_TRY === undefined ? [start, start + count] : [ONLY_TRY, ONLY_TRY + 1];
  let moments: Moment[] = [];
  for (let number = first; number < end; number++) {
    if (number === first || number % TRIES_PER_HISTORY === 0)
      moments = await drawHistory(
        randomFor(seed, 0, Math.floor(number / TRIES_PER_HISTORY)),
        scenarioOf(number).workload,
      );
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
  const moment = random.pick(moments);
  const recoveries: Recovery[] = [];
  const faults: Fault[] = [];
  const drawn = createHash('sha256').update(moment.steps.join('\n'));
  const run: Try['run'] = async (inputs, options) => {
    drawn.update(JSON.stringify(options));
    // An earlier result is written by the code under test, not by the generator.
    for (const { files } of inputs.filter(({ kind }) => kind !== 'result'))
      for (const file of files) drawn.update(file.path).update(damagedBytes(file) ?? '');
    const name = `run-${recoveries.length}`;
    const recovery = await runRecovery(join(folder, name), inputs, options);
    recoveries.push(recovery);
    for (const fault of await judge(recovery, moment))
      faults.push({ ...fault, detail: `${name}: ${fault.detail}` });
    return recovery;
  };
  const { damage } = scenarioOf(number);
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
  const digest = drawn.digest('hex').slice(0, DIGEST_LENGTH);
  const describe = (): string =>
    [
      `seed ${seed}, try ${number}, digest ${digest}; to repeat it and keep its files:`,
      `ETCDKIT_SEED=${seed} ETCDKIT_TRY=${number} node dist/test/fuzz/simulation/count.js`,
      ...faults.map(
        ({ kind, detail, excuse }) => `${kind}${excuse ? ` (exempt: ${excuse})` : ''}: ${detail}`,
      ),
      `steps (term/index revision):\n  ${moment.steps.join('\n  ')}`,
      ...recoveries.map(describeRecovery),
    ].join('\n');
  return { number, digest, outcome: outcomeOf(recovery), recoveryCount: recoveries.length, faults, describe };
}

/** The numbers of the tries, by outcome and by class of fault. */
export class Tally {
  readonly #tries = new Map<string, number[]>();

  add({ number, outcome, faults }: TryReport): void {
    const classes = faults.map(({ kind, excuse }) =>
      excuse ? `exempt ${excuse}: ${kind}` : `FAULT ${kind}`,
    );
    for (const name of new Set([`outcome ${outcome}`, ...classes])) {
      if (!this.#tries.has(name)) this.#tries.set(name, []);
      this.#tries.get(name)!.push(number);
    }
  }

  /** Returns one line for each class, with its count and its first tries. */
  lines(): string[] {
    return [...this.#tries.keys()].sort().map((name) => {
      const numbers = this.#tries.get(name)!;
      return `${String(numbers.length).padStart(6)}  ${name}  (tries ${numbers.slice(0, 8).join(' ')})`;
    });
  }
}
