/** The one pass over the records of the result. It gathers what the rules need, and judges nothing. */
import type { NewestByKey } from '../../check/history.ts';
import { ZeroSuspects } from '../../check/zeroed-values.ts';
import { DamagedCopySearch } from './doubtful-values.ts';
import { HashedRecord } from '../evidence/hashed-puts.ts';
import type { LocatedDamage } from '../evidence/located-damage.ts';
import { NewestIndex } from '../evidence/newest-index.ts';
import { type Anchor, AnchorSearch } from '../evidence/rebuild/anchors.ts';
import { KeyTable } from '../../store/mvcc/key-table.ts';
import type { RecordView } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import type { AuditCase, ProvenSource } from './case.ts';
import { markKeys } from './holes.ts';
import { hashAllSpans, type ScannedWal } from './scans.ts';

/** Layout of a key's record: two words of its hash, and one float. */
const [KEY_WORDS, MOD_REVISION] = [4, 1];

export interface ResultScan {
  zeros: ZeroSuspects;
  /** Returns whether a record has the mod revision that its key has in the result. Only a result with a source has it. */
  isLive: (record: RecordView, bytes: Uint8Array) => boolean;
  /** Set if the walk of the source has made the pass unnecessary. No record then has suspicious zeros. */
  newest?: NewestByKey;
  /** The anchors of each WAL whose history is unproven. */
  anchors: ReadonlyMap<ScannedWal, Anchor[]>;
  /** Only for a result without a source, whose inputs have a WAL. */
  copies?: DamagedCopySearch | undefined;
  /** The comparison with the intact pages of a salvaged database. */
  marks?: KeyTable | undefined;
}

interface ScannedCase extends Pick<AuditCase, 'claim' | 'result' | 'ownWals' | 'pacer'> {
  wals: readonly ScannedWal[];
  source?: ProvenSource | undefined;
  /** The damage of the database that the result was salvaged from. */
  located?: LocatedDamage | undefined;
}

export async function scanResult(audit: ScannedCase): Promise<ResultScan> {
  const { result, wals, ownWals, source, located, pacer } = audit;
  const unplaced = wals.filter((scan) => !ownWals.has(scan));
  const zeros = new ZeroSuspects();
  const history = unplaced.length === 0 ? await source?.tree?.findHistory(result.rows) : undefined;
  const newest = history && new NewestIndex(history, result.rows);
  if (newest?.hasSeenZeros === false) {
    const isLive: ResultScan['isLive'] = ({ main, keyStart, keyEnd }, bytes) => {
      const found = newest.findNewest(bytes, keyStart, keyEnd);
      return found?.main === main && !found.isTombstone;
    };
    return { zeros, isLive, newest, anchors: new Map() };
  }

  const searches: AnchorSearch[] = [];
  for (const scan of unplaced) searches.push(await startAnchorSearch(scan, result.index));
  const copies = source || wals.length === 0 ? undefined : new DamagedCopySearch(await hashAllSpans(wals));
  const [keys, hashed] = [new KeyTable(KEY_WORDS), new HashedRecord()];
  const visit = (record: RecordView, bytes: Uint8Array): void => {
    zeros.add(record, bytes);
    hashed.select(record, bytes);
    for (const search of searches) search.add(record, hashed);
    copies?.add(record, bytes, hashed);
    if (source && !record.isEmpty && keys.find(bytes, record.keyStart, record.keyEnd))
      keys.floats[(keys.at >>> 1) + MOD_REVISION] = record.isTombstone ? 0 : record.main;
  };
  const marks =
    located?.intactRows && (await markKeys({ ...located, intactRows: located.intactRows }, audit, visit));
  if (!marks) await eachRecord(result.rows, { pacer }, (record, { value }) => visit(record, value));
  const isLive: ResultScan['isLive'] = ({ main, keyStart, keyEnd }, bytes) =>
    keys.find(bytes, keyStart, keyEnd, false) && keys.floats[(keys.at >>> 1) + MOD_REVISION] === main;
  const anchors = new Map(unplaced.map((scan, i) => [scan, searches[i]!.anchors()]));
  return { zeros, isLive, anchors, copies, marks };
}

/** Searches among the effective entries of a WAL, up to `index`. */
async function startAnchorSearch({ wal, hashSpans }: ScannedWal, index: number): Promise<AnchorSearch> {
  const hasEntries = wal.firstIndex <= wal.lastIndex;
  const puts = hasEntries ? (await hashSpans()).at(-1)!.puts : [];
  return new AnchorSearch(puts.filter((put) => put.index <= index));
}
