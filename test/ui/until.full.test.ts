/** Tests `--until` on every command that takes it, with Kubernetes data in which namespace `shop` was deleted. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readUntil } from '../../src/ui/until.ts';
import { Mounted } from '../server/mount/mounted.ts';
import { type CommandResult, runCommand } from '../support/command.ts';
import { unpacked } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';

/** The backup and the directory end at revision 362, and are compacted at 182. The WAL is complete. */
const BACKUP = unpacked('kubernetes/k8s-small-after-3.6.db.gz', 'k8s-small-after-3.6.db');
const DATA_DIR = unpacked('kubernetes/k8s-small-datadir-3.6.tar.gz', 'k8s-small.etcd');
const NAMESPACE = '/registry/namespaces/shop';
const BEFORE_DELETE = `before-delete:${NAMESPACE}`;
const LAST_GOOD = `revision 312, the last one of "${NAMESPACE}" before its deletion was requested at 2026-03-02T09:01:43Z`;

async function run(...argv: string[]): Promise<Omit<CommandResult, 'raw'>> {
  const { raw: _, ...result } = await runCommand(argv);
  return result;
}

/** Returns the description of the point at which `kv get` reads. */
async function pointOf(input: string, until: string): Promise<string> {
  const { exitCode, stderr } = await run('kv', 'get', input, NAMESPACE, '--until', until);
  assert.equal(exitCode, 0, stderr);
  return stderr.replace('reading at ', '').trimEnd();
}

test('parses a revision, an index, a key and a time', () => {
  const timeMs = Date.UTC(2026, 2, 2, 9);
  const points = {
    '12': { revision: 12 },
    'index:7': { index: 7 },
    'before-delete:a:b': { deletedKey: 'a:b' },
    '2026-03-02T09:00Z': { timeMs },
    '2026-03-01 23:00:00.5-10:00': { timeMs: timeMs + 500 },
  };
  for (const [until, point] of Object.entries(points)) assert.deepEqual(readUntil({ until }), point);
});

test('rejects other values, and --until together with --rev', () => {
  for (const until of [
    '',
    '0',
    '-1',
    'index:',
    'before-delete:',
    '03/02/2026',
    '2026-02-31T09:00Z',
    '2026-03-02T25:00Z',
  ])
    assert.throws(() => readUntil({ until }), { code: 'usage' }, until);
  assert.throws(() => readUntil({ until: '5', rev: 5 }), { code: 'usage' });
});

const READERS = [
  ['kv', 'get', BACKUP, '/registry/', '--prefix', '--keys-only'],
  ['kv', 'ls', BACKUP],
  ['kv', 'history', BACKUP, NAMESPACE],
  ['k8s', 'get', BACKUP, '-n', 'shop'],
  ['k8s', 'get', BACKUP, 'pods/db-0', '-n', 'shop'],
];

for (const argv of READERS) {
  test(`${argv[0]} ${argv[1]} reads the state before a namespace was deleted`, async () => {
    const expected = await run(...argv, '--rev', '312');
    assert.equal(expected.exitCode, 0, expected.stderr);
    assert.deepEqual(await run(...argv, '--until', '312'), expected);
    const stderr = `reading at ${LAST_GOOD}\n${expected.stderr}`;
    assert.deepEqual(await run(...argv, '--until', BEFORE_DELETE), { ...expected, stderr });
  });
}

test('diff reads its first side at the point', async () => {
  const { exitCode, stdout } = await run('diff', BACKUP, BACKUP, '--until', BEFORE_DELETE);
  assert.equal(exitCode, 1);
  assert.equal(stdout, (await run('diff', `${BACKUP}@312`, BACKUP)).stdout);
  assert.equal((await run('diff', `${BACKUP}@312`, BACKUP, '--until', '312')).exitCode, 2);
});

test('a point that later writes could move has no limit only with a proven end', async (t) => {
  const verdictOf = async (input: string, until: string): Promise<string> => {
    const output = join(scratch(t), 'rescued.db');
    const { stdout } = await run('recover', input, '--until', until, '-o', output, '-w', 'json');
    const { verdict, limits, error } = JSON.parse(stdout);
    if (error) return error.code;
    return limits.length > 0 ? `${verdict} with limits` : verdict;
  };
  assert.equal(await verdictOf(BACKUP, '2026-03-02T09:01:45Z'), 'consistent with limits');
  assert.equal(await verdictOf(BACKUP, '2027-01-01T00:00Z'), 'mvcc.future');
  assert.equal(await verdictOf(DATA_DIR, '2027-01-01T00:00Z'), 'consistent');
  assert.equal(await verdictOf(DATA_DIR, BEFORE_DELETE), 'consistent');
});

