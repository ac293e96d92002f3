/** No name in the data can control a terminal, or forge a line, in the output of any command. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { role, user } from '../../src/format/proto/authpb.ts';
import { defaultConfig } from '../../src/server/config.ts';
import {
  buildDatabase,
  deletion,
  leaseRow,
  MEMBER,
  memberRow,
  type Pair,
  put,
  sealed,
} from '../store/database-builder.ts';
import { tarOf } from '../support/archives.ts';
import { backupName } from '../support/backup-names.ts';
import { runCommand } from '../support/command.ts';
import { readFixture } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';
import { serveAt } from '../support/served.ts';
import { runChecked } from './checked-run.ts';

/** Each plant is tried alone, because a printer may switch to hex for one character and so hide the others. */
const PLANTS = { C0: '\u001b[2J\nFORGED', C1: '\u009b2J', direction: '\u202e\u2066\u200f\u061c\u2028' };
// oxlint-disable-next-line no-control-regex
const HARMFUL = /[\u001b\u009b\u202e\u2066\u200f\u061c\u2028]|^FORGED/im;
const FORMATS = ['simple', 'table', 'fields', 'json', 'jsonl'];

/** `NAME` is the planted name, and `OUT` is a new path. The other capitals are inputs. */
const LINES = [
  'status DB',
  'verify DB --verbose',
  'verify DIR',
  'verify TAR',
  'verify NAME',
  'backup ls DIR',
  'backup ls STORED',
  'backup prune STORED --keep 1 --dry-run',
  'restore DB --data-dir OUT --dry-run',
  'recover DB -o OUT',
  'edit DB --compact -o OUT',
  'bundle create DB -o OUT.tar',
  'upgrade check DB --to 3.7',
  'compare DB DB',
  'kv ls DB --depth 0',
  'kv history DB / --prefix --diff',
  'lease ls DB --keys',
  'auth ls DB',
  'member ls DB',
  'meta ls DB',
  'du DB --depth 0',
  'report DB -o OUT',
  'diff DB@2 DB',
  'diff DB@5 DB --values',
  'diff DB@2 DB --by namespace',
  'diff DB@2 DB --all',
  'diff EMPTY DB',
  'k8s get DB',
  'k8s get DB widgets',
  'k8s get DB configmaps',
  'k8s get DB NAME',
  'k8s diff DB@6 DB',
  'k8s diff DB@6 DB configmaps --revert -o OUT',
  'k8s deleted DB',
  'k8s extract DB --apply-ready -o OUT',
  'db buckets BUCKET',
  'verify BUCKET',
  'db page BUCKET --all',
  'db iterate-bucket DB members --decode',
  'db iterate-bucket DB authUsers --decode',
  'db iterate-bucket DB authRoles --decode',
  'db iterate-bucket DB key --decode',
];

const latin1 = (text: string): string => Buffer.from(text).toString('latin1');

function listRecords(name: string): Pair[] {
  const object = (kind: string, more: object): Buffer => {
    const managedFields = [
      { manager: name, subresource: name, fieldsV1: { 'f:data': { [`f:${name}`]: {} } } },
    ];
    const metadata = { name, namespace: name, uid: 'u', labels: { [name]: name }, managedFields };
    return Buffer.from(JSON.stringify({ apiVersion: 'v1', kind, metadata, ...more }));
  };
  const version = { name: 'v1', served: true, storage: true };
  const additionalPrinterColumns = [{ name, type: 'string', jsonPath: '.spec.size' }];
  const definition = object('CustomResourceDefinition', {
    apiVersion: 'apiextensions.k8s.io/v1',
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: name },
      versions: [{ ...version, additionalPrinterColumns }],
    },
  });
  const key = (resource: string): string => latin1(`/registry/${resource}/${name}/${name}`);
  const widget = object(name, { apiVersion: 'example.com/v1', spec: { size: name } });
  const changed = object('ConfigMap', { data: { [name]: `${name}\nnew\n` } });
  return [
    put(2, '/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com', {
      value: definition,
    }),
    put(3, key('example.com/widgets'), { value: widget }),
    put(4, key('configmaps'), { value: object('ConfigMap', { data: { [name]: `${name}\nold\n` } }) }),
    put(5, key('secrets'), { value: object('Secret', {}) }),
    put(6, latin1(`/${name}/${name}`), { value: Buffer.from(name), lease: 1n }),
    put(7, key('configmaps'), { value: changed, createRevision: 4, version: 2 }),
    deletion(8, key('secrets')),
  ];
}

