/** The retention of a job with `--follow`, on names alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalog } from '../../src/backups/catalog.ts';
import { formatPieceName, parsePieceName } from '../../src/backups/piece-name.ts';
import { formatRules, listExpired, planRetention } from '../../src/backups/retention.ts';
import { groupStreams, isFollowed, listExpiredPieces, listPiecesFrom } from '../../src/backups/streams.ts';
import { backupName } from '../support/backup-names.ts';
import { Random } from '../support/mutate.ts';
import { SEED } from '../support/tier.ts';

const PERIOD_SECONDS = 60;
const PIECES_PER_PERIOD = 6;
const PIECE = {
  clusterId: 7n,
  source: 'job',
  isLate: false,
  seal: { sizeBytes: 1, digest: '00000000' },
  extension: '.wal.gz',
} as const;

/** A job that stores and prunes names. Each entry is one revision. */
class Job {
  backups: string[] = [];
  pieces: string[] = [];
  /** The pieces that were ever stored. */
  readonly stored: string[] = [];
  #timeMs = Date.UTC(2020, 0);
  #index = 1;
  #stream = { streamId: '00000000', sequence: 0 };

  store(writeCount: number): void {
    this.#timeMs += (1000 * PERIOD_SECONDS) / PIECES_PER_PERIOD;
    if (writeCount === 0) return;
    const [firstIndex, lastIndex] = [this.#index + 1, (this.#index += writeCount)];
    const place = { timeMs: this.#timeMs, firstIndex, lastIndex, revisionMax: lastIndex };
    const name = formatPieceName({ ...PIECE, ...this.#stream, ...place });
    this.#stream.sequence++;
    for (const list of [this.pieces, this.stored]) list.push(name);
  }

  restart(): void {
    this.#stream = { streamId: String(++this.#timeMs).slice(-8), sequence: 0 };
  }

  backUp(keep: number): void {
    const rules = { keep, periodSeconds: PERIOD_SECONDS };
    const position = { revision: this.#index, index: this.#index };
    this.backups.push(backupName({ timeMs: ++this.#timeMs, ...position, rules: formatRules(rules) }));
    const { series } = this;
    const expired = listExpired(planRetention(series, rules, 'own'));
    const kept = series.backups.filter((backup) => !expired.includes(backup));
    const pieces = listExpiredPieces({ series, kept }, toStreams(this.pieces), { ...rules, scope: 'own' });
    this.backups = kept.map(({ path }) => path);
    this.pieces = this.pieces.filter((name) => pieces.every(({ path }) => path !== name));
  }

  get series() {
    return catalog(this.backups.map((path) => ({ path })))[0]!;
  }

  runPeriods(count: number, keep: number, writeCount = 40): void {
    for (let period = 0; period < count; period++) {
      for (let piece = 0; piece < PIECES_PER_PERIOD; piece++) this.store(writeCount);
      this.backUp(keep);
    }
  }
}

const toStreams = (names: readonly string[]) => groupStreams(names.map((path) => ({ path })));

const periodOf = ({ timeMs }: { timeMs: number }): number => Math.floor(timeMs / (1000 * PERIOD_SECONDS));

test('pruning keeps the way from each backup of the last periods to the present', () => {
  const random = new Random(SEED);
  for (let run = 0; run < 20; run++) {
    const [job, keep] = [new Job(), 1 + random.below(4)];
    const periods = new Set<number>();
    for (let step = 0; step < 80; step++) {
      const isRestarted = random.chance(0.08);
      if (isRestarted) job.restart();
      job.store(random.pick([0, 1, 30, 200]));
      if (!isRestarted && step % PIECES_PER_PERIOD !== 0) continue;
      job.backUp(keep);
      const backups = job.series.backups.filter(isFollowed);
      periods.add(periodOf(backups.at(-1)!));
      assert.deepEqual([...new Set(backups.map(periodOf))], [...periods].slice(-keep));
      for (const stream of toStreams(job.stored).filter((each) => each.at(-1)!.lastIndex > backups[0]!.index))
        for (const { path } of listPiecesFrom(stream, backups[0]!))
          assert.ok(job.pieces.includes(path), path);
    }
  }
});

test('a steady job keeps a bounded number of files, and so does an idle one', () => {
  const job = new Job();
  const counts = [40, 40, 0].map((writeCount) => {
    job.runPeriods(10, 3, writeCount);
    return [job.backups.length, job.pieces.length];
  });
  // Three pieces hold the last 100 revisions before the oldest backup.
  assert.deepEqual(counts, [
    [3, 2 * PIECES_PER_PERIOD + 3],
    [3, 2 * PIECES_PER_PERIOD + 3],
    [3, 3],
  ]);
});

test('removes the streams that have ended before the oldest recent backup', () => {
  const job = new Job();
  job.runPeriods(2, 2);
  job.restart();
  job.runPeriods(3, 2);
  assert.equal(toStreams(job.pieces).length, 1);
});

test('a run with a lower --keep removes no piece that the other rules keep', () => {
  const job = new Job();
  job.runPeriods(6, 5);
  const { pieces } = job;
  job.backUp(1);
  assert.deepEqual(job.pieces, pieces);
});

test('a name gives its fields back, whatever its source is', () => {
  for (const source of ['a', 'a-00000000-1-e2-3', 'r5-late'])
    for (const rest of [
      { revisionMax: 9, isLate: true },
      { revisionMax: undefined, extension: '.wal.zst.age' },
    ] as const) {
      const place = { timeMs: 1000, streamId: 'abcdef01', sequence: 12, firstIndex: 3, lastIndex: 4 };
      const piece = { ...PIECE, ...place, source, ...rest };
      assert.deepEqual(parsePieceName(formatPieceName(piece)), piece);
    }
});
