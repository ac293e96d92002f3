import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalog, type ListedFile } from '../../src/backups/catalog.ts';
import { listLostPieces } from '../../src/backups/lost-pieces.ts';
import { formatPieceName } from '../../src/backups/piece-name.ts';
import { listExpired, planRetention } from '../../src/backups/retention.ts';
import { findEndMs, findWay, planRoute } from '../../src/backups/route.ts';
import { type FollowedFiles, groupStreams, listExpiredPieces } from '../../src/backups/streams.ts';
import { listSpans } from '../../src/backups/windows.ts';
import { backupName } from '../support/backup-names.ts';
import * as fc from '../support/fast-check.ts';

const STEP_MS = 10_000;
const WRITES = 40;
const SEAL = { sizeBytes: 600, digest: '00000000' };

/**
 * The events of a history, one for each step. Small letters are those of host `a`, and capitals those of host `b`.
 * - `p`: writes, and a piece. `l`: a late piece. `m`: a missing one. `x`: an altered one. `c`: one from a clock that is behind.
 * - `e`: a piece with only the earlier writes.
 * - `b`: a backup. `d`: a damaged one. `n`: one of a nightly job.
 * - `w`: writes alone. `k`: a new stream that begins early. `j`: one that skips entries. `r`: a new cluster id.
 */
function build(events: string, rules = 'n99p10'): FollowedFiles {
  const files: ListedFile[] = [];
  const jobs = { a: { id: 1, sequence: 0, index: 0 }, b: { id: 2, sequence: 0, index: 0 } };
  let [index, clusterId] = [1, 7n];
  for (const [at, letter] of events.split('').entries()) {
    const event = letter.toLowerCase();
    const source = event === letter ? 'a' : 'b';
    const timeMs = (at - (event === 'c' ? 2.5 : 0)) * STEP_MS;
    const job = jobs[source];
    if ('plmxcwj'.includes(event)) index += WRITES;
    if (event === 'e' && job.index === index) index++;
    if (event === 'r') clusterId++;
    for (const each of event === 'r' ? Object.values(jobs) : 'kj'.includes(event) ? [job] : []) {
      const start = event === 'j' ? index : Math.max(0, each.index - 3 * WRITES);
      Object.assign(each, { id: each.id + 2, sequence: 0, index: start });
    }
    if ('bdn'.includes(event)) {
      const own = event === 'n' ? { source: 'nightly', rules: 'n7' } : { source, index, rules };
      const mark = event === 'd' ? 'damaged' : 'good';
      files.push({ path: backupName({ timeMs, clusterId, revision: index, mark, ...own }) });
    }
    if (!'plmxce'.includes(event)) continue;
    const path = formatPieceName({
      timeMs,
      clusterId,
      source,
      streamId: String(job.id).padStart(8, '0'),
      sequence: job.sequence++,
      firstIndex: job.index + 1,
      lastIndex: (job.index = index),
      revisionMax: index,
      isLate: event === 'l',
      seal: SEAL,
      extension: '.wal.gz',
    });
    if (event !== 'm') files.push({ path, sizeBytes: event === 'x' ? 1 : SEAL.sizeBytes });
  }
  return { series: catalog(files), streams: groupStreams(files) };
}

/** Returns the spans, each with its first step and the one at which it ends. */
const describeSpans = (destination: FollowedFiles): string =>
  listSpans(destination)
    .map(({ state, startMs, endMs }) => `${state} ${startMs / STEP_MS}-${Math.round(endMs / STEP_MS)}`)
    .join(', ');

