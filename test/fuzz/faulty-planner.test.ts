/** Runs the simulation with deliberate faults in the planner. The audit must still prevent every false exit code 0. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { WalEntry } from '../../src/datadir/effective-wal.ts';
import { InputDatabase } from '../../src/recovery/planner/inputs/database.ts';
import { RecoveryInputs } from '../../src/recovery/planner/inputs/inputs.ts';
import { type AppliedPoint, MergedWal, type TailRule } from '../../src/recovery/planner/inputs/merged-wal.ts';
import { isFull } from '../support/tier.ts';
import { runTries } from './simulation/tries.ts';

const TRY_COUNT = isFull ? 50 : 10;
const FALSE_SUCCESS = /^(?:false-state|wrong-point|ignored-later-input|complete-)/;

/** Installs a fault, and returns the mock that counts its calls. */
type Fault = (t: TestContext) => { mock: { callCount(): number } };

/** Returns a fault that changes the entries which the planner applies. */
function withEntries(change: (entries: Iterable<WalEntry>) => Iterable<WalEntry>, keepTail = false): Fault {
  return (t) => {
    // oxlint-disable-next-line typescript/unbound-method -- It is called with its own `this`.
    const { entriesAfter } = MergedWal.prototype;
    return t.mock.method(
      MergedWal.prototype,
      'entriesAfter',
      function* (this: MergedWal, start: AppliedPoint, rule: TailRule) {
        yield* change(entriesAfter.call(this, start, keepTail ? { ...rule, keepTail } : rule));
      },
    );
  };
}

/** Returns a fault that changes the inputs which the planner sees. */
function withInputs(change: (inputs: RecoveryInputs) => void): Fault {
  return (t) => {
    const read = RecoveryInputs.read.bind(RecoveryInputs);
    return t.mock.method(RecoveryInputs, 'read', async (...args: Parameters<typeof read>) => {
      const inputs = await read(...args);
      change(inputs);
      return inputs;
    });
  };
}

const FAULTS: Record<string, Fault> = {
  'stops one entry early': withEntries((entries) => [...entries].slice(0, -1)),
  'skips every fifth entry': withEntries((entries) => [...entries].filter(({ index }) => index % 5 !== 0)),
  'applies every entry twice': withEntries((entries) => [...entries].flatMap((entry) => [entry, entry])),
  'applies entries that are not committed': withEntries((entries) => entries, true),
  'applies entries across a gap': (t) =>
    t.mock.method(MergedWal.prototype, 'entriesAfter', function (this: MergedWal, { index }: AppliedPoint) {
      return this.entriesIn(index, this.lastIndex);
    }),
  'applies no WAL': (t) => t.mock.method(MergedWal.prototype, 'continues', () => false),
  'takes every WAL to begin with an empty store': (t) =>
    t.mock.getter(MergedWal.prototype, 'isFromStart', function (this: MergedWal) {
      return this.lastIndex > 0;
    }),
  'checks no database': (t) => t.mock.method(InputDatabase.prototype, 'check', () => Promise.resolve(true)),
  'overlooks all inputs but one database and one WAL': withInputs(({ databases, wals }) => {
    databases.splice(1);
    wals.splice(1);
  }),
  'takes a derived backup for an original': withInputs(({ databases, derived }) => {
    databases.push(...derived.splice(0));
    for (const database of databases) database.origin = undefined;
  }),
};

for (const [number, [name, install]] of Object.entries(FAULTS).entries()) {
  test(`claims nothing false if the planner ${name}`, async (t) => {
    const { mock } = install(t);
    for await (const report of runTries(TRY_COUNT, number * TRY_COUNT))
      if (report.faults.some(({ kind, excuse }) => !excuse && FALSE_SUCCESS.test(kind)))
        assert.fail(report.describe());
    assert.ok(mock.callCount() > 0, 'the faulty code was never reached');
  });
}

test('ends if the planner does not check a database with a huge revision', async (t) => {
  FAULTS['checks no database']!(t);
  for await (const { faults, digest } of runTries(1, 2176, 3413996783)) {
    assert.equal(digest, '20d28662', 'the generator draws another case');
    assert.ok(faults.every(({ kind, excuse }) => excuse || !FALSE_SUCCESS.test(kind)));
  }
});
