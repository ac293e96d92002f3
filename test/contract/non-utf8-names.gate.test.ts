import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { decodeString, encodeString } from '../../src/base/text/go-text.ts';
import { verify } from '../../src/check/verify.ts';
import { stringifyJson } from '../../src/format/proto/json-ids.ts';
import { internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../src/context.ts';
import { checkUpgrade } from '../../src/commands/upgrade-check/upgrade-check.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { saveSnapshot } from '../../src/commands/save/stopped-member.ts';
import { decodeRequest } from '../../src/server/services/method.ts';
import { plantMember } from '../check/directories.ts';
import { text } from '../store/database-builder.ts';
import { readDatabaseRows } from '../support/database-rows.ts';
import { databaseOf } from '../support/migration.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';

type Request = Parameters<typeof internalRaftRequest.encode>[0];

const ROLE = decodeString(text('r\xf6le'));
/** A name that a lossy decoder would confuse with `ROLE`. */
const SIMILAR = decodeString(text('r\xe4le'));

/** Returns a data directory whose WAL holds the unapplied requests, and a backup of it. */
async function memberWith(t: TestContext, requests: Request[]): Promise<{ dataDir: string; backup: string }> {
  const dataDir = scratch(t);
  const entries = requests.map((request, i) => [
    11 + i,
    internalRaftRequest.encode({ header: { id: 1n }, ...request }),
  ]);
  plantMember(dataDir, { consistentIndex: 10, log: { data: Object.fromEntries(entries) } });
  const backup = join(scratch(t), 'backup.db');
  await saveSnapshot({ dataDir, output: backup }, plainContext());
  return { dataDir, backup };
}

async function obstacles(path: string, to: '3.6' | '3.7'): Promise<string[]> {
  const { findings } = await checkUpgrade(path, { to, quotaBytes: 0, learnersMax: 1 }, plainContext());
  return findings
    .filter(({ severity }) => severity !== 'note')
    .map(({ severity, code }) => `${severity} ${code}`);
}

test('role-name-not-utf8: keeps the bytes through replay and restore, and blocks only 3.7', async (t) => {
  const { backup } = await memberWith(t, [
    { authUserAdd: { name: 'u', options: { noPassword: true } } },
    { authRoleAdd: { name: ROLE } },
    { authRoleAdd: { name: SIMILAR } },
    { authUserGrantRole: { user: 'u', role: ROLE } },
    { authRoleDelete: { role: SIMILAR } },
  ]);
  const dataDir = join(scratch(t), 'restored');
  await restoreSnapshot(backup, { target: { dataDir } }, plainContext());
  const rows = readDatabaseRows(databaseOf(dataDir));
  assert.deepEqual(
    [...rows.keys()].filter((key) => key.startsWith('authRoles/r')),
    ['authRoles/r\xf6le'],
  );
  assert.ok(rows.get('authUsers/u')!.includes('r\xf6le'));
  for (const path of [backup, dataDir]) {
    assert.equal((await verify(path)).verdict, 'GOOD with notes');
    assert.deepEqual(await obstacles(path, '3.6'), []);
    assert.deepEqual(await obstacles(path, '3.7'), ['fatal upgrade.non-utf8-name']);
  }
  assert.match((await verify(dataDir)).starts.at(-1)!.obstacle!, /role "r\\xf6le" of user "u" is not UTF-8/);
});

test('role-name-not-utf8: reports a failed request in the WAL as an obstacle for 3.7', async (t) => {
  const { dataDir, backup } = await memberWith(t, [{ authRoleDelete: { role: ROLE } }]);
  const { damageCount, starts } = await verify(dataDir);
  assert.equal(damageCount, 0);
  assert.match(starts.at(-1)!.obstacle!, /entry 11 .* not UTF-8/);
  assert.ok((await obstacles(dataDir, '3.7')).includes('fatal upgrade.non-utf8-entry'));
  assert.deepEqual(await obstacles(backup, '3.7'), []);
});

test('reports a user name that 3.7 starts with but cannot manage', async (t) => {
  const { backup } = await memberWith(t, [{ authUserAdd: { name: ROLE, options: { noPassword: true } } }]);
  assert.deepEqual(await obstacles(backup, '3.7'), ['lossy upgrade.non-utf8-name']);
});

test('round-trips arbitrary bytes through a string', () => {
  const random = randomFor(1, 0);
  const edges = ['efbbbf61', 'edb280', 'f0908280', 'f090828080', 'c080', 'e282'].map((hex) =>
    Buffer.from(hex, 'hex'),
  );
  for (const bytes of [...edges, ...Array.from({ length: 500 }, () => Buffer.from(random.bytes(40)))])
    assert.deepEqual(encodeString(decodeString(bytes)), bytes);
});

test('writes raw bytes to JSON as Go does', () => {
  assert.equal(stringifyJson(ROLE), String.raw`"r\ufffdle"`);
});

test('rejects a client request with a string that is not UTF-8', () => {
  const bytes = internalRaftRequest.encode({ authRoleAdd: { name: ROLE } });
  assert.throws(() => decodeRequest(internalRaftRequest, bytes), /not UTF-8/);
});
