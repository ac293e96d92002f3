/**
 * The layer `log` of verify: checks the WAL segments and their CRC chain, the raft snapshots, and that WAL, snapshots
 * and database belong together.
 */
import { basename, join, resolve } from 'node:path';
import { entrySize, listNames, pathExists } from '../base/fs/directory.ts';
import { openFile, readAt, type Source } from '../base/fs/source.ts';
import type { Pacer } from '../base/work/pacer.ts';
import {
  CorruptError,
  type ErrorCode,
  type Finding,
  findingOf,
  type FindingSink,
  type Severity,
  ToolError,
} from '../errors.ts';
import { MEMBER_DIRECTORY } from '../format/datadir.ts';
import { envelope } from '../format/proto/snappb.ts';
import { parseReceivedName, parseSnapName, receivedName } from '../format/snap/file.ts';
import { listSegments, type WalReader } from '../format/wal/reader.ts';
import type { ByteLine } from '../input/byte-line.ts';
import { detectDataVersion, findUnsupportedVersion, newerVersionFinding } from '../datadir/data-version.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import { findStrayEntry, memberDatabasePath, type WalPaths } from '../datadir/paths.ts';
import { readSnap, type Snap } from '../datadir/snap-reader.ts';
import { RESTORE_TERM } from '../datadir/start.ts';
import { endsInFullSegment, missingCommitted, readWal } from '../datadir/wal-reading.ts';
import type { WalScan } from '../datadir/wal-scan.ts';
import { type SchemaState, schemaTraitsOf } from '../store/schema/state.ts';
import { checkPosition, isForeignWal } from './agreement/position.ts';
import { viewForComparison } from './agreement/subject.ts';
import { isCanonical } from './canonical.ts';
import type { ConcurrentWal } from './concurrent-wal.ts';
import type { HistoryCheck } from './history.ts';
import type { Facts } from './report.ts';
import { olderVersionFinding } from './schema.ts';
import { judgeStart, noStart, type StartOutcome } from './start.ts';

export interface WalCheckOptions {
  input: WalPaths;
  /** A scan of the WAL that has already begun. */
  begunScan?: ConcurrentWal | undefined;
  state: SchemaState | undefined;
  sink: FindingSink;
  bytes: ByteLine[];
  facts: Facts;
  pacer: Pacer;
  /** The database, if its records are to be compared with the WAL. */
  source?: Source | undefined;
  /** The finished check of its records. */
  history?: HistoryCheck | undefined;
}

/** Checks the WAL and the raft snapshots. The outcome lists no starts if there is no WAL. */
export async function checkWal(options: WalCheckOptions): Promise<StartOutcome> {
  const { input, begunScan, state, sink, bytes, facts, pacer } = options;
  const { walDir } = input;
  const found = (code: ErrorCode, severity: Severity, message: string, file = walDir, hint?: string): void =>
    sink({ code, severity, where: { file }, message, ...(hint ? { hint } : {}) });

  if (!pathExists(walDir)) {
    checkSnaps(options);
    found(
      'log.start',
      'fatal',
      `there is no WAL at ${walDir}: a server would start a new cluster on this database`,
      walDir,
      'pass --wal-dir if the WAL is elsewhere',
    );
    return { starts: [] };
  }
  const { segments, others } = listSegments(walDir);
  checkOtherNames(others, options, found);
  const { snaps, names, unreadable, skipped } = checkSnaps(options);
  if (segments.length === 0) {
    found(
      'log.start',
      'fatal',
      `there is no segment in ${walDir}: a server would start a new cluster on this database`,
    );
    return { starts: [] };
  }
  const { wal, findings, isDamaged } = await (begunScan?.read(segments, pacer) ??
    readWal(segments, 'check', pacer));
  const newer = newerVersionFinding(undefined, wal, walDir);
  if (newer) {
    sink(newer);
    return { starts: [] };
  }
  for (const finding of findings) sink(finding);
  const isWhole = findings.every(({ severity }) => severity !== 'fatal');
  const scan = { wal, snaps, snapNames: names, isWhole };
  accountLog(wal.reader, bytes);
  const missing = missingCommitted(wal);
  if (missing) found('log.tail', 'lossy', missing);
  if (endsInFullSegment(wal))
    found(
      'log.tail',
      'note',
      'the last segment is full, so a later one with newer writes is probably missing',
    );
  const older = findUnsupportedVersion(state, wal);
  if (older !== undefined) {
    sink(olderVersionFinding(older, walDir));
    addFacts(scan, facts);
    return { starts: [] };
  }
  const compared = await compareDatabase(wal, isDamaged ? { ...options, source: undefined } : options);
  const obstacle = checkLayout(input, found) ?? compared.obstacle;
  checkSnapRecords(scan, input, found);
  reportUnreadable(unreadable, scan, sink);
  addFacts(scan, facts);
  if (obstacle !== undefined) return noStart(obstacle);
  if (!state) return { starts: [] };
  if (compared.ownObstacle !== undefined)
    return { starts: [{ version: detectDataVersion(state, wal), obstacle: compared.ownObstacle }] };
  const start = await judgeStart(scan, state, found, (index) =>
    readReceived(index, { wal, skipped }, options),
  );
  // A start is not proven if etcd opens a file that was not read here, or a WAL that does not fit its database.
  const isForeign = schemaTraitsOf(state).keepsBucketsCurrent && isForeignWal({ schema: state, wal });
  const isProven =
    !isForeign &&
    !others.some((name) => LOOSE_SEGMENT_NAME.test(name)) &&
    (state.consistentIndex ?? 0) <= wal.lastIndex;
  const starts = start.starts.filter((attempt) => isProven || attempt.obstacle !== undefined);
  return { alarms: compared.alarms, ...start, starts };
}

