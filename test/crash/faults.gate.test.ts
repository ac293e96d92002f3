/**
 * Fails each file operation of every writing command in turn: once, with a full disk from then on, and permanently.
 * A second run must then complete the work. `faulty-disk.ts` describes the fault model.
 */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, describe, test } from 'node:test';
import { inspect } from 'node:util';
import { ToolError } from '../../src/errors.ts';
import { ALLOCATING, type DiskCall, type Fault, faultyDisk, hastyDisk } from '../support/faulty-disk.ts';
import { scratch } from '../support/scratch.ts';
import { CASES_OF_TIER } from './cases.ts';
import { kindOf, openDescriptors, CrashCase } from './judge.ts';
import { Tally } from './tally.ts';

// With a stopped clock no job yields, so the load cannot decide whether a cancelled job still holds a descriptor.
performance.now = () => 0;

const tally = new Tally('faults, by operation that failed and what was left', [
  'old',
  'between',
  'new',
  'new, no error',
]);

/** Returns the faults to inject at one operation. */
function faultsAt({ number: at, operation, bytes }: DiskCall): Fault[] {
  const faults: Fault[] = [{ kind: 'fail once', at }];
  if (bytes) faults.push({ kind: 'fail once', at, isHalf: true });
  // For other operations, a full disk has no effect until the next one that needs space.
  if (ALLOCATING.includes(operation)) faults.push({ kind: 'fill up', at });
  return [...faults, { kind: 'go dead', at }];
}

/** `retried` holds the states from which a second run has already started. */
async function tryFault(
  crashCase: CrashCase,
  fault: Fault,
  call: DiskCall,
  retried: Set<string>,
): Promise<void> {
  const root = crashCase.plant();
  const disk = faultyDisk(fault, { disk: hastyDisk(), onCall: () => crashCase.assertPresent(root) });
  const descriptors = openDescriptors();
  const error: unknown = await crashCase.run(root, disk).then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  assert.equal(openDescriptors(), descriptors, 'descriptors were left open');

  const { stage, leftovers } = await crashCase.judge(root);
  const isNew = stage === crashCase.units.length;
  if (error === undefined) assert.ok(isNew, 'success was reported, but nothing changed');
  else {
    assert.ok(error instanceof ToolError, `threw ${inspect(error)}`);
    assert.doesNotMatch(`${error.message} ${error.where?.file} ${error.hint}`, /etcdkit-\d+-[0-9a-f]{8}/);
    assert.match(
      error.message,
      /: (?:no space left on device|input\/output error)$/,
      `threw ${error.message}`,
    );
  }
  if (fault.kind !== 'go dead') {
    assert.ok(stage === 0 || isNew, `was left half-way, ${stage} of ${crashCase.units.length}`);
    // A file may remain only if its removal failed.
    const isExcused = call.operation === 'remove' && fault.kind === 'fail once';
    if (!isExcused) assert.deepEqual(leftovers, []);
  }
  const state = [stage, ...leftovers.map(kindOf).toSorted()].join('\n');
  if (!retried.has(state)) {
    retried.add(state);
    await crashCase.runAgain(root, { stage, leftovers });
  }
  const column = error === undefined ? 'new, no error' : isNew ? 'new' : stage === 0 ? 'old' : 'between';
  tally.add(`${fault.kind}: ${call.operation}`, column);
  rmSync(root, { recursive: true });
}

describe('a file operation fails', () => {
  after(() => tally.print());
  for (const of of CASES_OF_TIER) {
    test(of.name, async (t) => {
      const crashCase = await CrashCase.of(scratch(t), of);
      const problems: string[] = [];
      const retried = new Set<string>();
      for (const call of crashCase.calls) {
        for (const fault of faultsAt(call)) {
          try {
            await tryFault(crashCase, fault, call, retried);
          } catch (error) {
            problems.push(
              `${JSON.stringify(fault)} ${call.operation} ${call.path}: ${(error as Error).message}`,
            );
          }
        }
      }
      assert.equal(problems.join('\n'), '');
    });
  }
});
