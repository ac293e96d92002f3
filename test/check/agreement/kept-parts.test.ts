import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { keyValue, type KeyValue } from '../../../src/format/proto/mvccpb.ts';
import { COMPARE_TARGET } from '../../../src/format/proto/rpcpb.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { grant, put } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { compact, puts } from '../../support/workloads.ts';

interface Case {
  request: Request;
  damage: Partial<KeyValue>;
  message: RegExp;
  isCompacted?: boolean;
}

const keepValue = { put: { key: text('k'), ignoreValue: true, lease: 7n } };
const CASES: Record<string, Case> = {
  'a kept value': {
    request: keepValue,
    damage: { value: text('fifth') },
    message: /^the value of key "k" changes at revision \d+, although its entry keeps it$/,
  },
  'a kept lease': {
    request: { put: { key: text('k'), value: text('second'), ignoreLease: true } },
    damage: { lease: 7n },
    message: /^the lease of key "k" changes at revision \d+, although its entry keeps it$/,
  },
  'a kept value below the compaction': {
    request: keepValue,
    damage: { value: text('fifth') },
    message: /^key "k" at revision \d+ differs from entry \d+ of the WAL$/,
    isCompacted: true,
  },
};

async function directoryOf(t: TestContext, { request, damage, isCompacted }: Case): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(grant(6n), grant(7n), put('k', 'older'), put('k', 'first', 6n), request);
  const position = encodeRevision(member.revision, 0);
  member.apply(...puts(3));
  if (isCompacted) {
    // The WAL is too large to be replayed as a whole.
    for (let i = 0; i < 9; i++) member.apply(put('large', 'x'.repeat(2 ** 20)));
    member.apply(compact(member.revision));
  }
  const record = keyValue.decode(member.backend.get('key', position)!);
  member.backend.put('key', position, keyValue.encode({ ...record, ...damage }));
  await member.commit();
  member.apply(put('last', 'commit'));
  return await member.directory();
}

test('accepts a put that keeps its value and sets a negative lease', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(grant(-4n), put('k', 'first'), { put: { key: text('k'), ignoreValue: true, lease: -4n } });
  assert.equal((await verify(await member.directory())).verdict, 'GOOD');
});

test('accepts a change before the WAL, although a failed put of the WAL matches it', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(grant(6n), put('k', 'a'), put('k', 'a', 6n));
  const firstIndex = member.lastIndex + 1;
  const requestPut = { key: text('k'), value: text('a'), ignoreLease: true };
  const compare = [{ key: text('k'), target: COMPARE_TARGET.mod, modRevision: 2n }];
  member.apply({ txn: { compare, success: [{ requestPut }] } }, ...puts(3));
  assert.equal((await verify(await member.directory({ firstIndex }))).verdict, 'GOOD');
});

for (const [name, one] of Object.entries(CASES)) {
  test(`reports damage in ${name}`, async (t) => {
    const dataDir = await directoryOf(t, one);
    const { findings } = await verify(dataDir);
    assert.match(findings.find(({ severity }) => severity !== 'note')?.message ?? '', one.message);
  });

  test(`accepts ${name} that is intact`, async (t) => {
    const { verdict } = await verify(await directoryOf(t, { ...one, damage: {} }));
    assert.equal(verdict, 'GOOD');
  });
}