for (const [title, events, spans, lossCount] of [
  ['joins the backups of a steady job into one window', 'lbppbppbpp', 'restorable 1-9', 0],
  ['extends the window over an idle time', 'lbpbbb', 'restorable 1-5', 0],
  ['has no window without pieces', 'wbwbwb', '', 0],
  [
    'resumes at the backup after a missing piece',
    'lbpmppppbpp',
    'restorable 1-2, lost 2-8, restorable 8-10',
    1,
  ],
  ['ends a window at an altered piece', 'lbpxpp', 'restorable 1-3, lost 3-5', 1],
  [
    'has no times for the writes of a late piece',
    'lbpwlpp',
    'restorable 1-2, undated 2-4, restorable 4-6',
    0,
  ],
  ['shows a break, which is no loss', 'lbpjlbpp', 'restorable 1-2, break 2-5, restorable 5-7', 0],
  ['lets another host fill a hole, and still reports it', 'lLbpPmPpPp', 'restorable 2-9', 1],
  [
    'doubts a hole just before a backup that is ahead',
    'lbpmwbepp',
    'restorable 1-2, lost 2-6, restorable 6-7, lost 7-8',
    1,
  ],
  ['reports the lost start of a stream', 'mbmppppbpp', 'lost 6-7, restorable 7-9', 1],
] as const)
  test(title, () => {
    const destination = build(events);
    assert.deepEqual([describeSpans(destination), listLostPieces(destination).length], [spans, lossCount]);
  });

const histories = (letters: string): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...letters.split('')), minLength: 5, maxLength: 40, size: 'max' });

/** Judges a moment by its route, entry by entry. */
function isRestorable(destination: FollowedFiles, timeMs: number): boolean {
  const way = timeMs <= findEndMs(destination) ? findWay(destination, { timeMs }) : undefined;
  if (!way?.isAtEnd) return false;
  const { base, streams, lastIndex, revisionMin, losses } = planRoute(way, way.bases[0]!);
  const intact = streams.map((stream) => stream.filter(({ sizeBytes }) => sizeBytes === SEAL.sizeBytes));
  const holds = (stream: (typeof intact)[number], index: number): boolean =>
    stream.some((piece) => piece.firstIndex <= index && index <= piece.lastIndex);
  const firstIndex = Math.min(base.index, ...intact.flat().map((piece) => piece.firstIndex));
  for (let index = firstIndex; index < lastIndex; index++)
    if (!intact.some((stream) => holds(stream, index) && holds(stream, index + 1))) return false;
  // Each entry of these histories is a revision.
  return losses.length === 0 && lastIndex >= revisionMin;
}

test('a moment is in a window exactly if its route is dated and whole', async () => {
  const counts = { true: 0, false: 0 };
  await fc.assert(
    fc.property(
      fc.oneof(histories('ppppppeebblmxcdnwwkjr'), histories('ppppPPPPeEbBlLmMxXcwkJr')),
      (events) => {
        const destination = build(`lb${events}`);
        const windows = listSpans(destination).filter(({ state }) => state === 'restorable');
        for (let timeMs = 0; timeMs <= (events.length + 2) * STEP_MS; timeMs += STEP_MS / 2) {
          const isShown = windows.some(({ startMs, endMs }) => startMs <= timeMs && timeMs <= endMs);
          assert.equal(isShown, isRestorable(destination, timeMs), `at step ${timeMs / STEP_MS}`);
          counts[`${isShown}`]++;
        }
      },
    ),
    { numRuns: 200 },
  );
  assert.ok(counts.true > 1000 && counts.false > 1000);
});

test('no pruning counts as a loss, even with a lower --keep than that of the job', async () => {
  const keeps = fc.integer({ min: 1, max: 6 });
  await fc.assert(
    fc.property(histories('ppppppbbbPPBlwkjd'), keeps, keeps, (events, ownKeep, keep) => {
      const { series: all, streams } = build(`lb${events}`, `n${ownKeep}d1p10`);
      const rules = { keep, keepDaily: 1, scope: 'all' } as const;
      const left = all.flatMap((series) => {
        const expired = listExpired(planRetention(series, rules, 'all'));
        const kept = series.backups.filter((backup) => !expired.includes(backup));
        const gone = listExpiredPieces({ series, kept }, streams, rules);
        const own = streams.flat().filter(({ source }) => source === series.source);
        return [...kept, ...own.filter((piece) => !gone.includes(piece))];
      });
      assert.deepEqual(listLostPieces({ series: catalog(left), streams: groupStreams(left) }), []);
    }),
    { numRuns: 300 },
  );
});
