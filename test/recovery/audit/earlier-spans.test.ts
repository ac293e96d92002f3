/** A database with a wrong row, beside a WAL that is damaged between the entry of that row and its end. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/input/context.ts';
import { recover } from '../../../src/ops/recover.ts';
import { put, remove } from '../../store/apply/state-machine.ts';
import { endOf } from '../../support/member-copy.ts';
import { type Request, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

async function verdictOf(t: TestContext, logged: Request, applied: Request): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(put('j0'), put('j8'));
  member.misapply(logged, applied);
  member.apply(...puts(60));
  const dataDir = await member.directory({ cuts: [20] });
  const { file } = endOf(walPath(dataDir));
  const bytes = readFileSync(file);
  writeFileSync(file, bytes.fill('x', bytes.indexOf('k30'), bytes.indexOf('k30') + 1));
  return (await recover([dataDir], {}, plainContext())).verdict;
}

const ROWS: Record<string, [logged: Request, applied: Request]> = {
  'a tombstone': [remove('j8'), remove('j0')],
  'a TTL': [{ leaseGrant: { id: 1n, ttl: 7000n } }, { leaseGrant: { id: 1n, ttl: 2904n } }],
};

for (const [name, [logged, applied]] of Object.entries(ROWS))
  test(`compares ${name} with its entry before the damage`, async (t) => {
    assert.equal(await verdictOf(t, logged, logged), 'COMPLETE');
    assert.equal(await verdictOf(t, logged, applied), 'PARTIAL');
  });