/** Checks the database that came with the raft snapshot at `index`. Returns its schema, or why it is unusable. */
async function readReceived(
  index: number,
  { wal, skipped }: { wal: EffectiveWal; skipped: SkippedFiles },
  { input, pacer }: WalCheckOptions,
): Promise<SchemaState | string> {
  const { checkReceived } = await import('./received-database.ts');
  const snapDir = join(input.memberDir!, 'snap');
  const line = skipped.get(receivedName(index));
  if (line) line.status = 'checked';
  return checkReceived({ snapDir, index, wal, pacer });
}

/** The byte accounting of the files that were not read, by file name. */
type SkippedFiles = Map<string, WalCheckOptions['bytes'][number]>;

type Found = (code: ErrorCode, severity: Severity, message: string, file?: string, hint?: string) => void;

/** Reports a directory entry at which etcd exits before it reads the data, and returns the reason. */
function checkLayout({ memberDir, walDir }: WalPaths, found: Found): string | undefined {
  if (memberDir !== undefined && basename(resolve(memberDir)) !== MEMBER_DIRECTORY) {
    const message = 'etcd reads snap/ and wal/ only in a directory named member, and otherwise starts empty';
    found('log.start', 'note', message, memberDir, 'move both into DATA-DIR/member before starting etcd');
  }
  const { path, obstacle } = (memberDir !== undefined && findStrayEntry(memberDir, walDir)) || {};
  if (obstacle !== undefined)
    found('log.start', 'fatal', `no server can start: ${obstacle}`, path, `move ${path} away`);
  return obstacle;
}

/** The names that etcd accepts. It scans the two numbers, and ignores any text before the last `.wal`. */
const LOOSE_SEGMENT_NAME = /^[0-9a-fA-F]{1,16}-[0-9a-fA-F]{1,16}\.wal(?:.*\.wal)?$/;

function checkOtherNames(others: string[], { input, bytes }: WalCheckOptions, found: Found): void {
  for (const name of others) {
    const path = join(input.walDir, name);
    const size = entrySize(path);
    bytes.push({
      what: name.endsWith('.tmp') ? 'next segment, preallocated' : 'other files',
      bytes: size,
      status: 'skipped',
    });
    if (/^[01]\.tmp$/.test(name)) continue;
    if (LOOSE_SEGMENT_NAME.test(name))
      found('wal.name', 'lossy', `etcd would read ${name} as a segment`, path, 'move it away');
    else if (name.endsWith('.broken'))
      found('log.leftover', 'note', `${name} was set aside by a repair`, path);
    else if (name !== 'lost+found') found('wal.name', 'note', `${name} is not an etcd file`, path);
  }
}

function accountLog(reader: WalReader, bytes: ByteLine[]): void {
  let read = 0;
  let rest = 0;
  for (const { sizeBytes, readBytes } of reader.summaries) {
    read += readBytes;
    rest += sizeBytes - readBytes;
  }
  bytes.push({ what: 'log records', bytes: read, status: 'checked' });
  if (rest > 0) bytes.push({ what: 'log, preallocated or unread', bytes: rest, status: 'skipped' });
}

interface Compared extends Pick<StartOutcome, 'alarms'> {
  /** Description of an entry that no etcd version can apply. */
  obstacle?: string;
  /** Description of an entry that the etcd version of the data cannot apply. */
  ownObstacle?: string;
}

async function compareDatabase(wal: EffectiveWal, options: WalCheckOptions): Promise<Compared> {
  const { state: schema, source, history, facts, pacer } = options;
  if (schema && !source) checkPosition({ schema, wal, sink: options.sink });
  if (!schema || !source) return {};
  const compared: Compared = {};
  const sink: FindingSink = (finding) => {
    if (finding.code === 'agreement.entry') compared.obstacle = finding.message;
    if (finding.code === 'agreement.entry-version') compared.ownObstacle = finding.message;
    options.sink(finding);
  };
  // Loaded on demand: the check of a backup does not need the code that applies entries.
  const { checkAgreement } = await import('./agreement.ts');
  const rows = viewForComparison(source);
  const comparison = await checkAgreement({ file: source.name, rows, history, schema, wal, sink, pacer });
  if (comparison) {
    facts.revisionsAboveCompaction = comparison.revisionCount;
    facts.revisionsCompared = comparison.comparedCount;
    facts.valuesWithoutChecksum &&= comparison.uncoveredRevisions.length;
    facts.keysCompared = comparison.hasComparedAllKeys ? 'all' : 'above compaction';
  }
  return { ...compared, alarms: comparison?.alarms };
}

