// `du` predicts the size of a busy server's database after etcd's own compaction and defragmentation.
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { plainContext } from '../../src/context.ts';
import { measureSpace, type SpaceReport } from '../../src/inspect/space/measure.ts';
import { scratch } from '../support/scratch.ts';
import {
  ask,
  compactPhysically,
  endpointStatus,
  runLoad,
  skipReason,
  snapshotSave,
  startEtcd,
} from './etcd.ts';

/** Maximum relative error, as promised in the help for etcd. */
const ERROR_MAX = 0.01;

for (const version of ['3.5', '3.7'] as const) {
  test(`etcd ${version}`, { skip: skipReason(version) }, async (t) => {
    const folder = scratch(t);
    const server = await startEtcd(version, { dataDir: join(folder, 'data'), unsafeNoFsync: true });
    t.after(() => server.kill());
    const { revision } = await runLoad(server, { kind: 'bench', revisions: 8000, keys: 2000, seed: 5 });

    let saved = 0;
    const measure = async (compactRevision?: number): Promise<SpaceReport> => {
      const path = join(folder, `${saved++}.db`);
      await snapshotSave(server, path);
      const grouping = { by: 'prefix', depth: 2, registryPrefix: '/registry' } as const;
      const report = ({ message }: { message: string }): void => assert.fail(message);
      return measureSpace(path, { grouping, rowsMax: 10, compactRevision, report }, plainContext());
    };
    const assertNear = async (foretold: number, what: string): Promise<void> => {
      await ask(server, ['defrag']);
      const { dbSize } = await endpointStatus(server);
      const error = foretold / dbSize - 1;
      t.diagnostic(`${what}: ${foretold} was foretold, ${dbSize} came out: ${(error * 100).toFixed(1)} %`);
      assert.ok(Math.abs(error) <= ERROR_MAX, what);
    };

    const middle = Math.floor(revision / 2);
    const { forecast } = await measure(middle);
    await assertNear(forecast!.defragmented.etcds, 'defragmented');
    await compactPhysically(server, middle);
    await assertNear(forecast!.compacted.etcds, 'compacted to the middle');
    const { forecast: last } = await measure();
    await compactPhysically(server, revision);
    await assertNear(last!.compacted.etcds, 'compacted to the end');
  });
}
