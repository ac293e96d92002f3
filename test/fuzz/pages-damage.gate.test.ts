/**
 * Runs every page-level command on damaged databases. Each must finish in time with findings or a clear error, and
 * leave the file unchanged. `ETCDKIT_SEED` repeats a run.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pageEntry, pageText } from '../../src/commands/db/page-text.ts';
import { type FindingSink, ToolError } from '../../src/errors.ts';
import { type Context, plainContext } from '../../src/context.ts';
import { listBuckets } from '../../src/commands/db/buckets.ts';
import { explainPages } from '../../src/commands/db/explain.ts';
import { databaseHash } from '../../src/commands/db/hash.ts';
import { databaseInfo } from '../../src/commands/db/info.ts';
import { iterateBucket } from '../../src/commands/db/iterate-bucket.ts';
import { showPages } from '../../src/commands/db/page.ts';
import { listPages } from '../../src/commands/db/pages.ts';
import { readDatabase } from '../../src/commands/db/reading.ts';
import { surveyPages } from '../../src/commands/db/survey.ts';
import { mapOf } from '../../src/commands/report/page-map.ts';
import { pagesSection } from '../../src/commands/report/pages-section.ts';
import { damage, describeEdit, randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { cpuMs, isFull, rounds, SEED } from '../support/tier.ts';
import { databaseBases } from './bases.ts';
import { editOf } from './edits.ts';

const ROUNDS = rounds(600);
/** A run takes tens of milliseconds, but the machine may be busy. Only `test:full` checks it. */
const LIMIT_MS = 5000;

type Run = (path: string, report: FindingSink, context: Context) => Promise<unknown>;

const yes = (): boolean => true;

const RUNS: Readonly<Record<string, Run>> = {
  info: (path, report, context) => databaseInfo(path, { report }, context),
  buckets: (path, report, context) => listBuckets(path, { report, onBucket: yes }, context),
  pages: (path, report, context) => listPages(path, { report, onPage: yes }, context),
  page: (path, report, context) =>
    showPages(
      path,
      {
        report,
        onPage(page) {
          for (const part of pageText(page, 'auto')) assert.ok(part.length >= 0);
          return pageEntry(page, 'hex').length > 0;
        },
      },
      context,
    ),
  explain: (path, report, context) =>
    explainPages(path, { report, pageIds: [0, 1, 2, 3, 4], onPage: () => {}, onNote: yes }, context),
  map: async (path, report, context) =>
    pagesSection(mapOf(await readDatabase(path, { report }, context, surveyPages))),
  rows: (path, report, context) =>
    iterateBucket(path, { report, bucketPath: ['key'], limit: 0, isDecoded: true, onRow: yes }, context),
  hash: (path, _report, context) => databaseHash(path, context),
};

test(`${ROUNDS} damaged databases`, async (t) => {
  const path = join(scratch(t), 'damaged.db');
  const bases = databaseBases(SEED);
  const names = Object.keys(RUNS);
  const failures: string[] = [];
  let damagedCount = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const random = randomFor(SEED, 3000, round);
    const base = random.pick(bases);
    const edit = editOf(random, base);
    const bytes = damage(base.bytes, edit);
    writeFileSync(path, bytes);
    // Runs `map` in every round, and the other commands in rotation.
    for (const name of new Set(['map', names[round % names.length]!])) {
      const began = cpuMs();
      let problem = '';
      let findingCount = 0;
      try {
        await RUNS[name]!(path, () => void findingCount++, plainContext());
      } catch (error) {
        if (!(error instanceof ToolError)) problem = String((error as Error).stack);
        findingCount++;
      }
      if (findingCount > 0) damagedCount++;
      if (isFull && cpuMs() - began > LIMIT_MS) problem += ' too slow';
      if (!readFileSync(path).equals(bytes)) problem += ' the input was changed';
      if (problem)
        failures.push(`ETCDKIT_SEED=${SEED} ${name} of ${base.name}, ${describeEdit(edit)}: ${problem}`);
    }
  }
  assert.deepEqual(failures, []);
  assert.ok(damagedCount > ROUNDS / 2, `only ${damagedCount} runs found anything`);
});
