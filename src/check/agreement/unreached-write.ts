/**
 * Searches the free pages for the writes that follow the newest revision. These entries have usually failed. But a stale
 * page can lose a write together with the key that it compares, and only the record then shows that it succeeded.
 */
import { readMetas } from '../../format/bolt/meta.ts';
import {
  eachPageOutsideValues,
  isReadableLeaf,
  type PagedFile,
  withOverflow,
} from '../../format/bolt/page-scan.ts';
import type { RequestOp } from '../../format/proto/rpcpb.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { RecordView } from '../../store/mvcc/record.ts';
import type { AlignmentInput } from './alignment.ts';
import { type Description, lostWrite } from './last-write.ts';
import { toStoredChange, keyOfChange, type StoredChange } from './revisions.ts';
import type { Subject } from './subject.ts';
import { canProduce, flatten, REVOCATION, decodeV3Request, toWriteOp } from './writes.ts';

/** Number of applied entries that are searched, from the last one. */
const SEARCHED_ENTRIES_MAX = 10_000;

/** Returns a finding if a page holds the next revision, and only an applied entry can have written it. */
export async function findUnreachedWrite(
  { rows, wal, pacer }: Subject,
  input: AlignmentInput,
): Promise<Description | undefined> {
  const { revision, entries } = input;
  const first = firstWithoutRevision(input);
  if (first === undefined || !(rows instanceof BoltView)) return undefined;
  const { source } = rows;
  const change = await scanFirstChange(revision + 1, { source, pageSize: readMetas(source).pageSize, pacer });
  if (!change) return undefined;
  for (const entry of wal.entries({ after: first - 1, upTo: Infinity }, 'backward')) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const op = decodeWrite(entry);
    if (!op || !flatten(op).some((part) => canProduce(part, [change], 'exact'))) continue;
    // A commit that never finished leaves the records of later entries.
    if (entry.index > entries.upTo) return undefined;
    if (op !== REVOCATION) return lostWrite({ index: entry.index, key: keyOfChange(change), revision });
  }
  return undefined;
}

const decodeWrite = (entry: WalEntry): RequestOp | undefined => toWriteOp(decodeV3Request(entry));

/** Returns the index of the first applied write after that of the newest revision, if there is one. */
function firstWithoutRevision({ wal, entries, revisions, revision }: AlignmentInput): number | undefined {
  const newest = revisions.changesAt(revision);
  const after = Math.max(entries.after, entries.upTo - SEARCHED_ENTRIES_MAX);
  let first: number | undefined;
  for (const entry of wal.entries({ ...entries, after }, 'backward')) {
    const op = decodeWrite(entry);
    if (!op || op === REVOCATION) continue;
    if (canProduce(op, newest, 'exact')) break;
    first = entry.index;
  }
  return first;
}

/** Returns a record of the revision from any leaf. */
async function scanFirstChange(revision: number, file: PagedFile): Promise<StoredChange | undefined> {
  const record = new RecordView();
  let found: StoredChange | undefined;
  await eachPageOutsideValues(file, undefined, (head) => {
    if (found || !isReadableLeaf(head)) return;
    const leaf = withOverflow(head, head.count, file);
    for (let i = 0; !found && i < leaf.count; i++) {
      if (record.decodeRevision(leaf.bytes, leaf.keyStart(i), leaf.keySize(i))) return;
      if (record.main !== revision) continue;
      const value = leaf.value(i).slice();
      if (!record.decodeValue(value, 0, value.length)) found = toStoredChange(record, value);
    }
  });
  return found;
}
