import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { restoreText } from '../../../../src/commands/restore/print.ts';
import { role } from '../../../../src/format/proto/authpb.ts';
import { plainContext } from '../../../../src/context.ts';
import type { HostService, RestoreRequest } from '../../../../src/commands/restore/request.ts';
import type { RestoreResult } from '../../../../src/commands/restore/result.ts';
import { restoreSnapshot } from '../../../../src/commands/restore/restore.ts';
import {
  buildDatabase,
  type DatabaseSpec,
  memberRow,
  sealed,
  text,
} from '../../../store/database-builder.ts';
import { scratch } from '../../../support/scratch.ts';
import { unwrapped } from '../../../support/text.ts';

function restore(
  t: TestContext,
  spec: DatabaseSpec,
  options: Partial<RestoreRequest> = {},
): Promise<RestoreResult> {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, sealed(buildDatabase(spec)));
  const target = { ...options.target, dataDir: `${path}.etcd` };
  return restoreSnapshot(path, { isCompatible: true, ...options, target }, plainContext());
}

const ALONE = {
  target: { name: 'c', peerUrls: 'http://10.0.0.3:2380' },
  initialCluster: 'c=http://10.0.0.3:2380',
};
const ONE_OF_THREE = {
  ...ALONE,
  initialCluster: `a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,${ALONE.initialCluster}`,
};

test('default-peer-url: notes the default URL and the command that changes it', async (t) => {
  assert.match(
    unwrapped(restoreText(await restore(t, {}), { isVerbose: false })),
    /note .*localhost:2380.*etcdkit ctl --host member update 8e9e05c52164694d --peer-urls/,
  );
  assert.deepEqual((await restore(t, {}, ALONE)).notes, []);
});

test('restored-member-joins-running-cluster: warns only if the old member ids are reused', async (t) => {
  const { members } = await restore(t, {}, ONE_OF_THREE);
  const old = {
    buckets: {
      members: members.map(({ id, name, peerUrls }) =>
        memberRow({ id: BigInt(`0x${id}`), name, peerUrls, isLearner: false, clientUrls: [] }),
      ),
    },
  };
  assert.match(
    unwrapped(restoreText(await restore(t, old, ONE_OF_THREE), { isVerbose: false })),
    /warning .*reuses member ids.*\n +warning .*etcdkit member replace/,
  );
  assert.deepEqual(
    (await restore(t, old, { ...ONE_OF_THREE, initialClusterToken: 'new', bump: 0 })).warnings,
    [],
  );
  assert.deepEqual((await restore(t, old, ALONE)).warnings, []);
});

const serviceOf = (changes: Partial<HostService>): HostService => ({
  selector: 'c',
  flags: [],
  isManaged: true,
  name: 'c',
  peerUrls: ['http://10.0.0.3:2380'],
  dataDir: '/absent',
  walDir: undefined,
  ...changes,
});

test('warns if this host has another peer URL for the member of its name', async (t) => {
  const warningsWith = async (changes: Partial<HostService>): Promise<string[]> =>
    (await restore(t, {}, { ...ONE_OF_THREE, services: [serviceOf(changes)] })).warnings;
  const peerUrls = ['https://10.0.0.3:2380'];
  assert.match(
    (await warningsWith({ peerUrls })).join(),
    /^c is restored with the peer URL http:\/\/10.0.0.3:2380, but .* have https:\/\/10.0.0.3:2380.*--initial-cluster/,
  );
  for (const changes of [{}, { peerUrls: undefined }, { peerUrls, name: 'other' }])
    assert.deepEqual(await warningsWith(changes), []);
});

test('judges the size by the quota of this host', async (t) => {
  const notesWith = async (quotaBytes: number): Promise<string[]> =>
    (await restore(t, {}, { ...ALONE, services: [serviceOf({ quotaBytes })] })).notes;
  assert.match((await notesWith(4096)).join(), /needs --quota-backend-bytes .* above this host's quota/);
  assert.deepEqual(await notesWith(-1), []);
});

test('role-name-not-utf8: warns if the target version is 3.7', async (t) => {
  const name = text('r\xf6le');
  const spec: DatabaseSpec = { buckets: { authRoles: [[name, role.encode({ name })]] } };
  assert.deepEqual((await restore(t, spec)).warnings, []);
  assert.match((await restore(t, spec, { targetVersion: '3.7' })).warnings[0]!, /not UTF-8/);
});
