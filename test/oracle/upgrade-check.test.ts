// Checks each verdict of `upgrade check` by starting the real target version. Stale members and learners in the
// database reproduce etcd issues 19557, 20793 and 20967, either with a fixture from etcd 3.5.19 or by writing the same
// row.
// @needs etcd
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { verify } from '../../src/check/verify.ts';
import { upgradeCheck } from '../../src/commands/upgrade-check/check-cluster.ts';
import { plainContext } from '../../src/context.ts';
import { encodeMember, type Member } from '../../src/format/proto/member-json.ts';
import { internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { v2Request } from '../../src/format/proto/v2pb.ts';
import { decodeSnapFile, encodeSnapFile } from '../../src/format/snap/file.ts';
import { unpacked } from '../support/fixtures.ts';
import { appendTo, copyFixture, copyMember, editRows } from '../support/member-copy.ts';
import { membersIn } from '../support/migration.ts';
import { until } from '../support/wait.ts';
import { freeMemberPorts, skipReason, startEtcd } from './etcd.ts';
import { assertRight, type Target, verdictOn } from './upgrade-verdict.ts';

const TARGETS: readonly Target[] = ['3.5', '3.6', '3.7'];
const skip = TARGETS.map((version) => skipReason(version)).find((reason) => reason !== false) ?? false;

let folder = '';
before(() => {
  folder = mkdtempSync(join(tmpdir(), 'etcdkit-upgrade-'));
});
after(() => rmSync(folder, { recursive: true, force: true }));

type Source = '3.4' | Target;

const v2Put = (path: string, val = 'x'): Uint8Array =>
  v2Request.encode({ id: 7n, method: 'PUT', path, val }, { zeros: 'write' });

/** Appends an entry that the database has not applied. */
async function append(dataDir: string, data: Uint8Array): Promise<void> {
  const { lastIndex, schema } = (await membersIn(dataDir)).state;
  appendTo(dataDir, (writer) => writer.entry({ type: 0, term: schema.term!, index: lastIndex + 1, data }));
}

/** Adds a key as a v2 API client would. */
function plantV2Key(dataDir: string): void {
  const snapDir = join(dataDir, 'member', 'snap');
  const path = join(
    snapDir,
    readdirSync(snapDir).find((name) => name.endsWith('.snap'))!,
  );
  const { data, metadata } = decodeSnapFile(readFileSync(path));
  const empty =
    '"Path":"/1","CreatedIndex":0,"ModifiedIndex":0,"ExpireTime":"0001-01-01T00:00:00Z","Value":"","Children":{';
  const key =
    '"old":{"Path":"/1/old","CreatedIndex":4,"ModifiedIndex":4,"ExpireTime":"0001-01-01T00:00:00Z","Value":"x","Children":null}';
  const store = Buffer.from(data!).toString();
  assert.ok(store.includes(empty));
  const planted = Buffer.from(store.replace(empty, `${empty}${key}`));
  writeFileSync(path, encodeSnapFile({ data: planted, metadata }, { zeros: 'write' }));
}

interface Case {
  what: string;
  from: Source;
  /** Modifies the directory before the check. */
  change?: (dataDir: string) => Promise<void> | void;
  /** Expected findings by target version. Empty if the directory is ready. */
  said: Partial<Record<Target, readonly string[]>>;
}

const STORAGE = 'upgrade.storage-version';
const CLUSTER = 'upgrade.cluster-version';
const V2_REQUEST = 'upgrade.v2-request';
const V2_CONTENT = 'upgrade.v2-content';
const MEMBERSHIP = 'upgrade.membership';
const LEARNERS = 'upgrade.learners';
const DOWNGRADE = 'upgrade.downgrade';

/** Returns a member whose peer URL has no listener. */
const stranger = (id: bigint, isLearner = false): Member => ({
  id,
  peerUrls: [`http://127.0.0.1:${id}`],
  isLearner,
  name: `gone${id}`,
  clientUrls: [`http://127.0.0.1:${id}`],
});

const listed =
  (...members: Member[]) =>
  (dataDir: string): Promise<void> =>
    editRows(
      dataDir,
      'members',
      Object.fromEntries(members.map((member) => [member.id.toString(16), encodeMember(member)])),
    );

async function editOwn(dataDir: string, change: (own: Member) => Uint8Array | undefined): Promise<void> {
  const [own] = (await membersIn(dataDir)).state.schema.members;
  await editRows(dataDir, 'members', { [own!.id.toString(16)]: change(own!) });
}

const enabled = (target: string) => (dataDir: string) =>
  editRows(dataDir, 'cluster', { downgrade: JSON.stringify({ 'target-version': target, enabled: true }) });

const CASES: readonly Case[] = [
  { what: 'a member', from: '3.4', said: { '3.5': [], '3.6': [], '3.7': [] } },
  { what: 'a member', from: '3.5', said: { '3.5': [], '3.6': [], '3.7': [] } },
  { what: 'a member', from: '3.6', said: { '3.5': [CLUSTER], '3.6': [], '3.7': [] } },
  { what: 'a member', from: '3.7', said: { '3.5': [CLUSTER], '3.6': [STORAGE, CLUSTER], '3.7': [] } },
  {
    what: 'a member that was removed, and is in the database still',
    from: '3.5',
    change: listed(stranger(77n)),
    said: { '3.5': [], '3.6': [MEMBERSHIP], '3.7': [MEMBERSHIP] },
  },
  {
    what: 'the same, brought along from 3.5',
    from: '3.6',
    change: listed(stranger(77n)),
    said: { '3.7': [MEMBERSHIP] },
  },
  {
    what: 'a learner that was removed, and is in the database still',
    from: '3.5',
    change: listed(stranger(77n, true)),
    said: { '3.7': [MEMBERSHIP] },
  },
  {
    what: 'two of them',
    from: '3.5',
    change: listed(stranger(77n, true), stranger(78n, true)),
    said: { '3.6': [LEARNERS, MEMBERSHIP], '3.7': [LEARNERS, MEMBERSHIP] },
  },
  {
    what: 'a promotion that is not in the database: 3.6 mends it',
    from: '3.5',
    change: (dataDir) => editOwn(dataDir, (own) => encodeMember({ ...own, isLearner: true })),
    said: { '3.6': [], '3.7': [MEMBERSHIP] },
  },
  {
    what: 'a member that is not in the database',
    from: '3.5',
    change: (dataDir) => editOwn(dataDir, () => undefined),
    said: { '3.6': [MEMBERSHIP], '3.7': [MEMBERSHIP] },
  },
  {
    what: 'a v2 key in the .snap file',
    from: '3.5',
    change: plantV2Key,
    said: { '3.5': [], '3.6': [V2_CONTENT], '3.7': [V2_CONTENT] },
  },
  {
    what: 'a v2 key in the log',
    from: '3.5',
    change: (dataDir) => append(dataDir, v2Put('/1/old')),
    said: { '3.6': [V2_CONTENT], '3.7': [V2_CONTENT, V2_REQUEST] },
  },
  {
    what: 'a v2 request of 3.5 itself behind the .snap file',
    from: '3.5',
    change: (dataDir) => append(dataDir, v2Put('/0/version', '3.5.0')),
    said: { '3.6': [], '3.7': [] },
  },
  {
    what: 'a newer cluster version that has not reached the database',
    from: '3.5',
    change: (dataDir) =>
      append(
        dataDir,
        internalRaftRequest.encode({ header: { id: 1n }, clusterVersionSet: { ver: '3.7.0' } }),
      ),
    said: { '3.5': [CLUSTER], '3.6': [CLUSTER] },
  },
  {
    what: 'a downgrade to 3.5 that was never finished',
    from: '3.6',
    change: enabled('3.5.0'),
    said: { '3.5': [], '3.6': [DOWNGRADE] },
  },
  {
    what: 'a downgrade to 3.4 that was never finished',
    from: '3.5',
    change: enabled('3.4.0'),
    said: { '3.5': [DOWNGRADE] },
  },
];

describe('the verdict matches the behavior of the real target', { skip, concurrency: 3 }, () => {
  let count = 0;
  for (const { what, from, change, said } of CASES) {
    for (const to of TARGETS.filter((version) => said[version])) {
      test(`${what}, ${from} to ${to}`, async () => {
        const dataDir = copyFixture(folder, from, `case${count++}`);
        await change?.(dataDir);
        assert.deepEqual(await assertRight(dataDir, to), said[to]);
      });
    }
  }

  for (const from of TARGETS) {
    for (const to of TARGETS) {
      test(`a database behind its WAL, ${from} to ${to}`, async () => {
        const tail = unpacked(`tail/tail-before-${from}.tar.gz`, `tail-${from}/member`);
        const codes = await assertRight(copyMember(folder, tail, `tail${from}-${to}`), to);
        const isReady = from <= to;
        assert.equal(codes.length === 0, isReady, codes.join());
      });
    }
  }

  for (const place of ['flag', 'file']) {
    test(`a v2 key in the .snap file, with the check skipped by a ${place}`, async () => {
      const dataDir = copyFixture(folder, '3.5', `skip-${place}`);
      plantV2Key(dataDir);
      const ports = await freeMemberPorts();
      const configFile = `${dataDir}.yaml`;
      const settings = {
        'data-dir': dataDir,
        'v2-deprecation': 'write-only-skip-check',
        'listen-client-urls': `http://127.0.0.1:${ports.client}`,
        'advertise-client-urls': `http://127.0.0.1:${ports.client}`,
        'listen-peer-urls': `http://127.0.0.1:${ports.peer}`,
      };
      writeFileSync(configFile, JSON.stringify(settings));
      const report = await upgradeCheck(dataDir, { targetVersion: '3.6', configFile }, plainContext());
      assert.equal(report.verdict, 'ready');
      assert.equal(report.findings.find(({ code }) => code === V2_CONTENT)?.severity, 'note');
      const early = await verdictOn(dataDir, '3.6', { skipsV2Check: true, targetRelease: '3.6.12' });
      assert.match(early.findings[0]!.hint!, /^upgrade to etcd 3\.6\.13 or later/);

      const args = [
        place === 'flag' ? '--v2-deprecation=write-only-skip-check' : `--config-file=${configFile}`,
      ];
      const server = await startEtcd('3.6', { dataDir, ports, args });
      try {
        await until(async () => (await verdictOn(dataDir, '3.6')).storageVersion === '3.6.0');
      } finally {
        await server.stop();
      }
      assert.equal((await verify(dataDir)).damageCount, 0);
    });
  }

  for (const to of ['3.6', '3.7'] as const) {
    test(`promotions that 3.5.19 did not persist, to ${to}`, async () => {
      const member = unpacked('datadir/learners-3.5.19.tar.gz', 'learners/member');
      const codes = await assertRight(copyMember(folder, member, `learners-${to}`), to);
      assert.ok(codes.includes(LEARNERS) && codes.includes(MEMBERSHIP), codes.join());
    });
  }
});
