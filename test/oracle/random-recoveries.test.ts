/** Recovers random, damaged subsets of the files that real etcd has written, and checks each exit code 0. */
// @needs etcd
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { ToolError } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import { recover } from '../../src/recovery/recover.ts';
import { mapDatabase } from '../fuzz/database-map.ts';
import { mapSegment } from '../fuzz/log-map.ts';
import { type Random, randomFor } from '../support/mutate.ts';
import { identityOf, liveAt, type Version, versionsIn } from '../support/recovery-truth.ts';
import { scratch } from '../support/scratch.ts';
import { UNSYNCED_DISK } from '../support/simulated-member.ts';
import { SEED } from '../support/tier.ts';
import { makeOriginals, segmentsIn, Site } from './disaster-site.ts';
import { skipReason, VERSIONS } from './etcd.ts';
import { databaseIn } from './healthy.ts';

const TRY_COUNT = 40;

/** Damages a file in a way that leaves a trace, so that neither assumption of `recover` applies. */
type Fault = (path: string, site: Site, random: Random) => void;

const FILE_FAULTS: Record<string, Fault> = {
  'zeroed leaf': (path, site, random) => site.zero(path, ({ records }) => [random.pick(records).page]),
  'zeroed branch': (path, site, random) =>
    site.zero(path, ({ records, parents }) => [parents.get(random.pick(records).page)!]),
  'zeroed meta pages': (path, site) => site.zero(path, () => [0, 1]),
  cut: (path, site, random) =>
    site.change(path, (bytes) => bytes.subarray(0, random.pick(mapDatabase(bytes).records).valueStart)),
};

const WAL_FAULTS: Record<string, Fault> = {
  'flipped entry': (dataDir, site, random) =>
    site.change(random.pick(segmentsIn(dataDir)), (bytes) => {
      const { regions } = mapSegment(bytes);
      bytes[random.pick(regions.filter(({ kind }) => kind === 'data')).start]! ^= 1;
    }),
  'missing segment': (dataDir, _site, random) => rmSync(random.pick(segmentsIn(dataDir))),
};

/** Draws the inputs, and returns them with a description of their faults. */
function drawInputs(site: Site, random: Random): { paths: string[]; faults: string[]; isStale: boolean } {
  const faults: string[] = [];
  const damage = (table: Record<string, Fault>, path: string): void => {
    const [name, fault] = random.pick(Object.entries(table));
    if (!random.chance(0.5)) return;
    fault(path, site, random);
    faults.push(`${name} in ${path}`);
  };
  const { originals } = site;
  const isCluster = random.chance(0.4);
  const sources = isCluster
    ? ([0, 1, 2] as const).map((index) => () => site.clusterMember(index))
    : [
        () => (random.chance(0.5) ? site.member() : site.purgedMember(1)),
        () => site.member(originals.stale),
        () => site.backup(),
        () => site.file(originals.latest, 'latest.db'),
      ];
  const first = random.below(sources.length);
  const paths = sources.filter((_, i) => i === first || random.chance(0.5)).map((copy) => copy());
  for (const path of paths) {
    if (path.endsWith('.db')) damage(FILE_FAULTS, path);
    else {
      damage({ ...FILE_FAULTS, missing: (file) => rmSync(file) }, databaseIn(path));
      damage(WAL_FAULTS, path);
    }
  }
  // An old copy of a directory looks like a current one.
  const isStale = !isCluster && paths.every((path) => ['stale.etcd', 'backup.db'].includes(basename(path)));
  return { paths, faults, isStale };
}

const identitiesOf = (live: Map<string, Version>): Set<string> =>
  new Set(Array.from(live.values(), identityOf));

for (const [number, version] of VERSIONS.entries()) {
  test(
    `claims nothing false about the files of etcd ${version}`,
    { skip: skipReason(version) },
    async (t) => {
      const folder = scratch(t);
      const originals = await makeOriginals(version, folder);
      const counts = new Map<string, number>();
      for (let attempt = 0; attempt < TRY_COUNT; attempt++) {
        const random = randomFor(SEED, number, attempt);
        const site = new Site(originals, join(folder, 'site'));
        const { paths, faults, isStale } = drawInputs(site, random);
        const output = join(site.folder, 'rescued.db');
        const report = await recover(
          paths,
          { output, keepTail: true },
          plainContext({ disk: UNSYNCED_DISK }),
        ).catch((error: unknown) => {
          if (!(error instanceof ToolError) || error.code !== 'recover.nothing') throw error;
          return undefined;
        });
        const verdict = report?.verdict ?? 'nothing';
        counts.set(verdict, (counts.get(verdict) ?? 0) + 1);
        const said = `seed ${SEED}, try ${attempt}: ${verdict} for ${paths.join(', ')} with ${faults.join(', ')}`;
        if (faults.length === 0) assert.notEqual(verdict, 'PARTIAL', said);
        if (report && verdict !== 'PARTIAL') {
          const truth = liveAt(
            site.history,
            report.limits.length === 0 && !isStale ? Infinity : report.revision,
          );
          assert.deepEqual(identitiesOf(liveAt(versionsIn(readFileSync(output)))), identitiesOf(truth), said);
        }
        rmSync(site.folder, { recursive: true });
      }
      t.diagnostic(Array.from(counts, ([verdict, count]) => `${count} ${verdict}`).join(', '));
    },
  );
}
