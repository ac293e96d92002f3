/** `kv history`: lists the stored versions of a key or of all keys with a prefix. */
import { latin1 } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { CorruptError } from '../../errors.ts';
import type { State } from '../../state/state.ts';
import type { Pair } from '../../store/backend/backend.ts';
import { keyFilter } from '../../store/mvcc/key-directory.ts';
import { decodeMark, FINISHED_KEY } from '../../store/mvcc/marks.ts';
import { encodeRevision, type RecordView } from '../../store/mvcc/record.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { scanOf } from '../../store/mvcc/store.ts';
import { selectRange } from '../../ui/key-range.ts';
import { type KeyJson, keyJson } from '../../base/text/key-text.ts';
import type { ItemOptions } from '../../ui/options.ts';
import { shownKeyParts } from '../../inspect/keys/shown-key.ts';
import { PreviousRecords } from './previous.ts';
import {
  type DecryptionOptions,
  readInputHistory,
  type KeyReadOptions,
  type RevisionOptions,
} from '../../ui/state-options.ts';
import { toLeaseId } from '../../inspect/keys/stored-key.ts';
import type { ValueChangeJson } from '../../ui/value-change-json.ts';
import type { ValueChange } from '../../inspect/value-diff/values.ts';

/** The options of `kvHistory`. */
export interface KvHistoryOptions extends KeyReadOptions, RevisionOptions, DecryptionOptions {
  /** Selects all keys that begin with the key. An empty key selects all keys. */
  prefix?: boolean | undefined;
  /** Compares each version with the one before it. */
  diff?: boolean | undefined;
  /** First revision. Defaults to the oldest that is retained. */
  fromRev?: number | undefined;
  /** Last revision. Defaults to the latest. */
  toRev?: number | undefined;
}

/** A new version or a deletion of a key. */
export interface KvHistoryItem extends KeyJson {
  /** Revision of the change. */
  revision: number;
  /** Position of the change within its transaction. */
  sub: number;
  /** Kind of the change. After `delete`, the following fields are null. */
  operation: 'create' | 'update' | 'delete';
  /** Revision at which the key was created. */
  createRevision: number | null;
  /** Number of writes since the key was created. */
  version: number | null;
  /** Size of the value. */
  sizeBytes: number | null;
  /** Id of the lease that the key is attached to. */
  leaseId: string | null;
  /** Number of earlier versions that a compaction has removed. */
  compactedVersionCount: number | null;
  /** Differences from the previous version, if they were requested and that version is still stored. */
  values: ValueChangeJson[] | null;
}

/** An item whose differences are not yet in the form of JSON. */
export type HistoryEvent = Omit<KvHistoryItem, 'values'> & { values?: ValueChange[] };

export interface HistorySummary {
  eventCount: number;
  /** Compaction revision, or −1 if never compacted. */
  compactRevision: number;
}

/** Passes on each event in revision order. Throws the same errors as `readState`. */
export async function kvHistory(
  path: string,
  key: string,
  options: KvHistoryOptions & ItemOptions<HistoryEvent>,
  context: Context,
): Promise<HistorySummary> {
  const { fromRev = 0, toRev = Infinity, onItem } = options;
  const shown = scanOf(selectRange(key, options));
  const isWanted = keyFilter(shown);
  const diffValues = options.diff
    ? (await import('../../inspect/value-diff/values.ts')).diffValues
    : undefined;
  const summary = { eventCount: 0, compactRevision: Infinity };
  const listed = new ListedVersions(options.backups !== undefined);
  await readInputHistory(path, { ...options, shown }, context, async ({ state, ...part }) => {
    const [first, last] = [Math.max(fromRev, part.first), Math.min(toRev, part.last)];
    const previous = diffValues && new PreviousRecords(state);
    const compacted = finishedCompaction(state);
    const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('reading') });
    summary.compactRevision = Math.min(summary.compactRevision, state.compactRevision);
    let isRead = true as boolean | Promise<boolean>;
    await eachRecord(
      state.rows,
      { pacer, report: state.report },
      (record, row) => {
        if (record.isEmpty || !isWanted(row.value, record.keyStart, record.keyEnd)) return true;
        if (record.main >= first) {
          summary.eventCount++;
          const event = describeRecord(record, row, compacted);
          listed.subtractFrom(event);
          const value = row.value.subarray(record.valueStart, record.valueEnd);
          state.shown.see({ modRevision: record.main, sub: record.sub }, value);
          const earlier = event.operation === 'update' ? previous?.before(record, row) : undefined;
          if (diffValues && earlier)
            event.values = diffValues(
              { size: earlier.valueSize, parts: earlier.value },
              { size: value.length, parts: shownKeyParts(value) },
            );
          isRead = onItem(event);
        }
        previous?.note(record, row);
        return isRead;
      },
      // Value diffs need the previous version, which may be older than the first revision.
      { from: encodeRevision(diffValues ? 0 : first, 0), to: encodeRevision(last + 1, 0) },
    );
    return (await isRead) && last < toRev;
  });
  return summary;
}

/** Remembers the last listed version of each key, because a backup can have the versions that a later input has compacted. */
class ListedVersions {
  readonly #byKey: Map<string, Pick<HistoryEvent, 'createRevision' | 'version'>> | undefined;

  constructor(hasBackups: boolean) {
    this.#byKey = hasBackups ? new Map() : undefined;
  }

  subtractFrom(event: HistoryEvent): void {
    const { key, createRevision, version } = event;
    const last = this.#byKey?.get(key);
    if (event.compactedVersionCount && last?.createRevision === createRevision)
      event.compactedVersionCount -= last.version!;
    if (version === null) this.#byKey?.delete(key);
    else this.#byKey?.set(key, { createRevision, version });
  }
}

/**
 * Returns the revision of the last finished compaction, or −1 if there is none. At or below that revision, each key has
 * at most one record.
 */
function finishedCompaction({ rows }: State): number {
  try {
    const mark = rows.get('meta', Buffer.from(FINISHED_KEY));
    return mark ? decodeMark(mark, FINISHED_KEY) : -1;
  } catch (error) {
    // The damage was already reported when the state was opened.
    if (error instanceof CorruptError) return -1;
    throw error;
  }
}

const NO_VERSION = {
  createRevision: null,
  version: null,
  sizeBytes: null,
  leaseId: null,
  compactedVersionCount: null,
};

function describeRecord(record: RecordView, { value }: Pair, compacted: number): HistoryEvent {
  const { main: revision, sub, version, createRevision } = record;
  const { key, keyBase64 } = keyJson(latin1(value, record.keyStart, record.keyEnd));
  if (record.isTombstone) return { key, keyBase64, revision, sub, operation: 'delete', ...NO_VERSION };
  return {
    key,
    keyBase64,
    revision,
    sub,
    operation: version === 1 ? 'create' : 'update',
    createRevision,
    version,
    sizeBytes: record.valueEnd - record.valueStart,
    leaseId: toLeaseId(record.lease),
    compactedVersionCount: revision <= compacted ? version - 1 : 0,
  };
}