test('recover and restore write the state before a namespace was deleted', async (t) => {
  const keysOf = async (...argv: string[]): Promise<string> =>
    (await run('kv', 'get', ...argv, '/registry/', '--prefix', '--keys-only')).stdout;
  const expected = await keysOf(BACKUP, '--rev', '312');
  assert.ok(expected.includes('/registry/pods/shop/db-0'));
  for (const input of [BACKUP, DATA_DIR]) {
    const [backup, restored] = [join(scratch(t), 'rescued.db'), join(scratch(t), 'restored')];
    const commands = [
      ['recover', input, '-o', backup],
      ['snapshot', 'restore', input, '--data-dir', restored],
    ];
    for (const argv of commands) {
      const { exitCode, stdout, stderr } = await run(...argv, '--until', BEFORE_DELETE);
      assert.equal(exitCode, 0, stderr);
      assert.ok(stdout.includes(LAST_GOOD), stdout);
      assert.equal(await keysOf(argv.at(-1)!), expected);
    }
  }
});

test('restore names the revisions that it drops from a backup', async (t) => {
  const { stdout } = await run(
    'snapshot',
    'restore',
    BACKUP,
    '--until=312',
    '--data-dir',
    join(scratch(t), 'new'),
  );
  assert.match(stdout, /the result is built from the backup .*, without the revisions after 312\n/);
});

test('serve answers with the state at the point', async (t) => {
  const expected = await (await Mounted.at(t, BACKUP, { revision: 312 })).hashKv();
  for (const until of [{ revision: 312 }, { deletedKey: NAMESPACE }, { index: 350 }])
    assert.deepEqual(await (await Mounted.at(t, DATA_DIR, { until })).hashKv(), expected);
});

test('subtracts the grace period from the deletion time of a pod', async () => {
  const point = await pointOf(BACKUP, 'before-delete:/registry/pods/shop/db-0');
  assert.match(point, /^revision 343, .* requested at 2026-03-02T09:01:43Z$/);
});

test('finds the revision of an entry in a directory', async () => {
  assert.equal(await pointOf(DATA_DIR, 'index:300'), 'revision 270, after entry 300');
});

test('prints the uncertainty of a time', async () => {
  assert.equal(
    await pointOf(BACKUP, '2026-03-02T09:01:40Z'),
    'revision 303, dated 2026-03-02T09:01:32.629Z; revision 309 is dated 2026-03-02T09:01:42.609Z ' +
      "(uncertain by 10 s and the skew of the cluster's clocks)",
  );
  assert.equal(
    await pointOf(DATA_DIR, '2026-03-02T09:02Z'),
    'revision 362, the newest; revision 353 is dated 2026-03-02T09:01:45Z ' +
      '(uncertain: revisions after 353 hold no time, and may be later than 2026-03-02T09:02:00Z)',
  );
});

test('recover finds a time before the compaction in the WAL', async () => {
  const { stdout } = await run('recover', DATA_DIR, '--until', '2026-03-02T08:01Z');
  assert.match(stdout, /until +revision 150, dated 2026-03-02T08:00:50.298Z; .*uncertain by 10 s/);
  assert.match(stdout, /^CONSISTENT up to revision 150$/m);
});

test('points to recover if only the WAL holds the revision', async () => {
  for (const argv of [
    ['kv', 'ls', DATA_DIR],
    ['diff', DATA_DIR, DATA_DIR],
  ]) {
    const { stderr } = await run(...argv, '--until', '100');
    assert.match(stderr, /revision 100 was compacted[^]*hint: the WAL still holds it: etcdkit recover/);
    assert.match(stderr, /--until 100 --backups BACKUP-FOLDER$/m);
  }
});

const UNREACHABLE: ReadonlyArray<[input: string, until: string, message: string]> = [
  [BACKUP, '100', 'revision 100 is compacted or lost in every input'],
  [BACKUP, '363', 'revision 363 is in the future: the inputs end at revision 362'],
  [BACKUP, 'index:300', 'cannot determine the revision after entry 300: there is no WAL'],
  [BACKUP, 'before-delete:shop', 'cannot find a deletion of key "shop" since the compaction at revision 182'],
  [DATA_DIR, 'before-delete:shop', 'cannot find a deletion of key "shop"'],
  [
    BACKUP,
    '2020-01-01T00:00Z',
    'cannot find a revision at 2020-01-01T00:00:00Z: the oldest time is 2026-03-02T08:00:00Z',
  ],
];

test('recover writes nothing if it cannot reach the point', async (t) => {
  const output = join(scratch(t), 'rescued.db');
  for (const [input, until, message] of UNREACHABLE) {
    const { exitCode, stderr } = await run('recover', input, '--until', until, '-o', output);
    assert.deepEqual([exitCode, stderr.split('\n')[0]], [1, `Error: ${message}`]);
    assert.equal(existsSync(output), false);
  }
});
