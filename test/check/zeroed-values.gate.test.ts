/** Stores values with zeros, and checks which of them `verify` and `recover` call damaged. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { verify } from '../../src/check/verify.ts';
import { plainContext } from '../../src/context.ts';
import { recover } from '../../src/recovery/recover.ts';
import { put, remove, type Request } from '../store/apply/state-machine.ts';
import { latin1 } from '../support/bolt-spec.ts';
import { databasePath, SimulatedMember } from '../support/simulated-member.ts';

const KEY = '/registry/configmaps/shop/a';
const [PAGE, END] = ['\0'.repeat(4096), '\0'.repeat(16)];
/** The envelope of an unknown kind, whose body ends in a field of 16 bytes. */
const UNKNOWN_KIND = 'k8s\0\n\x07\n\x02v1\x12\x01X\x12\x12\x12\x10';

/** Returns the keys that `verify` and `recover` name. Without `isLogged`, the WAL begins after the writes. */
async function namedBy(t: TestContext, writes: Request[], { isLogged = false } = {}): Promise<string[][]> {
  const member = await SimulatedMember.start(t);
  member.apply(...writes);
  const firstIndex = isLogged ? 1 : member.lastIndex + 1;
  member.apply(put('later'));
  const dataDir = await member.directory({ firstIndex });
  const { findings } = await verify(dataDir, { isStrict: true });
  const { affected } = await recover([dataDir], {}, plainContext());
  return [
    findings.flatMap(({ severity, where }) => (severity === 'note' ? [] : where.key!)),
    affected.flatMap(({ examples }) => examples.map(({ key }) => latin1(key))),
  ];
}

const DAMAGED = {
  'JSON that ends in zeros': `{"kind":"ConfigMap","data":"${END}`,
  'JSON with a page of zeros': `{"kind":"ConfigMap","data":"ab${PAGE}${PAGE.slice(100)}cd"}`,
  'protobuf that ends in zeros': `k8s\0\n\x02\n\0${END}`,
  'an encrypted value that ends in zeros': `k8s:enc:aescbc:v1:key:data${END}`,
};

for (const [name, value] of Object.entries(DAMAGED))
  test(`names ${name}, unless the WAL confirms it or it is no longer live`, async (t) => {
    assert.deepEqual(await namedBy(t, [put(KEY, value)]), [[KEY], [KEY]]);
    assert.deepEqual(await namedBy(t, [put(KEY, value)], { isLogged: true }), [[], []]);
    for (const later of [put(KEY, '{}'), remove(KEY)])
      assert.deepEqual(await namedBy(t, [put(KEY, value), later]), [[], []]);
  });

test('accepts an unknown kind, fewer zeros, and the zeros of other applications', async (t) => {
  const writes = [put(KEY, UNKNOWN_KIND + END), put(`${KEY}2`, `{${END.slice(1)}`), put('/app/a', `{${END}`)];
  assert.deepEqual(await namedBy(t, writes), [[], []]);
});

test('recovers the object from an input that has an intact copy', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put(KEY, `k8s:enc:aescbc:v1:key:${'data'.repeat(2000)}END`));
  const firstIndex = member.lastIndex + 1;
  member.apply(put('later'));
  const database = Buffer.from(await member.commit());
  const intact = await member.directory({ firstIndex });
  const end = database.indexOf('END') + 3;
  const zeroed = await member.directory({ firstIndex, database: database.fill(0, end - (end % 4096), end) });
  for (const inputs of [
    [zeroed, intact],
    [intact, zeroed],
  ]) {
    const { verdict, base, warnings } = await recover(inputs, {}, plainContext());
    assert.deepEqual([verdict, base.path], ['CONSISTENT', databasePath(intact)]);
    assert.match(warnings.join(), /overwritten with zeros/);
  }
});
