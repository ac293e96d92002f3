/** Reads the newest rows of a file, a member or a rebuilt history, and reports the damage that shows at once. */
import type { Source } from '../base/fs/source.ts';
import { checkTruncation } from '../check/database.ts';
import { CorruptError, findingOf, type FindingSink } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { checkMetas } from '../format/bolt/meta.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { assertHasRoot, checkLostBuckets, type Database } from '../store/database.ts';
import { decodeMark, FINISHED_KEY, SCHEDULED_KEY } from '../store/mvcc/marks.ts';
import { EMPTY_STORE_REVISION, lastRecordRevision } from '../store/mvcc/newest-revision.ts';
import { LenientView } from './lenient-view.ts';
import type { MemberRows } from './member-state.ts';
import type { Span } from './past-search.ts';

export interface Newest extends Omit<Span, 'takenAtMs'> {
  database: Database<Source>;
  appliedCount: number;
}

export function readNewest(source: MemberRows | Database<Source>, path: string, report: FindingSink): Newest {
  const [member, database] = 'plan' in source ? [source, source.database] : [undefined, source];
  const rows = member ? readMemberRows(member, path, report) : readFileRows(database, report);
  const compactRevision = Math.max(
    ...[SCHEDULED_KEY, FINISHED_KEY].map((key) => readMark(rows, key, report)),
  );
  const revision = Math.max(
    member?.plan.revision ?? lastRecordRevision(new BoltFile(database.source, { report, isReread: true })),
    compactRevision,
    EMPTY_STORE_REVISION,
  );
  const { from = 0, to = 0 } = member?.plan.replay ?? {};
  return { rows, revision, compactRevision, wal: member?.wal, database, appliedCount: to - from };
}

function readMark(rows: BackendView, key: string, report: FindingSink): number {
  const value = rows.get('meta', Buffer.from(key));
  try {
    return value ? decodeMark(value, key) : -1;
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    report(findingOf(error));
    return -1;
  }
}

function readFileRows(database: Database<Source>, report: FindingSink): BackendView {
  checkTruncation(database, report);
  assertHasRoot(database.source, report);
  // With an invalid meta page, the other one may name an older state.
  checkMetas(database.source, database.bolt.metas, report);
  checkLostBuckets(new BoltFile(database.source, { report: () => {} }), report);
  return new LenientView(database.source, report);
}

function readMemberRows(
  { rows, damage, warnings, notes }: MemberRows,
  file: string,
  report: FindingSink,
): BackendView {
  damage.forEach((finding) => report(finding));
  for (const message of [...warnings, ...notes])
    report({ code: 'log.replay', severity: 'note', where: { file }, message });
  return rows;
}
