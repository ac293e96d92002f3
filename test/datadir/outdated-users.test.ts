/** etcd 3.5 can check a request against an old row of its user. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { verify } from '../../src/check/verify.ts';
import { plainContext } from '../../src/context.ts';
import { put } from '../store/apply/state-machine.ts';
import { MEMBER, text } from '../store/database-builder.ts';
import { recoverGraded } from '../support/graded-recovery.ts';
import { type Request, SimulatedMember, walPath } from '../support/simulated-member.ts';
import { puts } from '../support/workloads.ts';

const addUser = (name: string): Request => ({ authUserAdd: { name, options: { noPassword: true } } });
const makeRoot = (user: string): Request => ({ authUserGrantRole: { user, role: 'root' } });

/** Returns a directory that lacks a put of `ops`, although that user has the role root. `added` was added just before. */
async function withRefusedPut(t: TestContext, version: string, added: string): Promise<string> {
  const member = await SimulatedMember.start(t, MEMBER, version);
  if (version === '3.5.0') member.backend.delete('meta', text('storageVersion'));
  member.apply(...puts(3), addUser('root'), addUser('ops'));
  member.apply(makeRoot('root'), makeRoot('ops'), addUser(added), { authEnable: {} });
  const header = { id: 1n, username: 'ops', authRevision: member.applier.users.revision };
  member.misapply({ ...put('refused'), header });
  member.apply({ ...put('later'), header: { ...header, username: 'root' } });
  return await member.directory();
}

test('neither overrules the database of etcd 3.5, nor trusts its WAL alone', async (t) => {
  const dataDir = await withRefusedPut(t, '3.5.0', 'app');
  const { findings } = await verify(dataDir, {});
  assert.deepEqual(
    findings.filter(({ severity }) => severity !== 'note'),
    [],
  );
  const { verdict, revision } = await recoverGraded([dataDir], {}, plainContext());
  assert.deepEqual({ verdict, revision }, { verdict: 'CONSISTENT', revision: 5 });
  const { losses } = await recoverGraded([walPath(dataDir)], {}, plainContext());
  assert.match(losses.map(({ message }) => message).join(), /against the earlier roles of its user/);
});

for (const [version, added] of [
  ['3.6.0', 'app'],
  ['3.5.0', 'web'],
] as const)
  test(`reports the lost put of etcd ${version} after the addition of user ${added}`, async (t) => {
    const { findings } = await verify(await withRefusedPut(t, version, added), {});
    assert.ok(findings.some(({ code }) => code === 'agreement.lost-write'));
  });
