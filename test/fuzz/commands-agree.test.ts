/** Runs several commands on one simulated, damaged member. None may accept what another one knows to be damaged. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { worstOutcome } from '../../src/check/outcome.ts';
import { verify } from '../../src/check/verify.ts';
import { ToolError } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import { createBundle } from '../../src/commands/bundle/bundle.ts';
import { compareMembers } from '../../src/commands/compare/compare.ts';
import { checkUpgrade } from '../../src/commands/upgrade-check/upgrade-check.ts';
import { editDatabase } from '../../src/commands/edit/edit.ts';
import { recover } from '../../src/recovery/recover.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { UNSYNCED_DISK } from '../support/simulated-member.ts';
import { SEED } from '../support/tier.ts';
import { hasSilentDamage, seemsToEndAt } from './simulation/assumptions.ts';
import type { Moment } from './simulation/cluster.ts';
import { withDamage } from './simulation/draw.ts';
import { drawHistory } from './simulation/history.ts';
import { describeRecovery, type Recovery, runRecovery } from './simulation/recovery.ts';
import { ancestorsOf, stateOf, viewOf } from './simulation/state.ts';

const HISTORY_COUNT = 20;
const TRIES_PER_HISTORY = 25;
const context = plainContext({ disk: UNSYNCED_DISK });

function ignoreToolError(error: unknown): undefined {
  if (!(error instanceof ToolError)) throw error;
}

/** Returns the digest of the keys after an edit that changes none, or undefined if `edit` refuses the member. */
async function editedKeysHash(path: string, folder: string): Promise<string | undefined> {
  const output = join(folder, 'edited.db');
  const edited = await editDatabase(path, { output, changes: { disarm: true } }, context).catch(
    ignoreToolError,
  );
  return edited && stateOf(viewOf(readFileSync(output))).keysHash;
}

/** Returns a sentence for each command that disagrees. */
async function findDisagreements({ folder, paths: [path], result }: Recovery): Promise<string[]> {
  const problems: string[] = [];
  const isGood = worstOutcome([await verify(path!, {})]) === 'good';
  const options = { to: '3.6', quotaBytes: 0, learnersMax: 9 } as const;
  const upgrade = await checkUpgrade(path!, options, context).catch(ignoreToolError);
  if (!isGood && upgrade?.findings.every(({ severity }) => severity === 'note'))
    problems.push('upgrade check accepts it, but verify does not');
  if (isGood && !result) problems.push('verify accepts it, but recover fails');

  const file = join(folder, 'bundle.tar');
  const bundling = createBundle(
    { paths: [path!], to: { file }, container: 'tar', madeWith: 'a test' },
    context,
  );
  const bundled =
    (await bundling.catch(ignoreToolError)) && (await recover([file], { keepTail: true }, context));
  if (bundled && bundled.verdict !== 'PARTIAL' && result?.verdict === 'PARTIAL')
    problems.push('its bundle hides a loss');

  const keysHash = await editedKeysHash(path!, folder);
  if (keysHash && (result?.verdict === 'PARTIAL' || keysHash !== result?.state.keysHash))
    problems.push('edit accepts it, but recover does not prove that state');
  return problems;
}

for (let history = 0; history < HISTORY_COUNT; history++) {
  test(`the commands agree on one member in history ${history}`, async (t) => {
    const moments = await drawHistory(randomFor(SEED, 0, history));
    const folder = join(scratch(t), 'try');
    for (let number = 0; number < TRIES_PER_HISTORY; number++) {
      const random = randomFor(SEED, 1, history, number);
      const member = withDamage(random, random.pick(random.pick(moments).directories));
      const recovery = await runRecovery(folder, [member], { keepsTail: true });
      assert.deepEqual(await findDisagreements(recovery), [], describeRecovery(recovery));
      rmSync(folder, { recursive: true });
    }
  });
}

/** Follows the runbooks: edits the member that `compare` vouches for. Returns a problem if that loses a write. */
async function findLostWrite(
  recovery: Recovery,
  { committed, acknowledged }: Moment,
): Promise<string | undefined> {
  const { folder, paths, inputs } = recovery;
  const report = await compareMembers(paths, context).catch(ignoreToolError);
  if (!report?.completeness?.isComplete) return undefined;
  const { path } = report.ranking[0]!.member;
  const keysHash = await editedKeysHash(path, folder);
  const own = ancestorsOf(inputs[paths.indexOf(path)]!.last);
  const reached = own.find(({ state }) => state.keysHash === keysHash);
  if (!keysHash || (reached && reached.serial >= acknowledged.serial)) return undefined;
  if (reached?.state.keysHash === acknowledged.state.keysHash) return undefined;
  const isExempt = reached
    ? seemsToEndAt(reached, inputs, committed)
    : await hasSilentDamage(recovery, { isCopyIgnored: true });
  return isExempt ? undefined : `compare vouches for ${path}, whose edit ends at entry ${reached?.index}`;
}

for (let history = 0; history < HISTORY_COUNT; history++) {
  test(`compare and edit keep every acknowledged write in history ${history}`, async (t) => {
    const moments = await drawHistory(randomFor(SEED, 0, history));
    const folder = join(scratch(t), 'try');
    for (let number = 0; number < TRIES_PER_HISTORY; number++) {
      const random = randomFor(SEED, 2, history, number);
      const moment = random.pick(moments);
      const members = moment.directories.flatMap((one, i) =>
        i > 0 && random.chance(0.2) ? [] : random.chance(0.4) ? withDamage(random, one) : one,
      );
      const recovery = await runRecovery(folder, members, { keepsTail: true });
      assert.equal(await findLostWrite(recovery, moment), undefined, describeRecovery(recovery));
      rmSync(folder, { recursive: true });
    }
  });
}
