/** The point at which a recovery refuses a loss. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RefusedError } from '../../src/errors.ts';
import { plainContext } from '../../src/input/context.ts';
import { openInput } from '../../src/input/input.ts';
import { type KnownLosses, openRecovery } from '../../src/ops/recover.ts';
import { SimulatedMember } from '../support/simulated-member.ts';
import { puts } from '../support/workloads.ts';

/** Returns whether the audit had given its verdict when the loss was refused. */
async function isRefusedAfterAudit(dataDir: string): Promise<boolean> {
  using input = await openInput(dataDir, {}, plainContext());
  let hasVerdict = false;
  const refusal = (known: KnownLosses): RefusedError => {
    hasVerdict = 'verdict' in known;
    return new RefusedError('recover.loss', known.losses[0]!.message);
  };
  await assert.rejects(openRecovery([input], { refusal }, input.context), { code: 'recover.loss' });
  return hasVerdict;
}

test('refuses a loss that the planner knows before the audit, and a skipped tail after it', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10));
  const database = await member.commit();
  member.apply(...puts(20));
  assert.equal(await isRefusedAfterAudit(await member.directory({ database, firstIndex: 20 })), false);
  assert.equal(await isRefusedAfterAudit(await member.directory({ database, commit: 20 })), true);
});