function buildBackup(name: string): Uint8Array {
  const bytes = Buffer.from(name);
  const buckets = {
    members: [memberRow({ ...MEMBER, name, clientUrls: [`http://${name}`] })],
    lease: [leaseRow(1n)],
    authUsers: [[bytes, user.encode({ name: bytes, roles: [name] })] as const],
    authRoles: [[bytes, role.encode({ name: bytes, keyPermission: [{ key: bytes }] })] as const],
  };
  return sealed(buildDatabase({ records: listRecords(name), buckets }));
}

/** Returns the saved output of `doctor --json`, with the name in each path and member name. */
function buildFacts(name: string): string {
  const saved: unknown = JSON.parse(readFixture('stored/0.3.0/facts-nospace.json').toString());
  return JSON.stringify(saved, (key, value: unknown) =>
    typeof value === 'string' && (key === 'name' || value.startsWith('/')) ? value + name : value,
  );
}

/** These lines run in order on a server, and the next ones on its data directory. */
const CTL_LINES = [
  'user add NAME --no-password',
  'role add NAME',
  'role grant-permission NAME read NAME',
  'user grant-role NAME NAME',
  'user list',
  'user get NAME',
  'user get NAME --detail',
  'role list',
  'role get NAME',
  'member list',
  'put NAME NAME',
];
const CLIENT_LINES = ['snapshot save OUT', 'kv restore DB / --prefix --if any --leases drop --record OUT'];
const MEMBER_LINES = [
  'wal dump MEMBER',
  'wal ls MEMBER',
  'snap dump SNAP',
  'doctor --facts FACTS',
  'verify MEMBER --verbose',
  'compare MEMBER MEMBER',
  'recover MEMBER -o OUT',
];

async function assertHarmless(line: string, words: Readonly<Record<string, string>>): Promise<void> {
  const argv = line.split(' ').map((word) => word.replace(/^[A-Z]+/, (key) => words[key]!));
  for (const format of FORMATS) {
    const { raw, stderr } = await runChecked([...argv, '-w', format]);
    for (const suffix of ['', '.tar']) rmSync(words['OUT']! + suffix, { recursive: true, force: true });
    const printed = `${raw.stdout.toString()}${raw.stderr.toString()}`.split('\n');
    assert.deepEqual(
      printed.filter((each) => HARMFUL.test(each)),
      [],
      `${line} -w ${format}`,
    );
    // A line that fails early would print no name.
    if (format === 'simple' && !line.endsWith(' NAME')) assert.doesNotMatch(stderr, /^Error/m, line);
  }
}

for (const [kind, plant] of Object.entries(PLANTS)) {
  const name = `planted${plant}`;
  const root = scratch({ after });
  const folder = join(root, name);
  const words: Record<string, string> = {
    DIR: folder,
    STORED: join(root, `${name}.stored`),
    DB: join(folder, `${name}.db`),
    TAR: join(root, 'backups.tar'),
    EMPTY: join(root, 'empty.db'),
    BUCKET: join(root, 'bucket.db'),
    OUT: join(root, `${name}.out`),
    NAME: name,
    SNAP: join(root, `${name}.snap`),
    FACTS: join(root, `${name}.json`),
  };
  const backup = buildBackup(name);
  mkdirSync(folder);
  writeFileSync(words['DB']!, backup);
  mkdirSync(words['STORED']!);
  for (const timeMs of [1e12, 1.1e12]) writeFileSync(join(words['STORED']!, backupName({ timeMs })), backup);
  writeFileSync(words['SNAP']!, readFixture('datadir/snap-3.6-0000000000000002-0000000000000015.snap'));
  writeFileSync(words['FACTS']!, buildFacts(name));
  writeFileSync(words['EMPTY']!, sealed(buildDatabase()));
  writeFileSync(words['BUCKET']!, buildDatabase({ buckets: { [latin1(`z${name}`)]: [] } }));
  writeFileSync(words['TAR']!, tarOf({ [`${name}.db`]: backup, 'other.db': backup }));

  for (const line of LINES) test(`${line} escapes ${kind} characters`, () => assertHarmless(line, words));

  test(`ctl and the readers of a member escape ${kind} characters`, async () => {
    const member = join(root, 'member.etcd');
    const { firstStart } = defaultConfig();
    firstStart.initialCluster = firstStart.initialCluster.replace('default', name);
    const { server, endpoint } = await serveAt(member, { name, firstStart });
    try {
      for (const line of CTL_LINES) await assertHarmless(`ctl --endpoints ${endpoint} ${line}`, words);
      for (const line of CLIENT_LINES) await assertHarmless(`${line} --endpoints ${endpoint}`, words);
      const { raw } = await runCommand(['ctl', '--endpoints', endpoint, 'get', name]);
      assert.equal(raw.stdout.toString(), `${name}\n${name}\n`, 'a value that was asked for keeps its bytes');
    } finally {
      await server.stop(0);
    }
    for (const line of MEMBER_LINES) await assertHarmless(line, { ...words, MEMBER: member });
  });
}
