/** A database with a wrong row, beside a WAL that is damaged between the entry of that row and its end. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { grant as grantLease, put, remove } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { endOf } from '../../support/member-copy.ts';
import { type Request, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { compact, puts } from '../../support/workloads.ts';

/** `distance` is the number of puts between the entry and the damaged one. */
async function verdictOf(
  t: TestContext,
  logged: Request,
  applied: Request,
  distance: number,
): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(put('j0'), put('j8'), { authRoleAdd: { name: 'r0' } }, grantLease(2n), grantLease(3n));
  member.misapply(logged, applied);
  member.apply(...puts(60));
  const dataDir = await member.directory({ cuts: [3] });
  const { file } = endOf(walPath(dataDir));
  const bytes = readFileSync(file);
  const at = bytes.indexOf(`k${distance}`);
  writeFileSync(file, bytes.fill('x', at, at + 1));
  return (await recoverGraded([dataDir], {}, plainContext())).verdict;
}

const grant = (rangeEnd: string): Request => ({
  authRoleGrantPermission: { name: 'r0', perm: { permType: 0, key: text('/app'), rangeEnd: text(rangeEnd) } },
});

const ROWS: Record<string, [logged: Request, applied: Request]> = {
  'a tombstone': [remove('j8'), remove('j0')],
  'a TTL': [{ leaseGrant: { id: 1n, ttl: 7000n } }, { leaseGrant: { id: 1n, ttl: 2904n } }],
  'a tombstone of a range': [remove('j8', 'j9'), remove('j0')],
  'a permission': [grant('/app0'), grant('/qpp0')],
};

for (const [name, [logged, applied]] of Object.entries(ROWS))
  for (const distance of [0, 30])
    test(`compares ${name} with its entry, ${distance} writes before the damage`, async (t) => {
      assert.equal(await verdictOf(t, logged, logged, distance), 'CONSISTENT');
      assert.equal(await verdictOf(t, logged, applied, distance), 'PARTIAL');
    });

test('compares the lease of a record with its entry before the damage', async (t) => {
  assert.equal(await verdictOf(t, put('leased', 'v', 2n), put('leased', 'v', 3n), 30), 'PARTIAL');
});

test('accepts an old copy with a put that is compacted, and repeated later', async (t) => {
  const member = await SimulatedMember.start(t);
  const update = (count: number, name: string): Request[] =>
    Array.from({ length: count }, (_, i) => put(`key${i % 3}`, `${name} ${i}`));
  member.apply(...update(30, 'compacted'));
  const firstIndex = member.lastIndex - 5;
  const copy = await member.directory();
  member.apply(...update(5, 'later'));
  member.apply(compact(member.revision), ...update(2, 'kept'), put('key2', 'compacted 14'), put('last'));
  const { losses } = await recoverGraded([await member.directory({ firstIndex }), copy], {}, plainContext());
  assert.deepEqual(losses, []);
});
