/** The errors for inputs from which the planner can build no state. */
import { CorruptError, RefusedError, ToolError } from '../../errors.ts';
import { describeUnused, isEdited } from '../../store/schema/origin.ts';
import type { ReadableInputs } from './bases.ts';
import type { InputDatabase } from './inputs/database.ts';
import type { Goal } from './replay-to.ts';

export function nothingLeft({
  databases,
  wals,
  derived,
}: ReadableInputs & { derived: readonly InputDatabase[] }): ToolError {
  const reasons = [
    ...derived.map(({ name, origin }) => describeUnused(name, origin!)),
    ...databases.map(
      ({ name, damage }) => `${name} holds no record${damage ? `, and ${damage.message}` : ''}`,
    ),
    ...wals.map(({ wal }) => wal.whyIncomplete ?? 'the WAL has no complete history'),
  ];
  // An edited backup is intact, and is only of another history than the other inputs.
  const Failure = derived.some(({ origin }) => isEdited(origin)) ? RefusedError : CorruptError;
  return new Failure(
    'recover.nothing',
    `nothing can be recovered: ${reasons.join('; ') || 'there is no WAL'}`,
    {
      hint: 'add a backup or the data directory of another member to the inputs',
    },
  );
}

export function compactedAway({ revision, index }: Goal): ToolError {
  const point = revision < Infinity ? `revision ${revision}` : `the state after entry ${index}`;
  return new ToolError('mvcc.compacted', `${point} is compacted or lost in every input`, {
    hint: 'add a backup from before that point to the inputs, with a WAL that reaches it',
  });
}
