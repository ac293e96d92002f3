import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import type { VerifyReport } from '../../src/check/report.ts';
import { verify } from '../../src/check/verify.ts';
import { encodeMember } from '../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../src/format/proto/raftpb.ts';
import { ALARM_ACTION, ALARM_TYPE, internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { encodeRevision } from '../../src/store/mvcc/record.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import { grant, put, remove } from '../store/apply/state-machine.ts';
import { MEMBER, text } from '../store/database-builder.ts';
import { type Request, SimulatedMember } from '../support/simulated-member.ts';
import { compact, puts, swap } from '../support/workloads.ts';
import { assertLog } from './directories.ts';

/** Returns a member with `k0` to `k9` at revisions 2 to 11, written by entries 3 to 12. */
async function memberWithKeys(t: TestContext): Promise<SimulatedMember> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10));
  return member;
}

/** Expects the same findings beside a complete WAL and beside a purged one. */
async function assertFindings(member: SimulatedMember, ...expected: RegExp[]): Promise<void> {
  for (const firstIndex of [1, 6]) assertLog(await verify(await member.directory({ firstIndex })), expected);
}

describe('accepts a healthy member', () => {
  const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } });
  const enableAuth: Request[] = [
    { authUserAdd: { name: 'root', options: { noPassword: true } } },
    { authUserGrantRole: { user: 'root', role: 'root' } },
    { authEnable: {} },
  ];
  const compactedRead = [{ requestRange: { key: text('k0'), revision: 2n } }, { requestPut: put('x').put }];
  const histories: Record<string, Request[]> = {
    'a put followed by a transaction that would write the same value': [
      put('lock', 'me'),
      swap('lock', 'me', 0),
    ],
    'a thousand failed transactions on the newest key': [
      compact(11),
      swap('lock', 'me', 0),
      ...Array.from({ length: 1000 }, () => swap('lock', 'you', 1)),
    ],
    'a put that failed because its lease was granted later': [put('a', 'v', 7n), grant(7n)],
    'a put that an alarm rejected': [alarm(ALARM_ACTION.activate), put('a'), alarm(ALARM_ACTION.deactivate)],
    'a put without a user while auth is enabled': [...enableAuth, put('a')],
    'a rejected transaction that a replay would apply': [
      compact(5),
      { txn: { success: compactedRead } },
      put('y'),
    ],
    'a compaction that failed before it succeeded': [compact(13), put('a'), put('b'), compact(13), put('c')],
    'a compaction at a delete': [remove('k', 'l'), compact(12)],
    'a negative lease id': [grant(-5n), put('a', 'v', -5n)],
    'a put that keeps the value': [grant(7n), { put: { key: text('k1'), ignoreValue: true, lease: 7n } }],
    'values larger than the read buffer': [put('a', 'x'.repeat(3 << 20)), put('b', 'y'.repeat(1 << 20))],
  };
  for (const [name, requests] of Object.entries(histories)) {
    test(`with ${name}`, async (t) => {
      const member = await memberWithKeys(t);
      member.apply(...requests);
      await assertFindings(member);
    });
  }

  test('whose next entries repeat its newest writes', async (t) => {
    const member = await memberWithKeys(t);
    for (const request of puts(10)) member.append(request);
    await assertFindings(member);
  });
});

describe('names entry, revision and key of', () => {
  const lost = /agreement.lost-write: entry 14 writes key "k1" after revision 11,/;
  const value = /agreement.content: the value of key "k1" at revision 12 differs from entry 14 /;
  const faults: Record<string, [logged: Request, applied: Request | undefined, expected: RegExp]> = {
    'a changed value': [put('k1', 'a'), put('k1', 'b'), value],
    'a changed value of a transaction': [swap('k1', 'a', 3), put('k1', 'b'), value],
    'a changed lease': [
      put('k1'),
      put('k1', 'v', 7n),
      /the lease of key "k1" at revision 12 differs from entry 14 /,
    ],
    'a changed key': [put('x'), put('y'), /revision 12 \(key "y"\) does not match entry 14 /],
    'a lost put': [put('k1'), undefined, lost],
    'a lost transaction': [swap('k1', 'a', 3), undefined, lost],
    'a lost delete': [remove('k1'), undefined, lost],
  };
  for (const [name, [logged, applied, expected]] of Object.entries(faults)) {
    test(name, async (t) => {
      const member = await memberWithKeys(t);
      member.apply(grant(7n));
      member.misapply(logged, applied);
      await assertFindings(member, expected);
    });
  }

  test('a put that was lost before later writes', async (t) => {
    const member = await memberWithKeys(t);
    member.apply(grant(7n));
    member.misapply(put('k1'));
    member.apply(...puts(10));
    await assertFindings(member, lost);
  });
});

