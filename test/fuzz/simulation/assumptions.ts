/**
 * Decides whether one of the two assumptions of `recover` excuses a wrong result. It uses the known damage, and never
 * the report.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { latin1 } from '../../../src/base/bytes/order.ts';
import { verify } from '../../../src/check/verify.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { changesAccess } from '../../../src/datadir/cluster-log.ts';
import { BUCKETS } from '../../../src/store/schema/buckets.ts';
import {
  damagedBytes,
  hasDamage,
  type Input,
  isDamaged,
  PAGE_SIZE,
  type RecordSpan,
  type SimulatedFile,
} from './files.ts';
import type { Recovery } from './recovery.ts';
import { ancestorsOf, newestOf, type TrueEntry, viewOf } from './state.ts';

const segmentsOf = ({ files }: Input): SimulatedFile[] => files.filter(({ kind }) => kind === 'segment');

/** Returns the records of a segment, and whether each has survived. */
function recordsOf(segment: SimulatedFile): Array<RecordSpan & { isIntact: boolean }> {
  const content = damagedBytes(segment);
  return segment.records!.map((record) => {
    const { start, end } = record;
    return {
      ...record,
      isIntact: content?.subarray(start, end).equals(segment.bytes.subarray(start, end)) === true,
    };
  });
}

function survivingEntries(segment: SimulatedFile): TrueEntry[] {
  return recordsOf(segment).flatMap(({ entry, isIntact }) => (entry && isIntact ? entry : []));
}

/** Returns whether the WAL ends as a stop or a torn write can leave it, whatever it has lost. */
function endsCleanly(input: Input): boolean {
  const all = segmentsOf(input);
  const segments = all.slice(0, all.findLastIndex((file) => !hasDamage(file, 'missing')) + 1);
  const segment = segments.at(-1);
  if (!segment) return false;
  const records = segments.flatMap(recordsOf);
  const lastEntry = records.findLastIndex(({ entry, isIntact }) => entry && isIntact);
  const lastIntact = records.findLastIndex(({ isIntact }) => isIntact);
  if (records.slice(lastEntry + 1, lastIntact).some(({ entry }) => entry)) return false;
  const end = recordsOf(segment).findLast(({ isIntact }) => isIntact)?.end;
  if (end === undefined) return false;
  const content = damagedBytes(segment)!;
  if (hasDamage(segment, 'cut')) return content.subarray(end).every((byte) => byte === 0);
  const isTorn = segment.damage?.some(
    ({ kind, offset, bytes }) => kind !== 'flipped' && offset + bytes.length > end,
  );
  return end === content.length || isTorn === true;
}

/** Returns the committed entries that intact records and undamaged files show. */
export function shownEntries(input: Input, committed: ReadonlySet<TrueEntry>): TrueEntry[] {
  if (input.lossyState) return [];
  const entries = input.files.flatMap((file) => {
    if (file.records) return survivingEntries(file);
    return file.entry && !isDamaged(file) ? file.entry : [];
  });
  return entries.filter((entry) => committed.has(entry));
}

/** Returns the highest index that intact records and undamaged databases show to be committed. */
function shownCommit({ kind, files }: Input): number {
  if (kind !== 'directory') return Infinity;
  const indexes = files.flatMap((file) => {
    if (file.records) return recordsOf(file).flatMap(({ commit, isIntact }) => (isIntact ? commit : []));
    return file.entry && !isDamaged(file) ? file.entry.index : [];
  });
  return Math.max(0, ...indexes);
}

/** Returns the newest committed entry that the input holds, or whose loss it shows. */
export function reachOf(input: Input, committed: ReadonlySet<TrueEntry>): TrueEntry | undefined {
  if (input.lossyState) return undefined;
  const isRolledBack = input.files[0]!.damage?.some(
    ({ kind, offset }) => kind === 'stale' && offset < 2 * PAGE_SIZE,
  );
  if (input.kind !== 'directory') return input.kind === 'database' && isRolledBack ? undefined : input.last;
  if (endsCleanly(input)) return newestOf(shownEntries(input, committed));
  let entry: TrueEntry | undefined = input.last;
  while (entry && !committed.has(entry)) entry = entry.parent;
  return entry;
}

/**
 * Returns whether the WALs of a majority end cleanly without an entry after `entry`, and no input shows that such an
 * entry is committed.
 */
export function seemsToEndAt(
  entry: TrueEntry,
  inputs: readonly Input[],
  committed: ReadonlySet<TrueEntry>,
): boolean {
  const ids = new Set(inputs.filter(endsCleanly).map(({ memberId }) => memberId));
  for (const input of inputs) {
    const later = shownEntries(input, committed).filter(({ serial }) => serial > entry.serial);
    if (later.some(({ index }) => index <= shownCommit(input))) return false;
    if (later.length > 0) ids.delete(input.memberId);
  }
  return entry.voters.filter((id) => ids.has(id)).length > entry.voters.length / 2;
}

/**
 * Returns whether damage has changed rows that no checksum and no second copy cover, in a database that still passes
 * its own checks. With `isCopyIgnored`, second copies do not count. With `isSalvage`, a file with zeroed or cut pages
 * has also lost its SHA-256, and the records that an altered one would contradict.
 */