function checkSnapRecords({ wal, snaps }: WalScan, input: WalPaths, found: Found): void {
  const { records } = wal;
  for (const { name, term, index } of snaps) {
    const path = join(input.memberDir!, 'snap', name);
    const record = records.find((candidate) => candidate.index === index);
    if (!record && term === RESTORE_TERM && wal.segments[0]!.sequence === 0 && wal.lastIndex > index)
      found(
        'snap.orphan',
        'lossy',
        `${name} was written by a restore, but the WAL is from before that restore`,
        path,
      );
    else if (!record && index >= wal.firstIndex)
      found('snap.orphan', 'note', `${name} has no record in the WAL: it was probably left by a crash`, path);
    else if (record && record.term !== term) {
      found(
        'wal.snapshot.mismatch',
        'lossy',
        `${name} has term ${term}, but its record in the WAL has term ${record.term}`,
        path,
      );
    }
  }
}

/** A .snap file that does not decode. */
interface UnreadableSnap {
  index: number;
  finding: Finding;
}

/**
 * Reports .snap files that do not decode. If the WAL covers the index of a file but has no record of it, the file was
 * left by a crash and is reported only as a note.
 */
function reportUnreadable(
  unreadable: UnreadableSnap[],
  { wal: { reader, segments } }: WalScan,
  sink: FindingSink,
): void {
  const begin = segments[0]!.index;
  for (const { index, finding } of unreadable) {
    const isNamed = reader.snapshots.some(({ snapshot }) => snapshot.index === index);
    const message = `${finding.message}: left by a crash, since the WAL has no record of it`;
    sink(isNamed || index < begin ? finding : { ...finding, severity: 'note', message });
  }
}

function checkSnaps({ input, sink, bytes }: WalCheckOptions): {
  snaps: Snap[];
  names: string[];
  unreadable: UnreadableSnap[];
  skipped: SkippedFiles;
} {
  const directory = join(input.memberDir ?? input.walDir, 'snap');
  const names = input.memberDir === undefined ? [] : listNames(directory).reverse();
  const snaps: Snap[] = [];
  const unreadable: UnreadableSnap[] = [];
  const skipped: SkippedFiles = new Map();
  for (const name of names) {
    const path = join(directory, name);
    if (path === memberDatabasePath(input.memberDir!)) continue;
    const size = entrySize(path);
    const parsed = parseSnapName(name);
    if (!parsed) {
      const what = parseReceivedName(name) === undefined ? 'other files' : name;
      bytes.push({ what, bytes: size, status: 'skipped' });
      skipped.set(name, bytes.at(-1)!);
      reportOther(name, path, sink);
      continue;
    }
    bytes.push({ what: 'raft snapshots', bytes: size, status: 'checked' });
    try {
      const snap = readCanonicalSnap(path);
      const { index, term } = snap;
      if (index !== parsed.index || term !== parsed.term) {
        sink({
          code: 'snap.name',
          severity: 'lossy',
          where: { file: path },
          message: `${name} holds term ${term}, index ${index}`,
        });
      }
      snaps.push(snap);
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      unreadable.push({ index: parsed.index, finding: findingOf(error) });
    }
  }
  return { snaps, names, unreadable, skipped };
}

/** Throws unless every byte of the file is as etcd writes it. */
function readCanonicalSnap(path: string): Snap {
  const snap = readSnap(path);
  using source = openFile(path);
  if (!isCanonical(envelope, readAt(source, 0, source.size))) {
    throw new CorruptError('snap.malformed', 'the envelope around the snapshot is not as etcd writes it', {
      where: { file: path, offset: 0 },
    });
  }
  if (snap.storeError) throw snap.storeError;
  return snap;
}

function reportOther(name: string, path: string, sink: FindingSink): void {
  const note = (message: string): void =>
    sink({ code: 'log.leftover', severity: 'note', where: { file: path }, message });
  if (parseReceivedName(name) !== undefined || name === 'lost+found') return;
  if (name.endsWith('.broken')) note(`${name} was set aside because it could not be read`);
  else if (name.startsWith('db.tmp') || name.startsWith('tmp'))
    note(`${name} was left behind by an interrupted run, and may be removed`);
  else note(`${name} is not an etcd file`);
}

function addFacts({ wal: { reader }, snaps }: WalScan, facts: Facts): void {
  if (reader.metadata) {
    facts.memberId = reader.metadata.nodeId.toString(16);
    facts.clusterId = reader.metadata.clusterId.toString(16);
  }
  facts.logEntries = reader.entryCount;
  if (reader.firstIndex !== undefined) facts.logFirstIndex = reader.firstIndex;
  if (reader.lastIndex !== undefined) {
    facts.logLastIndex = reader.lastIndex;
    facts.logLastTerm = reader.lastTerm;
  }
  if (reader.state) facts.logCommit = reader.state.commit;
  if (reader.end) facts.logEnd = reader.end.verdict;
  facts.raftSnapshots = snaps.length;
}
