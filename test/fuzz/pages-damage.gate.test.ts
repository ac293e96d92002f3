/**
 * Runs every page-level command on damaged databases. Each must finish in time with findings or a clear error, and
 * leave the file unchanged. `ETCDKIT_SEED` repeats a run.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { toPageItem } from '../../src/commands/db/page-item.ts';
import { pageText } from '../../src/commands/db/page-print.ts';
import { type FindingSink, ToolError } from '../../src/errors.ts';
import { type Context, plainContext } from '../../src/context.ts';
import { listBuckets } from '../../src/commands/db/buckets.ts';
import { dbHash } from '../../src/commands/db/hash.ts';
import { dbInfo } from '../../src/commands/db/info.ts';
import { iterateBucket } from '../../src/commands/db/iterate-bucket.ts';
import { type ShownPage, showPages } from '../../src/commands/db/page.ts';
import { dbPages } from '../../src/commands/db/pages.ts';
import { readDatabase } from '../../src/inspect/pages/reading.ts';
import { surveyPages } from '../../src/inspect/pages/survey.ts';
import { mapPages } from '../../src/commands/report/page-map.ts';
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

function printPage(shown: ShownPage): boolean {
  if (!shown.explained) for (const part of pageText(shown, 'auto')) assert.ok(part.length >= 0);
  return toPageItem(shown, 'hex').page === shown.id;
}

const RUNS: Readonly<Record<string, Run>> = {
  info: (path, onFinding, context) => dbInfo(path, { onFinding }, context),
  buckets: (path, onFinding, context) => listBuckets(path, { onFinding, onItem: yes }, context),
  pages: (path, onFinding, context) => dbPages(path, { onFinding, onItem: yes }, context),
  page: (path, onFinding, context) => showPages(path, 'all', { onFinding, onItem: printPage }, context),
  explain: (path, onFinding, context) =>
    showPages(path, ['0', '1', '2', '3', '4'], { explain: true, onFinding, onItem: printPage }, context),
  map: async (path, report, context) =>
    pagesSection(mapPages(await readDatabase(path, { report }, context, surveyPages))),
  rows: (path, onFinding, context) =>
    iterateBucket(path, 'key', { onFinding, decode: true, onItem: yes }, context),
  hash: (path, _report, context) => dbHash(path, {}, context),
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
