/** Merges the keys of two states into pairs, in byte order. */
import { ascending } from '../../base/bytes/order.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { type KeyDirectoryOptions, KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { TouchedKeys } from './touched-keys.ts';

/** The entries of one key in both states. An entry is undefined if the key does not exist there. */
export interface MatchedKey {
  before: KeyEntry | undefined;
  after: KeyEntry | undefined;
}

/** A source of records and the options for reading it. */
export interface DiffReading extends KeyDirectoryOptions {
  rows: Pick<BackendView, 'scan'>;
}

/** Memory limit for each of the two key directories: half the usual limit. */
const MEMORY_MAX = 32 << 20;

/** The keys that may differ between two states. */
export interface KeyPairs {
  pairs: Iterable<MatchedKey>;
  /** Number of keys that are identical in both states and omitted from `pairs`. */
  untouchedCount: number;
}

type UsePairs<T> = (pairs: KeyPairs) => Promise<T>;

/** Passes the key pairs of two states to `use` and returns its result. */
export async function pairStates<T>(before: DiffReading, after: DiffReading, use: UsePairs<T>): Promise<T> {
  return await withDirectory(before, (old) =>
    withDirectory(after, (now) => use({ pairs: matchKeys(old.live(), now.live()), untouchedCount: 0 })),
  );
}

/**
 * Like `pairStates`, but compares two revisions of one file. It first reads the records after `revision` to learn which
 * keys changed, and then reads the older records of those keys.
 */
export async function pairRevisions<T>(
  { rows, filter: isSelected = () => true, ...options }: DiffReading,
  revision: number,
  use: UsePairs<T>,
): Promise<T> {
  const next = encodeRevision(revision + 1, 0);
  const touched = new TouchedKeys();
  // Checksums are not computed. A value must be read only if its old and new versions have the same size. That is rare,
  // so reading those values is cheaper than computing a checksum of every value.
  const later: DiffReading = {
    ...options,
    isDigested: false,
    rows: { scan: (bucket) => rows.scan(bucket, { from: next }) },
    filter: (bytes, record) => {
      if (!isSelected(bytes, record)) return false;
      touched.touch(bytes, record);
      return true;
    },
  };
  const older: DiffReading = {
    ...options,
    isDigested: false,
    rows: { scan: (bucket) => rows.scan(bucket, { to: next }) },
    filter: (bytes, record) => isSelected(bytes, record) && touched.isTouched(bytes, record),
  };
  return await withDirectory(later, (changes) =>
    withDirectory(older, (old) =>
      use({
        pairs: selectLive(matchKeys(old.entries(), changes.entries())),
        untouchedCount: touched.untouchedCount,
      }),
    ),
  );
}

function* selectLive(pairs: Iterable<MatchedKey>): Generator<MatchedKey, void> {
  for (const { before, after } of pairs) {
    const [old, now] = [before, after].map((entry) => (entry?.isDeleted ? undefined : entry));
    if (old || now) yield { before: old, after: now };
  }
}

async function withDirectory<T>(
  { rows, ...options }: DiffReading,
  use: (directory: KeyDirectory) => Promise<T>,
): Promise<T> {
  using directory = await KeyDirectory.read(rows, { memoryMax: MEMORY_MAX, isDigested: true, ...options });
  return await use(directory);
}

type Entries = Iterator<KeyEntry, void>;

function* matchKeys(left: Entries, right: Entries): Generator<MatchedKey, void> {
  let [before, after] = [takeNext(left), takeNext(right)];
  while (before || after) {
    const order = before && after ? ascending(before.key, after.key) : before ? -1 : 1;
    yield { before: order <= 0 ? before : undefined, after: order >= 0 ? after : undefined };
    if (order <= 0) before = takeNext(left);
    if (order >= 0) after = takeNext(right);
  }
}

const takeNext = (entries: Entries): KeyEntry | undefined => entries.next().value ?? undefined;
