import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { plainContext } from '../../../src/context.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { compact, puts, swap } from '../../support/workloads.ts';

/** Returns a compacted member without a record of the key `gone`. Its WAL holds only `requests` and later entries. */
async function directoryOf(t: TestContext, earlier: Request[], requests: Request[]): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(...earlier, ...puts(3));
  const firstIndex = member.lastIndex;
  member.apply(put('before', 'the lost record'), ...requests, put('after', 'the lost record'));
  member.apply(compact(member.revision));
  const rows = Array.from(member.backend.scan('key'), ({ key, value }) => [
    Buffer.from(key),
    Buffer.from(value),
  ]);
  for (const [key, value] of rows)
    if (Buffer.from(keyValue.decode(value!).key).equals(text('gone'))) member.backend.delete('key', key!);
  await member.commit();
  member.apply(put('last', 'commit'));
  return await member.directory({ firstIndex });
}

async function damageIn(dataDir: string): Promise<string> {
  const { findings } = await verify(dataDir);
  return findings.flatMap(({ severity, message }) => (severity === 'note' ? [] : message)).join('\n');
}

describe('reports a missing key after', () => {
  const cases: Record<string, Request[]> = {
    'a put': [put('gone')],
    'a put with a lease that still exists': [grant(7n), put('gone', 'v', 7n)],
    'a creation and an update': [swap('gone', 'a', 0), swap('gone', 'b', 6)],
    'a put that follows a deletion': [put('gone'), remove('g', 'h'), put('gone', 'again')],
  };
  for (const [name, requests] of Object.entries(cases)) {
    test(name, async (t) => {
      const dataDir = await directoryOf(t, [], requests);
      assert.match(await damageIn(dataDir), /^key "gone" is missing/);
      assert.equal((await recover([dataDir], {}, plainContext())).verdict, 'PARTIAL');
    });
  }
});

describe('accepts the absence of a key after', () => {
  const revoke = { leaseRevoke: { id: 7n } };
  const cases: Record<string, [earlier: Request[], requests: Request[]]> = {
    'its deletion': [[], [put('gone'), remove('gone')]],
    'the deletion of a range': [[], [put('gone'), remove('g', 'h')]],
    'the revocation of its lease': [[], [grant(7n), put('gone'), put('gone', 'v', 7n), revoke]],
    'a put whose lease was granted later': [[], [put('gone', 'v', 7n), grant(7n)]],
    'a failed update': [[], [swap('gone', 'v', 3)]],
    'a creation that found a leased key': [
      [],
      [grant(7n), put('gone', 'v', 7n), swap('gone', 'v', 0), revoke],
    ],
    'a creation that found a leased key from before the WAL': [
      [grant(7n), put('gone', 'v', 7n)],
      [swap('gone', 'v', 0), revoke],
    ],
  };
  for (const [name, [earlier, requests]] of Object.entries(cases))
    test(name, async (t) => assert.equal(await damageIn(await directoryOf(t, earlier, requests)), ''));
});
