import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planJobs, testNames } from './plan.ts';
import { GATE, isNamedBy, LONGEST_FIRST, type Tier } from './tiers.ts';

const RUNTIMES = [{ major: '24', folder: () => 'node-24' }];

const namesOf = (tier: Tier, ...words: string[]): string[] =>
  planJobs(tier, words, RUNTIMES).map(({ name }) => name);
const filesOf = (tier: Tier): Set<string> =>
  new Set(planJobs(tier, [], RUNTIMES).flatMap(({ files }) => files ?? []));

test('each tier includes the one before it, and test:full has every file', () => {
  const [fast, gate, full] = [filesOf('fast'), filesOf('gate'), filesOf('full')];
  assert.ok([...fast].every((file) => gate.has(file)));
  assert.equal(full.size, testNames().length);
});

test('the lists of the tiers name only files and jobs that exist', () => {
  const names = testNames();
  assert.deepEqual(
    GATE.filter((entry) => !names.some((name) => isNamedBy(name, entry))),
    [],
  );
  for (const [tier, longest] of Object.entries(LONGEST_FIRST)) {
    const jobs = namesOf(tier as Tier);
    assert.deepEqual(
      longest.filter((name) => !jobs.includes(name)),
      [],
    );
  }
});

test('npm test runs only test files, and builds nothing for them', () => {
  assert.ok(planJobs('fast', [], RUNTIMES).every(({ files, needs }) => files && !needs));
});

test('selects by area and by a part of the path, with the builds that the selection needs', () => {
  assert.deepEqual(namesOf('gate', 'oracle', 'defrag'), ['build etcd', 'oracle/defrag']);
  assert.deepEqual(namesOf('full', 'level', 'oracle/api.'), ['build etcd', 'oracle/api on level']);
  assert.deepEqual(namesOf('gate', 'hostile'), []);
});

test('runs other versions of Node only if they are named', () => {
  assert.ok(!namesOf('full').some((name) => name.includes('Node')));
  assert.deepEqual(namesOf('full', 'runtimes', 'tidy'), ['tidy on Node 24']);
});
