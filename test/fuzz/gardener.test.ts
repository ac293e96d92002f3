/** Recovers random folders of gardener, with restores and missing files, and compares each verdict with the true history. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { ToolError } from '../../src/errors.ts';
import { plainContext } from '../../src/input/context.ts';
import { recover } from '../../src/ops/recover.ts';
import type { Until } from '../../src/state/until.ts';
import { buildDatabase, compactedAt, deletion, put, sealed, text } from '../store/database-builder.ts';
import { deltaOf, EPOCH_SECONDS, writeFiles } from '../support/layouts.ts';
import { type Random, randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { UNSYNCED_DISK } from '../support/simulated-member.ts';
import { rounds, SEED } from '../support/tier.ts';
import { stateOf, viewOf } from './simulation/state.ts';

/** The only change of a revision. A deletion has version 0. */
interface Change {
  name: string;
  createRevision: number;
  modRevision: number;
  version: number;
  /** Seconds after `EPOCH_SECONDS`. It is also the value, so that no two histories repeat a put. */
  timeSeconds: number;
}

/** The changes from revision 2 on. */
type History = readonly Change[];

interface StoredFile {
  name: string;
  bytes: Uint8Array;
  timeSeconds: number;
  /** The history up to the last revision of the file. */
  history: History;
  /** Without the full backup that follows a restore, nothing may show that restore. */
  isRequired: boolean;
}

const revisionOf = (history: History): number => history.length + 1;

function databaseOf(history: History, compactRevision = 0): Uint8Array {
  const isKept = ({ name, modRevision, version }: Change): boolean => {
    const last = history.findLast((one) => one.name === name && one.modRevision <= compactRevision);
    return modRevision >= compactRevision || (version > 0 && last!.modRevision === modRevision);
  };
  const records = history
    .filter(isKept)
    .map(({ name, modRevision, createRevision, version, timeSeconds }) =>
      version
        ? put(modRevision, name, { createRevision, version, value: `${timeSeconds}` })
        : deletion(modRevision, name),
    );
  const meta = compactedAt({ scheduled: compactRevision, finished: compactRevision });
  return buildDatabase({ records, ...(compactRevision > 0 && { buckets: { meta } }) });
}

class Cluster {
  readonly files: StoredFile[] = [];
  /** The history after each write and each restore. */
  readonly states: Array<{ timeSeconds: number; history: History }> = [];
  history: History = [];
  timeSeconds = 0;
  readonly #random: Random;
  /** The last revision that the next delta need not hold. */
  #storedRevision = 1;

  constructor(random: Random) {
    this.#random = random;
  }

  write(): void {
    for (let count = 1 + this.#random.below(4); count > 0; count--) {
      const name = `k${this.#random.below(8)}`;
      const last = this.history.findLast((one) => one.name === name);
      const modRevision = revisionOf(this.history) + 1;
      const createRevision = last?.version ? last.createRevision : modRevision;
      const isDelete = createRevision < modRevision && this.#random.chance(0.3);
      const fields = isDelete
        ? { createRevision: 0, version: 0 }
        : { createRevision, version: (last?.version ?? 0) + 1 };
      this.#become([...this.history, { name, modRevision, ...fields, timeSeconds: this.timeSeconds + 1 }]);
    }
  }

  delta(): void {
    this.write();
    const first = Math.max(2, this.#storedRevision + 1 - this.#random.pick([0, 0, 2]));
    const events = this.history.slice(first - 2).map(({ name, ...change }) => ({
      ...change,
      key: text(name),
      ...(change.version > 0 && { value: text(`${change.timeSeconds}`) }),
    }));
    this.#store(`Incr-${first}`, deltaOf(events), this.history);
    this.#storedRevision = revisionOf(this.history);
  }

  full({ isRequired = false } = {}): void {
    const { history } = this;
    const compactRevision = this.#random.pick([
      0,
      0,
      revisionOf(history),
      2 + this.#random.below(history.length),
    ]);
    // A restore that is compacted at its revision looks like a compaction job, which the docs state as a limit.
    const isLikeJob = isRequired && compactRevision === revisionOf(history);
    this.#store('Full-0', sealed(databaseOf(history, isLikeJob ? 0 : compactRevision)), history, isRequired);
    this.#storedRevision = revisionOf(history);
  }

  /** Stores the state of a file, compacted, after one more delta has been stored. */
  compactionJob(): void {
    const { history } = this.files.at(-1)!;
    this.delta();
    this.#store('Full-0', sealed(databaseOf(history, revisionOf(history))), history);
  }

  /** Like `compactionJob`, but a regular full backup is stored while the job runs. */
  overtakenJob(): void {
    const { history } = this.files.at(-1)!;
    if (this.#random.chance(0.5)) this.delta();
    this.write();
    this.full();
    this.#store('Full-0', sealed(databaseOf(history, revisionOf(history))), history);
    this.delta();
  }

  restore(): void {
    this.#become(this.#random.pick(this.files).history);
    this.full({ isRequired: true });
  }

  #become(history: History): void {
    this.history = history;
    this.states.push({ timeSeconds: ++this.timeSeconds, history });
  }

  #store(start: string, bytes: Uint8Array, history: History, isRequired = false): void {
    const timeSeconds = ++this.timeSeconds;
    const name = `${start}-${revisionOf(history)}-${EPOCH_SECONDS + timeSeconds}`;
    this.files.push({ name, bytes, timeSeconds, history, isRequired });
  }
}