test('counts the writes that etcd would apply again', async (t) => {
  for (const write of [(i: number) => put('k9', `w${i}`), (i: number) => swap('k9', `w${i}`, 11 + i)]) {
    const member = await memberWithKeys(t);
    member.apply(write(0), write(1), write(2));
    member.append(put('later'));
    member.backend.put('meta', text('consistent_index'), encodeIndex(12));
    await assertFindings(member, /^fatal agreement.ahead: etcd would apply 3 writes again: .* entry 15$/);
  }
});

test('reports a revision that a complete WAL does not explain', async (t) => {
  const member = await SimulatedMember.start(t);
  member.misapply(grant(1n), put('stray'));
  member.apply(...puts(5));
  assertLog(await verify(await member.directory()), [
    /^fatal agreement.no-entry: .* revision 2 \(key "stray"\)/,
  ]);
});

test('reports a lost live key below the last compaction, and a lost lease', async (t) => {
  const member = await memberWithKeys(t);
  member.apply(compact(11));
  member.misapply(grant(7n));
  member.backend.delete('key', encodeRevision(4, 0));
  assertLog(await verify(await member.directory()), [
    /key "k2" \(revision 4\) is missing/,
    /lease 0+7 is missing/,
  ]);
});

describe('below the last compaction', () => {
  const long = (text: string): string => text.padEnd(20, '.');
  /** Compacts, and verifies the member beside a WAL that begins at `firstIndex`. */
  async function verifyCompacted(member: SimulatedMember, firstIndex: number): Promise<VerifyReport> {
    member.apply(put('last'), compact(member.revision + 1));
    return verify(await member.directory({ firstIndex }));
  }

  test('names a value that differs from its put, and counts the values from before the WAL', async (t) => {
    const member = await memberWithKeys(t);
    member.misapply(put('k1', 'a'), put('k1', 'b'));
    const report = await verifyCompacted(member, 6);
    assertLog(report, [/agreement.content: key "k1" at revision 12 differs from entry 13 /]);
    assert.equal(report.findings[0]!.where.key, 'k1');
    assert.equal(report.facts.valuesWithoutChecksum, 3);
  });

  test('names a changed key', async (t) => {
    const member = await memberWithKeys(t);
    member.misapply(put('x'), put('y'));
    assertLog(await verifyCompacted(member, 6), [
      /key "y" at revision 12 matches no entry /,
      /key "x" is missing/,
    ]);
  });

  test('zeroed-page-inside-value: names the key beside a large WAL', async (t) => {
    const member = await memberWithKeys(t);
    member.misapply(swap('new', 'abc', 0), put('new', 'a\0c'));
    member.apply(put('big', 'x'.repeat(9 << 20)), remove('big'));
    assertLog(await verifyCompacted(member, 1), [/key "new" at revision 12 differs from entry 13 /]);
  });

  test('names a value in a WAL of conditional updates only', async (t) => {
    const member = await memberWithKeys(t);
    for (let i = 0; i < 9; i++) member.apply(swap(`k${i}`, long(`w${i}`), i + 2));
    member.misapply(swap('k9', long('a'), 11), put('k9', long('b')));
    assertLog(await verifyCompacted(member, 13), [/key "k9" at revision 21 differs from entry 22 /]);
  });

  const alarm = (action: number): Request => ({ alarm: { action, memberId: 1n, alarm: ALARM_TYPE.nospace } });
  const healthy: Record<string, Request[]> = {
    'a failed retry, and a failed update': [swap('a', long('a'), 12), swap('b', long('c'), 13)],
    'a put with a missing lease': [put('b', long('c'), 7n)],
    'puts that an alarm rejected': [
      alarm(ALARM_ACTION.activate),
      put('a', long('a')),
      put('b', long('c')),
      alarm(ALARM_ACTION.deactivate),
    ],
    'a put that keeps a value from before the WAL': [
      put('x'),
      grant(7n),
      { put: { key: text('b'), ignoreValue: true, lease: 7n } },
    ],
    'a put that keeps a value and changes the lease': [
      put('x'),
      grant(7n),
      { put: { key: text('x'), ignoreValue: true, lease: 7n } },
    ],
    'a put in a branch that never runs': [
      { txn: { success: [{ requestPut: put('x').put }], failure: [{ requestPut: put('b').put }] } },
    ],
    'a value that is written again': [put('a', '1'), put('a', '2'), swap('a', '1', 17), swap('a', '3', 17)],
  };
  for (const [name, requests] of Object.entries(healthy)) {
    test(`accepts ${name}`, async (t) => {
      const member = await memberWithKeys(t);
      member.apply(put('a'), put('b'), swap('a', long('a'), 12), swap('b', long('b'), 13));
      const firstIndex = member.lastIndex + 1;
      member.apply(...requests);
      assertLog(await verifyCompacted(member, firstIndex), []);
    });
  }
});

