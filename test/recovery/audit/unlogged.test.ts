/** Members that have continued on a database with the effects of entries which their WAL has lost. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/input/context.ts';
import { recover } from '../../../src/ops/recover.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { grant, put } from '../../store/apply/state-machine.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

const PAGE_SIZE = 4096;

/** Returns the verdict for a database with the effects of `stored`, beside a WAL that has `logged` in their place. */
async function verdictOf(
  t: TestContext,
  { stored, logged }: Record<'stored' | 'logged', Request[]>,
): Promise<string> {
  const member = await SimulatedMember.start(t);
  for (const [i, request] of stored.entries()) member.misapply(logged[i]!, request);
  member.apply(...puts(200));
  const database = await member.commit();
  const { page } = mapDatabase(database).records.at(-1)!;
  database.fill(0, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
  return (await recover([await member.directory({ database })], {}, plainContext())).verdict;
}

const NO_WRITE: Request = { authUserList: {} };

const OLD_DATA: Record<string, Record<'stored' | 'logged', Request[]>> = {
  keys: { stored: ['a', 'b', 'c'].map((key) => put(key, 'old')), logged: puts(3) },
  'a lease': { stored: [grant(5n)], logged: [NO_WRITE] },
  'a role': { stored: [{ authRoleAdd: { name: 'old' } }], logged: [NO_WRITE] },
  'a user': { stored: [{ authUserAdd: { name: 'old', options: { noPassword: true } } }], logged: [NO_WRITE] },
};

for (const [name, { stored, logged }] of Object.entries(OLD_DATA))
  test(`does not drop ${name} of a damaged database that the WAL has never created`, async (t) => {
    assert.equal(await verdictOf(t, { stored, logged: stored }), 'COMPLETE');
    assert.equal(await verdictOf(t, { stored, logged }), 'PARTIAL');
  });

test('does not bring back a user whose deletion the WAL has lost', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply({ authUserAdd: { name: 'bob', options: { noPassword: true } } }, ...puts(3));
  member.misapply(NO_WRITE, { authUserDelete: { name: 'bob' } });
  member.apply(...puts(3));
  assert.equal((await recover([await member.directory()], {}, plainContext())).verdict, 'PARTIAL');
});
