/** Reads the history of an input as far back as its WAL and its backups allow. */
import type { Context } from '../context.ts';
import { ToolError } from '../errors.ts';
import { describeRanges, type RevisionRange } from '../recovery/evidence/ranges.ts';
import { readSource, type State, type StateOptions, type OpenedSource } from './state.ts';

export interface HistoryOptions extends StateOptions {
  /** The first revision that the caller reads. */
  firstRevision?: number | undefined;
  /** The last one. */
  lastRevision?: number | undefined;
}

/** A state from which the caller is to read the records of some revisions. */
export interface HistoryPart extends RevisionRange {
  state: State;
  /** Whether it is the newest part, which ends at the revision of its state. */
  isLast: boolean;
}

/**
 * Passes the parts of the history to `read`, the oldest first, until it returns false. Without `backups` there is one.
 * A note names each gap, before the part that has only the surviving records of those revisions. Throws like `readState`.
 */
export async function readHistory(
  path: string,
  options: HistoryOptions,
  context: Context,
  read: (part: HistoryPart) => Promise<boolean>,
): Promise<void> {
  const { backups, firstRevision = 0, lastRevision } = options;
  await readSource(path, options, context, async (source) => {
    const atPoint = await source.open();
    const lacksHistory = ({ compactRevision }: State): boolean =>
      backups !== undefined && compactRevision > Math.max(firstRevision, 1);
    const newest = lacksHistory(atPoint) ? await openLongest(source, atPoint, firstRevision) : atPoint;
    let first = 0;
    const readPart = (state: State, last: number): Promise<boolean> => {
      const gap = {
        first: Math.max(first, firstRevision, 2),
        last: Math.min(state.compactRevision - 1, last),
      };
      if (backups !== undefined && gap.first <= gap.last) reportGap(gap, state);
      const part = { state, first, last, isLast: state === newest };
      first = last + 1;
      return read(part);
    };
    if (lacksHistory(newest)) {
      const { openBackupsWithin } = await import('./past.ts');
      const lacking = { first: Math.max(firstRevision, 2), last: newest.compactRevision - 1 };
      for await (const past of openBackupsWithin(source.input, lacking, source.pastRequest)) {
        const state = await source.openPast(past, past.plan.revision);
        const isRead = await readPart(state, Math.min(state.revision, lacking.last));
        await state.shown.reportAll();
        past.assertUnchanged();
        if (!isRead) return;
      }
    }
    if (lastRevision && lastRevision <= newest.revision)
      for (const { shown } of [atPoint, newest]) shown.endAt(lastRevision);
    await readPart(newest, newest.revision);
  });
}

/** Returns the same state with the longest history that the WAL leads to. */
async function openLongest(source: OpenedSource, state: State, firstRevision: number): Promise<State> {
  const until = { revision: Math.max(firstRevision, 1) };
  const past = await source.findPast({ until, isWhole: true }).catch((error: unknown) => {
    if (!(error instanceof ToolError) || !['mvcc.compacted', 'agreement.cluster'].includes(error.code))
      throw error;
  });
  const isLonger = past !== undefined && past.compactRevision < state.compactRevision;
  return isLonger ? await source.openPast(past, state.pointRevision) : state;
}

function reportGap(gap: RevisionRange, { path, report }: State): void {
  const message = `the history has a gap: no input has every change of ${describeRanges([gap])}`;
  report({ code: 'mvcc.compacted', severity: 'note', where: { file: path }, message });
}
