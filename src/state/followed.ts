/** The state that the destination of `backup --follow` stands for, as a reader needs it. */
import type { Context } from '../context.ts';
import type { OpenedInput } from '../input/input.ts';
import { findDestination } from '../input/pieces.ts';
import type { Until } from '../recovery/evidence/until.ts';
import { Judgement } from './judgement.ts';
import type { MemberRows } from './member-state.ts';

export interface FollowedRows extends MemberRows, Disposable {
  /** The backup under the rows. */
  input: OpenedInput;
}

/** Returns undefined unless the path is such a destination, and its pieces count. Throws like `openFollowed`. */
export async function openFollowedRows(
  folder: string,
  until: Until | undefined,
  context: Context,
): Promise<FollowedRows | undefined> {
  const destination = await findDestination(folder, context);
  if (!destination) return undefined;
  const { openFollowed } = await import('../recovery/followed.ts');
  const { openBaseFile } = await import('./member-state.ts');
  const followed = await openFollowed({ folder, destination, until, use: 'read' }, context);
  if (!followed) return undefined;
  const { base, report, rows, facts, wal } = followed;
  return {
    input: base,
    plan: report,
    rows,
    database: openBaseFile(report, facts),
    wal,
    damage: [],
    judgement: new Judgement({ losses: report.losses, keys: [...followed.affectedKeys()] }, folder),
    warnings: report.warnings,
    notes: [],
    assertUnchanged: () => followed.assertUnchanged(),
    [Symbol.dispose]: () => followed[Symbol.dispose](),
  };
}
