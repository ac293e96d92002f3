/** Runs every writing command in a child process that kills itself before one of its file operations. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, describe, test } from 'node:test';
import { type DiskCall, type Fault } from '../support/faulty-disk.ts';
import { scratch } from '../support/scratch.ts';
import { CASES } from './cases.ts';
import { inParallel, startVictim } from './child.ts';
import { kindOf, CrashCase } from './judge.ts';
import { Tally } from './tally.ts';

const tally = new Tally('kills, by the operation that was to come', ['old', 'between', 'new']);
const leftovers = new Tally('what they left beside', ['times']);

/**
 * Selects the operations to kill at. Before the first rename or link nothing is visible, and "go dead" in
 * `faults.gate.test.ts` covers each step, so the first and last operation of each kind suffice. All later ones are used,
 * and all of a transaction in place.
 */
function sampled(calls: readonly DiskCall[]): DiskCall[] {
  const isVisible = ({ operation }: DiskCall): boolean => operation === 'rename' || operation === 'link';
  const hidden = calls.slice(0, Math.max(0, calls.findIndex(isVisible)));
  const isEnd = (call: DiskCall): boolean => {
    const alike = hidden.filter(({ operation }) => operation === call.operation);
    return call === alike[0] || call === alike.at(-1);
  };
  return [...hidden.filter(isEnd), ...calls.slice(hidden.length)];
}

function faultsAt(calls: readonly DiskCall[]): Array<{ fault: Fault; call: DiskCall }> {
  return sampled(calls).flatMap((call) => {
    const at = call.number;
    const kill = { fault: { kind: 'kill' as const, at }, call };
    return ['write', 'startCopy'].includes(call.operation)
      ? [kill, { fault: { ...kill.fault, isHalf: true }, call }]
      : [kill];
  });
}

async function kill(crashCase: CrashCase, fault: Fault, call: DiskCall): Promise<void> {
  const root = crashCase.plant();
  const { ending } = startVictim({ case: crashCase.case.name, root, fault });
  const { signal, stderr } = await ending;
  assert.equal(signal, 'SIGKILL', `was not killed: ${stderr}`);
  const judgement = await crashCase.judge(root);
  await crashCase.runAgain(root, judgement);

  const { stage } = judgement;
  const row = `${call.operation}${'isHalf' in fault ? ', half done' : ''}`;
  tally.add(row, stage === 0 ? 'old' : stage === crashCase.units.length ? 'new' : 'between');
  for (const leftover of judgement.leftovers) leftovers.add(kindOf(leftover), 'times');
  rmSync(root, { recursive: true });
}

describe('the process is killed', () => {
  after(() => {
    tally.print();
    leftovers.print();
  });
  for (const of of CASES.filter(({ isVariant }) => !isVariant)) {
    test(of.name, async (t) => {
      const crashCase = await CrashCase.of(scratch(t), of);
      const problems: string[] = [];
      await inParallel(faultsAt(crashCase.calls), async ({ fault, call }) => {
        try {
          await kill(crashCase, fault, call);
        } catch (error) {
          problems.push(
            `${JSON.stringify(fault)} ${call.operation} ${call.path}: ${(error as Error).message}`,
          );
        }
      });
      assert.equal(problems.join('\n'), '');
    });
  }
});
