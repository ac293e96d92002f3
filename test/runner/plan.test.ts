import assert from 'node:assert/strict';
import { test } from 'node:test';
import { program, UNDECLARED_VARIABLE } from '../oracle/cache.ts';
import { withVariables } from '../support/command.ts';
import { jobsOfFiles, planJobs, testNames } from './plan.ts';
import { type Tier, tierOf } from './tiers.ts';

const namesOf = (tier: Tier, ...words: string[]): string[] => planJobs(tier, words).map(({ name }) => name);
const filesOf = (tier: Tier): Set<string> => new Set(planJobs(tier, []).flatMap(({ files }) => files ?? []));

test('takes the tier of a file from its folder and its suffix', () => {
  const names = ['store/a', 'store/a.gate', 'fuzz/a.gate', 'fuzz/a', 'host/doctor/a', 'store/a.full'];
  assert.deepEqual(names.map(tierOf), ['fast', 'gate', 'gate', 'full', 'fast', 'full']);
  assert.equal(filesOf('full').size, testNames().length);
});

test('the gate runs the files of npm test on the plain host, unless they are selected', () => {
  assert.equal(planJobs('gate', []).filter(({ defersSkips }) => defersSkips).length, 1);
  assert.ok(!namesOf('gate').includes('tidy'));
  assert.ok(namesOf('gate', 'unit').includes('tidy'));
  assert.deepEqual(jobsOfFiles(['/a copy/dist/test/tidy.test.js']), planJobs('gate', ['tidy']));
});

test('puts each job into one shard, with the builds that it needs', () => {
  const shards = [0, 1, 2].map((index) => planJobs('full', ['oracle'], { index, count: 3 }));
  assert.ok(shards.every(([first]) => first!.name === 'build etcd'));
  const names = shards.flatMap((jobs) => jobs.slice(1).map(({ name }) => name));
  assert.deepEqual(names.sort(), namesOf('full', 'oracle').slice(1).sort());
});

test('npm test runs only test files, and builds nothing for them', () => {
  assert.ok(planJobs('fast', []).every(({ files, needs }) => files && !needs));
});

test('selects by area and by a part of the path, with the builds that the selection needs', () => {
  assert.deepEqual(namesOf('gate', 'oracle', 'defrag'), ['build etcd', 'oracle/defrag.gate']);
  assert.deepEqual(namesOf('full', 'oracle/api.'), [
    'build etcd',
    'oracle/api.gate',
    'oracle/api.gate on level',
  ]);
  assert.deepEqual(namesOf('gate', 'hostile'), []);
});

test('a unit file that declares real etcd waits for its build, and no other file can use it', () => {
  const jobs = planJobs('gate', ['format/stored-version']);
  assert.deepEqual(
    jobs.map(({ name, needs, env }) => [name, needs, env?.[UNDECLARED_VARIABLE]]),
    [
      ['build etcd', undefined, undefined],
      ['format/*', undefined, '1'],
      ['format/* with etcd', ['build etcd'], undefined],
    ],
  );
  using _ = withVariables({ [UNDECLARED_VARIABLE]: '1' });
  assert.throws(() => program('3.6', 'etcd'), /needs the line "\/\/ @needs etcd"/);
});

test('splits the files of the commands, and runs each of them once', () => {
  const jobs = planJobs('fast', ['test/commands/']);
  const names = testNames().filter((name) => name.startsWith('commands/') && tierOf(name) === 'fast');
  const files = jobs.flatMap((job) => job.files!);
  assert.deepEqual([jobs.length, files.length, new Set(files).size], [3, names.length, names.length]);
});
