import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { put, remove } from '../../store/apply/state-machine.ts';
import { runCommand } from '../../support/command.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { compact, puts } from '../../support/workloads.ts';

const exitCodeOf = async (...argv: string[]): Promise<number> => (await runCommand(argv)).exitCode;

/** Returns a member whose database contradicts its WAL below the compaction. */
async function contradicted(t: TestContext, misapply: (member: SimulatedMember) => void): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10), put('gone', 'once'));
  misapply(member);
  member.apply(put('other', 'value'), ...puts(10));
  member.apply(compact(member.revision), put('last', 'value'));
  await member.commit();
  member.apply(put('last', 'again'));
  return await member.directory({ firstIndex: 5 });
}

const FAULTS: Record<string, [key: string, misapply: (member: SimulatedMember) => void]> = {
  'a changed value': ['a', (member) => member.misapply(put('a', 'right'), put('a', 'wrong'))],
  'a missing key': ['a', (member) => member.misapply(put('a', 'right'), put('b', 'right'))],
  'a key that is back': ['gone', (member) => member.misapply(remove('gone'), put('b'))],
};

for (const [name, [key, misapply]] of Object.entries(FAULTS))
  test(`a reader reports ${name} only if it shows that key`, async (t) => {
    const dataDir = await contradicted(t, misapply);
    assert.equal(await exitCodeOf('verify', dataDir), 3);
    assert.equal(await exitCodeOf('kv', 'get', dataDir, key), 3);
    assert.equal(await exitCodeOf('kv', 'history', dataDir, key), 3);
    assert.equal(await exitCodeOf('kv', 'ls', dataDir), 3);
    assert.equal(await exitCodeOf('kv', 'get', dataDir, 'other'), 0);
    assert.equal(await exitCodeOf('member', 'ls', dataDir), 0);
  });

test('a reader of the small buckets reports a role that the WAL has deleted', async (t) => {
  const dataDir = await contradicted(t, (member) => {
    member.apply({ authRoleAdd: { name: 'fired' } });
    member.misapply({ authRoleDelete: { role: 'fired' } });
  });
  assert.equal(await exitCodeOf('auth', 'ls', dataDir), 3);
});

test('shows the records of a key from the database and from the WAL', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a', '1'), put('b', '1'), put('a', '22'));
  const database = await member.commit();
  member.apply(put('b', '22'), put('a', '333'), remove('a'));
  const dataDir = await member.directory({ database });
  const { stdout } = await runCommand(['kv', 'history', dataDir, 'a']);
  assert.deepEqual(stdout.match(/\d+(?= [-+~] a)/g), ['2', '4', '6', '7']);
  assert.equal((await runCommand(['kv', 'get', dataDir, 'a', '--rev', '5'])).stdout, 'a\n22\n');
});
