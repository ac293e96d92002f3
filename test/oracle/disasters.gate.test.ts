/** Recovers from every disaster, and compares the report and a restored etcd with the true history. */
// @needs etcd
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { mapDatabase } from '../fuzz/database-map.ts';
import { mapSegment } from '../fuzz/log-map.ts';
import { assertTruthful, identityOf, liveAt } from '../support/recovery-truth.ts';
import { scratch } from '../support/scratch.ts';
import { isFull } from '../support/tier.ts';
import { keysAfterRestore, rescue, type Rescue } from './disaster-recovery.ts';
import { makeOriginals, type Originals, segmentsIn, Site } from './disaster-site.ts';
import { DISASTERS } from './disasters.ts';
import { skipReason, VERSIONS } from './etcd.ts';

/** Fails if the report calls a revision lost that was not destroyed, or if the result's history has a hole. */
function assertLostRevisions({ history, destroyedRevisions, originals }: Site, result: Rescue): void {
  // Without bucket `meta`, a compacted revision looks like a lost one, and the report says so.
  const isAmbiguous = result.report.losses.some(({ message }) => message.endsWith('lost or compacted'));
  const lowest = isAmbiguous ? mapDatabase(readFileSync(originals.latest)).compacted + 1 : 0;
  for (const { first, last } of result.lost.filter(({ loss }) => loss === 'revisions'))
    for (let revision = Math.max(first!, lowest); revision <= last!; revision++)
      assert.ok(destroyedRevisions.has(revision), `revision ${revision} was not destroyed`);
  const found = new Set(result.versions.map(identityOf));
  // A file can end inside a transaction. That is the end of the history, not a hole, and the report must name it.
  const isCut = result.lost.some(
    ({ loss, last }) => loss === 'partial-revisions' && last === result.revision,
  );
  const kept = history.filter(
    ({ revision }) => result.compactRevision < revision && revision <= result.revision - Number(isCut),
  );
  assert.deepEqual(
    kept.map(identityOf).filter((identity) => !found.has(identity)),
    [],
  );
}

/** Fails unless `share` of the keys whose last value is in a segment of `dataDir` have that value in the result. */
function assertSaved(share: number, { history }: Site, result: Rescue, dataDir: string): void {
  const puts = new Set<string>();
  for (const path of segmentsIn(dataDir)) {
    const bytes = readFileSync(path);
    const { frames } = mapSegment(bytes);
    // The larger records are fillers.
    for (const [i, start] of frames.slice(0, -1).entries())
      if (frames[i + 1]! - start < 1 << 16) puts.add(bytes.toString('latin1', start, frames[i + 1]));
  }
  const entries = [...puts].join('');
  const saved = liveAt(result.versions);
  const possible = [...liveAt(history).values()].filter(({ value }) => entries.includes(value!));
  const count = possible.filter(({ key, value }) => saved.get(key)?.value === value).length;
  assert.ok(possible.length > 0 && count >= share * possible.length, `${count} of ${possible.length} keys`);
}

/** The gate runs one in this many disasters. */
const GATE_STRIDE = 3;

for (const version of isFull ? VERSIONS : (['3.6'] as const)) {
  describe(`etcd ${version}`, { skip: skipReason(version) }, () => {
    const folder = scratch({ after });
    let originals: Originals;
    before(async () => {
      originals = await makeOriginals(version, folder);
    });

    for (const disaster of DISASTERS.filter((_, index) => isFull || index % GATE_STRIDE === 0)) {
      test(disaster.name, async (t) => {
        const site = new Site(originals, join(folder, 'site'));
        t.after(() => rmSync(site.folder, { recursive: true }));
        const inputs = await disaster.make(site);
        const result = await rescue(disaster, site, inputs);
        if (disaster.savedShare) assertSaved(disaster.savedShare, site, result, inputs[0]!);
        const { verdict, losses, affected } = result.report;
        const said = JSON.stringify([
          losses.map(({ message }) => message),
          affected.map(({ doubt }) => doubt),
        ]);
        assertTruthful(site.history, result);
        assertLostRevisions(site, result);
        if (disaster.loss === 'none') assert.notEqual(verdict, 'PARTIAL', said);

        const keys = await keysAfterRestore(site, result.path);
        const expected = liveAt(
          disaster.loss === 'some' && verdict === 'PARTIAL' ? result.versions : site.history,
        );
        assert.deepEqual(keys, new Set([...expected.values()].map(identityOf)), said);
      });
    }
  });
}