/** Seeds and rounds that have failed. */
const FIXED_ROUNDS = [
  [3144281030, 578],
  [11, 685],
] as const;
type Step = 'write' | 'delta' | 'full' | 'restore' | 'compactionJob' | 'overtakenJob';
const USUAL_STEPS = ['delta', 'delta', 'delta', 'delta', 'write', 'full'] as const;
const startsWith = (history: History, start: History): boolean => start.every((one, i) => history[i] === one);

for (const isEventful of [false, true]) {
  test(`keeps its promises ${isEventful ? 'with' : 'without'} restores, compaction jobs and missing files`, async (t) => {
    const drawn = Array.from(
      { length: rounds(isEventful ? 2000 : 200) },
      (_, round) => [SEED, round] as const,
    );
    for (const [seed, round] of [...(isEventful ? FIXED_ROUNDS : []), ...drawn]) {
      const random = randomFor(seed, Number(isEventful), round);
      const cluster = new Cluster(random);
      const steps: Step[] = [...USUAL_STEPS, ...(isEventful ? (['restore', 'compactionJob'] as const) : [])];
      cluster.write();
      cluster.full();
      if (round % 4 === 3) steps.push('overtakenJob');
      for (let count = 1 + random.below(8); count > 0; count--) cluster[random.pick(steps)]();
      const files = cluster.files.filter(
        ({ isRequired }) => !isEventful || isRequired || random.chance(0.85),
      );
      const folder = writeFiles(
        scratch(t),
        Object.fromEntries(files.map(({ name, bytes }) => [name, bytes])),
      );
      const point = random.pick(
        cluster.states.filter((one) => one.history.at(-1)!.timeSeconds === one.timeSeconds),
      );
      const timeMs = (EPOCH_SECONDS + point.timeSeconds) * 1000 + 500;
      const until = random.pick<Until | undefined>([
        undefined,
        undefined,
        { revision: revisionOf(point.history) },
        { timeMs },
      ]);
      const output = join(scratch(t), 'out.db');
      const report = await recover([folder], { until, output }, plainContext({ disk: UNSYNCED_DISK })).catch(
        (error: unknown) => {
          if (!(error instanceof ToolError)) throw error;
        },
      );
      const names = cluster.files.map(
        (file) =>
          `${file.name}${file.isRequired ? ' (restore)' : ''}${files.includes(file) ? '' : ' (missing)'}`,
      );
      const label = [
        `seed ${seed}, round ${round}, until ${JSON.stringify(until)}, revision ${report?.revision}`,
        ...names,
      ].join('\n');
      if (!report || report.verdict === 'PARTIAL') {
        assert.ok(isEventful || until, `too strict: ${label}`);
        continue;
      }
      const { keys } = stateOf(viewOf(readFileSync(output)));
      const matches = cluster.states.filter(
        ({ history }) =>
          revisionOf(history) === report.revision &&
          isDeepStrictEqual(stateOf(viewOf(databaseOf(history))).keys, keys),
      );
      assert.ok(matches.length > 0, `the cluster never had this state: ${label}`);
      const isRight = ({ history }: (typeof matches)[number]): boolean => {
        if (!until) return startsWith(history, files.at(-1)!.history);
        if ('revision' in until) return report.revision === until.revision;
        // Nothing shows that the last deltas of a history are missing. A restore to an earlier state ends that history.
        const later = files.filter(({ timeSeconds }) => timeSeconds > point.timeSeconds);
        const hasPoint = (file: StoredFile): boolean => startsWith(file.history, point.history);
        const first = later.find((file) => hasPoint(file) || file.isRequired);
        const isStored = first !== undefined && hasPoint(first);
        const last = files.findLast(({ timeSeconds }) => timeSeconds <= point.timeSeconds)!;
        return isStored
          ? startsWith(history, point.history) && history.length === point.history.length
          : startsWith(history, last.history);
      };
      assert.ok(matches.some(isRight), `this is not the wanted point: ${label}`);
    }
  });
}