export async function hasSilentDamage(
  { folder, inputs }: Pick<Recovery, 'folder' | 'inputs'>,
  { isCopyIgnored = false, isSalvage = false } = {},
): Promise<boolean> {
  for (const file of inputs.flatMap(({ files }) => files)) {
    const hasHoles = isSalvage && hasDamage(file, 'zeroed', 'cut');
    const isHidden = (code: string): boolean => hasHoles && ['mvcc.history', 'mvcc.tombstone'].includes(code);
    // A backup that is cut has lost its SHA-256.
    const isUnprotected =
      file.kind === 'backup' ? hasHoles || hasDamage(file, 'cut') : file.kind === 'database';
    if (!isUnprotected || hasDamage(file, 'missing')) continue;
    // A stale meta page selects an older tree, in which other bytes matter.
    const staleMetas = (file.damage ?? []).filter(
      ({ kind, offset }) => kind === 'stale' && offset < 2 * PAGE_SIZE,
    );
    for (const damage of file.damage ?? []) {
      if (damage.kind === 'cut' || damage.offset < 2 * PAGE_SIZE) continue;
      const content = damagedBytes({ ...file, damage: [...staleMetas, damage] })!;
      const path = join(folder, 'probe.db');
      writeFileSync(path, content.subarray(0, content.length - (content.length % PAGE_SIZE)));
      const { findings } = await verify(path, { isStrict: true });
      if (findings.some(({ severity, code }) => severity !== 'note' && !isHidden(code))) continue;
      const [before, after] = [rowsOf(damagedBytes({ ...file, damage: staleMetas })!), rowsOf(content)];
      const changed = [...new Set([...before.keys(), ...after.keys()])].filter(
        (name) => before.get(name) !== after.get(name),
      );
      const isCovered = (name: string): boolean =>
        name.startsWith('key/') &&
        hasSecondCopy({ was: before.get(name), is: after.get(name), file }, inputs);
      if (changed.some((name) => isCopyIgnored || !isCovered(name))) return true;
    }
  }
  return false;
}

function rowsOf(file: Uint8Array): Map<string, string> {
  const view = viewOf(file);
  const rows = BUCKETS.flatMap((bucket) =>
    Array.from(view.scan(bucket), ({ key, value }) => [`${bucket}/${latin1(key)}`, latin1(value)] as const),
  );
  return new Map(rows);
}

interface ChangedRecord {
  was: string | undefined;
  is: string | undefined;
  file: SimulatedFile;
}

/**
 * Returns whether an undamaged database has the live record, or a WAL has the write of its lost or changed value. A lost
 * write contradicts its entry only if the inputs show that etcd did not refuse it.
 */
function hasSecondCopy({ was, is, file }: ChangedRecord, inputs: readonly Input[]): boolean {
  if (was === undefined) return false;
  const record = keyValue.decode(Buffer.from(was, 'latin1'));
  const key = latin1(record.key);
  const live = file.entry?.state.keys.get(key);
  if (!live?.startsWith(`${record.modRevision},`)) return false;
  const start = was.indexOf(latin1(record.value));
  const frameOf = (row: string): string => row.slice(0, start) + row.slice(start + record.value.length);
  const isInValue = is === undefined || frameOf(is) === frameOf(was);
  const isWrite = ({ state, parent }: TrueEntry): boolean =>
    state.keys.get(key) === live && parent?.state.keys.get(key) !== live;
  const lineage = ancestorsOf(file.entry);
  const mayBeRefused =
    is === undefined &&
    lineage.slice(0, lineage.findIndex(isWrite)).some(changesRights) &&
    !inputs.some((input) => hasCompleteWal(input, lineage));
  return inputs.some(
    ({ kind, files }) =>
      kind !== 'result' &&
      kind !== 'edited' &&
      files.some((other) => {
        if (isDamaged(other) || other.kind === 'snapshot') return false;
        if (other.records) return isInValue && !mayBeRefused && survivingEntries(other).some(isWrite);
        return other.entry?.history === file.entry!.history && other.entry.state.keys.get(key) === live;
      }),
  );
}

/** Returns whether an entry asks to change the alarms or the permissions. The database shows only their last state. */
function changesRights({ type, data }: TrueEntry): boolean {
  return type === ENTRY_TYPE.normal && changesAccess(internalRaftRequest.decode(data));
}

/** Returns whether the WAL holds all of `lineage`, which begins with the empty store. */
function hasCompleteWal(input: Input, lineage: readonly TrueEntry[]): boolean {
  const entries = new Set(segmentsOf(input).flatMap(survivingEntries));
  return lineage.every((entry) => entries.has(entry) && entry.history === lineage[0]!.history);
}

/**
 * Returns whether an entry of a later history cannot be told from an ancestor of `result`. Below the compaction
 * of `result`, only the keys that are still live can contradict it.
 */
export function looksLikeAncestor({ history, state }: TrueEntry, result: TrueEntry): boolean {
  if (history === result.history) return false;
  const hasSameKeys = (other: TrueEntry): boolean =>
    other.state.revision === state.revision && isDeepStrictEqual(other.state.keys, state.keys);
  if (state.revision >= result.state.compactRevision) return ancestorsOf(result).some(hasSameKeys);
  const fieldsOf = (record = ''): number[] => record.split(',', 3).map(Number);
  return [...result.state.keys].every(([key, record]) => {
    const [modified, created, version] = fieldsOf(record) as [number, number, number];
    const [, createdBefore, versionBefore] = fieldsOf(state.keys.get(key));
    if (modified <= state.revision) return state.keys.get(key) === record;
    return created > state.revision || (created === createdBefore && version > versionBefore!);
  });
}