test('reports how many revisions were compared', async (t) => {
  const member = await memberWithKeys(t);
  member.apply(compact(3));
  const { facts } = await verify(await member.directory({ firstIndex: 8 }));
  assert.deepEqual(
    [facts['revisionsCompared'], facts['revisionsAboveCompaction'], facts['keysCompared']],
    [5, 8, 'above compaction'],
  );
});

describe('reports a remaining entry with', () => {
  const context = encodeMember({ ...MEMBER, id: 9n, peerUrls: ['http://other:2380'] });
  const { normal, confChange: change } = ENTRY_TYPE;
  const request = (fields: Request): Uint8Array =>
    internalRaftRequest.encode({ header: { id: 1n }, ...fields });
  const addition = (peerUrls: string[]): Uint8Array =>
    confChange.encode({ nodeId: 9n, context: encodeMember({ ...MEMBER, id: 9n, peerUrls }) });
  const entries: Record<string, [data: Uint8Array, type: number]> = {
    'a request of a newer version': [Uint8Array.of(0xa2, 0x01, 0x00), normal],
    'an unknown type of membership change': [confChange.encode({ type: 9, nodeId: 9n, context }), change],
    'member data that is not JSON': [confChange.encode({ nodeId: 9n, context: text('{') }), change],
    'attributes without content': [request({ clusterMemberAttrSet: { memberId: MEMBER.id } }), normal],
    'attributes of an unknown member': [
      request({ clusterMemberAttrSet: { memberId: 9n, memberAttributes: { name: 'x' } } }),
      normal,
    ],
    'a downgrade without a version': [request({ downgradeInfoSet: { enabled: true, ver: 'x' } }), normal],
    'an invalid cluster version': [request({ clusterVersionSet: { ver: '3.6' } }), normal],
    'an empty operation': [request({ txn: { success: [{ requestPut: put('a').put }, {}] } }), normal],
    'a member without a peer URL': [addition([]), change],
    'a member with an invalid peer URL': [addition(['other']), change],
    'no member data': [confChange.encode({ nodeId: 9n }), change],
    'the data of another member': [confChange.encode({ nodeId: 8n, context }), change],
    'the removal of the last voter': [
      confChange.encode({ type: CONF_CHANGE_TYPE.removeNode, nodeId: MEMBER.id }),
      change,
    ],
  };
  for (const [name, [data, type]] of Object.entries(entries)) {
    test(name, async (t) => {
      const member = await memberWithKeys(t);
      member.append(data, type);
      const report = await verify(await member.directory());
      assertLog(report, [/^fatal agreement.entry: etcd cannot apply entry 13: /]);
      assert.ok(report.starts.every(({ obstacle }) => obstacle !== undefined));
    });
  }
});

describe('for a transaction that deletes all keys, and keeps the value of one,', () => {
  const success = [
    { requestDeleteRange: { key: text('a'), rangeEnd: Uint8Array.of(0) } },
    { requestPut: { key: text('a'), ignoreValue: true } },
  ];
  for (const hasKey of [true, false]) {
    test(hasKey ? 'reports that etcd panics' : 'accepts the entry if the key does not exist', async (t) => {
      const member = await memberWithKeys(t);
      member.append(put(hasKey ? 'a' : 'b'));
      member.append({ txn: { success } });
      const expected = hasKey ? [/^fatal agreement.entry: etcd cannot apply entry 14: /] : [];
      assertLog(await verify(await member.directory()), expected);
    });
  }
});

test('does not say that etcd 3.5 can start on an unknown alarm that etcd 3.4 has logged', async (t) => {
  const member = await SimulatedMember.start(t, MEMBER, '3.4.0');
  const database = await member.commit();
  member.apply({ alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: 5 } });
  const { starts } = await verify(await member.directory({ database }));
  assert.match(starts!.find(({ version }) => version === '3.5')!.obstacle!, /unknown type 5/);
});

test('accepts an alarm of an unknown type, which etcd 3.6 stores', async (t) => {
  const member = await memberWithKeys(t);
  member.apply({ alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: 5 } });
  const { findings, facts } = await verify(await member.directory());
  assert.deepEqual([findings.filter(({ severity }) => severity !== 'note'), facts.alarms], [[], ['5']]);
});
