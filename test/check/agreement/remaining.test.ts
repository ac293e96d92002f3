/** Requests that any client can send, and on which etcd exits at each start. Seen in etcd 3.4.23 to 3.7.3. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { ALARM_ACTION } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { VERSIONS } from '../../../src/store/versions.ts';
import { put } from '../../store/apply/state-machine.ts';
import { MEMBER, text } from '../../store/database-builder.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { scratch } from '../../support/scratch.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';

const name = 'n'.repeat(32_769);
const sorted = { requestTxn: { success: [{ requestRange: { key: text('a'), sortTarget: 9 } }] } };
const context = encodeMember({ ...MEMBER, id: 9n, peerUrls: [] });

const REQUESTS: Record<string, [version: string, request: Request | Uint8Array]> = {
  'a user with a long name': ['3.6.0', { authUserAdd: { name, options: { noPassword: true } } }],
  'a role with a long name': ['3.6.0', { authRoleAdd: { name } }],
  'a peer without a URL': ['3.6.0', confChange.encode({ nodeId: 9n, context })],
  'an unknown sort target': ['3.4.0', { txn: { success: [{ requestPut: put('b').put }, sorted] } }],
  'a grant without a permission': ['3.4.0', { authRoleGrantPermission: { name: 'r' } }],
  'an empty alarm': ['3.4.0', { alarm: { action: ALARM_ACTION.activate } }],
};

for (const [title, [version, request]] of Object.entries(REQUESTS))
  test(`reports ${title}, and recovers the state without it`, async (t) => {
    const member = await SimulatedMember.start(t, MEMBER, version);
    member.apply({ authRoleAdd: { name: 'r' } }, put('a'));
    if (version === '3.4.0')
      for (const field of ['storageVersion', 'term', 'confState']) member.backend.delete('meta', text(field));
    member.append(request, request instanceof Uint8Array ? ENTRY_TYPE.confChange : ENTRY_TYPE.normal);
    const dataDir = await member.directory();
    const { findings, starts } = await verify(dataDir);
    const isOfVersion = ['a grant without a permission', 'an empty alarm'].includes(title);
    assert.ok(
      findings.some(({ code }) => code === (isOfVersion ? 'agreement.entry-version' : 'agreement.entry')),
    );
    assert.deepEqual(
      starts.flatMap((start) => (start.obstacle === undefined ? [] : start.version)),
      isOfVersion ? ['3.4'] : VERSIONS,
    );
    const output = join(scratch(t), 'rescued.db');
    const { verdict, revision } = await recoverGraded([dataDir], { output }, plainContext());
    assert.deepEqual([verdict, revision], ['CONSISTENT', 2]);
  });
