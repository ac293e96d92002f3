/** Turns a tier and a selection of areas into the queue of jobs. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BUILT_VERSIONS, ETCD_DECLARATION, UNDECLARED_VARIABLE } from '../oracle/cache.ts';
import { projectRoot } from '../support/project.ts';
import type { Job } from './job.ts';
import { areaOf, FOLDER_AREAS, isInTier, type Tier, tierOf } from './tiers.ts';

/** One of `count` parts of the jobs. */
export interface Shard {
  index: number;
  count: number;
}

const ROOT = projectRoot();
const STATIC_CHECKS = ['lint', 'format:check', 'knip', 'package'];
/** The words that select an area. */
export const AREAS = ['unit', 'static', 'plain-host', ...FOLDER_AREAS];
/** The test of the whole API beside real etcd. `test:full` repeats it on the LevelDB engine. */
const API_TEST = 'oracle/api.gate';

/** The number of jobs for a top folder whose files take too long for one process. */
const JOB_COUNTS: Readonly<Record<string, number>> = { 'commands/*': 3 };
/** A selection of fewer files stays in one job. */
const SPLIT_FILE_COUNT_MIN = 20;

const PLAIN_HOST: Job = {
  name: 'npm start, npm test on a plain host',
  command: [process.execPath, 'dist/test/runner/plain-host.js'],
  defersSkips: true,
};

/** Returns the names of all test files: their paths below `test`, without `.test.ts`. */
export function testNames(): string[] {
  return readdirSync(join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => path.slice(0, -'.test.ts'.length))
    .sort();
}

const compiled = (name: string): string => join(ROOT, 'dist', 'test', `${name}.test.js`);

/**
 * Returns the jobs of a tier, after the builds that they need. Each word is an area or a part of a file's path. A file
 * is selected if it is in one of the areas and its path has one of the parts.
 */
export function planJobs(tier: Tier, words: readonly string[], shard: Shard = { index: 0, count: 1 }): Job[] {
  const areas = words.filter((word) => AREAS.includes(word));
  const parts = words.filter((word) => !areas.includes(word));
  const hasArea = (area: string): boolean => (areas.length > 0 ? areas : AREAS).includes(area);
  const hasPart = (path: string): boolean => parts.length === 0 || parts.some((part) => path.includes(part));
  const names = testNames().filter((name) => isInTier(name, tier) && hasPart(`test/${name}.test.ts`));
  const unitNames = names.filter((name) => areaOf(name) === 'unit');
  const hasPlainHost = tier === 'gate' && hasArea('plain-host') && parts.length === 0;

  const jobs = hasPlainHost ? [PLAIN_HOST] : [];
  for (const area of FOLDER_AREAS.filter(hasArea))
    jobs.push(...names.filter((name) => areaOf(name) === area).map((name) => fileJob(name, tier)));
  if (hasArea('unit'))
    jobs.push(...unitJobs(unitNames.filter((name) => !hasPlainHost || tierOf(name) !== 'fast')));
  if (hasArea('static') && tier !== 'fast' && parts.length === 0)
    jobs.push(...STATIC_CHECKS.map((script) => ({ name: script, command: ['npm', 'run', '-s', script] })));
  if (tier === 'full' && hasArea('oracle') && names.includes(API_TEST)) jobs.push(levelJob(API_TEST));

  const own = jobs.filter((_, index) => index % shard.count === shard.index);
  const builds = buildJobs(tier).filter(({ name }) => own.some(({ needs }) => needs?.includes(name)));
  return [...builds, ...own];
}

/** Returns the jobs that run these unit files, which were compiled in another checkout. */
export function jobsOfFiles(files: readonly string[]): Job[] {
  return unitJobs(
    testNames().filter((name) => files.some((file) => file.endsWith(`/dist/test/${name}.test.js`))),
  );
}

function buildJobs(tier: Tier): Job[] {
  const etcdBuilds = ['3.4', ...BUILT_VERSIONS, ...(tier === 'full' ? ['tools'] : [])];
  const release = tier === 'full' ? ['scripts/image.mjs'] : ['scripts/binary.mjs', process.arch];
  return [
    { name: 'build etcd', command: [process.execPath, 'dist/test/oracle/build.js', ...etcdBuilds] },
    { name: 'build release', command: [process.execPath, ...release, '--fast'] },
    // The builds share their temporary files, so they cannot run side by side.
    {
      name: 'build arm64',
      command: [process.execPath, 'scripts/binary.mjs', 'arm64', '--fast'],
      needs: ['build release'],
    },
    { name: 'install chromium', command: ['bash', '.ci/install', 'chromium'] },
  ];
}

function declaresEtcd(name: string): boolean {
  return readFileSync(join(ROOT, 'test', `${name}.test.ts`), 'utf8')
    .split('\n')
    .includes(ETCD_DECLARATION);
}

/** Returns a job that waits for real etcd if its files declare it, and that otherwise cannot use it. */
function testJob(name: string, names: readonly string[]): Job {
  const job = { name, command: [process.execPath], files: names.map(compiled) };
  return names.some(declaresEtcd)
    ? { ...job, needs: ['build etcd'] }
    : { ...job, env: { [UNDECLARED_VARIABLE]: '1' } };
}

function fileJob(name: string, tier: Tier): Job {
  const job = testJob(name, [name]);
  if (areaOf(name) !== 'release') return job;
  const further = tier === 'full' ? ['build arm64', 'install chromium'] : [];
  return { ...job, needs: [...(job.needs ?? []), 'build release', ...further] };
}

/**
 * Returns one job for each top folder, because loading the modules takes longer than most unit tests. The files that need
 * real etcd get another one, so that the others do not wait for its build.
 */
function unitJobs(names: readonly string[]): Job[] {
  const groups = Map.groupBy(names, (name) => {
    const folder = name.replace(/\/.*/, '/*');
    return declaresEtcd(name) ? `${folder} with etcd` : folder;
  });
  return [...groups].flatMap(([group, members]) => splitGroup(group, members));
}

function splitGroup(group: string, names: readonly string[]): Job[] {
  const count = JOB_COUNTS[group] ?? 1;
  if (count === 1 || names.length < SPLIT_FILE_COUNT_MIN) return [testJob(group, names)];
  const parts = Map.groupBy(names, (_, index) => 1 + Math.floor((index * count) / names.length));
  return Array.from(parts, ([number, part]) => testJob(`${group} ${number}/${count}`, part));
}

/** The engine makes no difference between the versions of etcd's clients, so the short form of the test suffices. */
function levelJob(name: string): Job {
  const env = { ETCDKIT_BACKEND: 'level', ETCDKIT_FULL: '' };
  return { ...fileJob(name, 'full'), name: `${name} on level`, env };
}
