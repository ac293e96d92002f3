/**
 * Opens a consistent, read-only state of an input. For a backup or database, this is the file's content. For a stopped
 * member, it includes entries that are only in the WAL. For a running member, it is the last committed transaction. The
 * input is never written or locked. Damage is reported, and the remaining data stays readable.
 * The SHA-256 of a backup is checked beside the read, and a mismatch is the last finding.
 */
import { isThere } from '../base/fs/directory.ts';
import type { Source } from '../base/fs/source.ts';
import { argument, sh, type ShellText } from '../base/text/shell.ts';
import { Pacer } from '../base/work/pacer.ts';
import { withVerify } from '../check/advice.ts';
import { checkTruncation } from '../check/database.ts';
import {
  CorruptError,
  type ErrorCode,
  type Finding,
  findingOf,
  type FindingSink,
  isDataError,
  ToolError,
  UnsupportedError,
} from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { checkMetas } from '../format/bolt/meta.ts';
import { openConsistentCopy } from '../input/consistent-copy.ts';
import type { Context } from '../context.ts';
import { type InputOptions, openInput, type OpenedInput } from '../input/input.ts';
import { type InputPaths, recognise } from '../datadir/paths.ts';
import type { BackendView } from '../store/backend/backend.ts';
import {
  assertHasRoot,
  assertUnchanged,
  checkLostBuckets,
  type Database,
  openDatabase,
} from '../store/database.ts';
import { DigestCheck } from '../store/digest-check.ts';
import { AtRevision } from '../store/mvcc/at-revision.ts';
import { assertHeldRevision } from '../store/mvcc/held-revision.ts';
import type { KeyEntry } from '../store/mvcc/key-directory.ts';
import { valueOf } from '../store/mvcc/key-value.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { decodeMark, FINISHED_KEY, SCHEDULED_KEY } from '../store/mvcc/marks.ts';
import { EMPTY_STORE_REVISION, lastRecordRevision } from '../store/mvcc/newest-revision.ts';
import { encodeRevision } from '../store/mvcc/record.ts';
import { ORIGIN_KEY, originOf } from '../store/schema/origin.ts';
import { type MemberPlan } from './member-state.ts';
import { LenientView } from '../replay/lenient-view.ts';
import type { Until } from '../replay/until.ts';
import type { ShownPart } from '../replay/shown-records.ts';

export interface StateOptions extends Pick<InputOptions, 'takesNewest'> {
  /** The words that name `revision` in a hint. Defaults to `--rev`. */
  revisionFlag?: string;
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  /**
   * Revision to read. 0 or undefined means the newest. If the revision is unavailable, reading fails with
   * `mvcc.compacted` or `mvcc.future`.
   */
  revision?: number | undefined;
  /** Point to read at, instead of `revision`. */
  until?: Until | undefined;
  /** Path of a Kubernetes EncryptionConfiguration. Values that it has a key for are decrypted. */
  encryptionConfig?: string | undefined;
  /** Whether to leave out the check of the SHA-256. Only a caller that also runs `verify` on the input sets it. */
  isVerified?: boolean | undefined;
  /** The part that the caller reads. For a member, only that is compared with the WAL, and scans may leave out the rest. */
  shown?: ShownPart | undefined;
  /** Receives each finding once. */
  report: FindingSink;
}

/** Location of a value. */
export type StoredAt = Pick<KeyEntry, 'modRevision' | 'sub' | 'valueAt' | 'valueSize'>;

export class State {
  readonly path: string;
  readonly input: InputPaths;
  /** Display name of the database, for findings that do not pass through {@link report}. */
  readonly databaseName: string;
  readonly database: Database<Source>;
  /** Rows of all buckets. Bucket `key` excludes records above `revision`. */
  readonly rows: BackendView;
  /** The same rows, up to the newest revision. */
  readonly newestRows: BackendView;
  /** Whether etcd runs on the input. */
  readonly isLive: boolean;
  /** Whether a partial recovery has written the input, so that keys may be missing or old. */
  readonly isPartial: boolean;
  /** The flags that a suggested command needs to read the same input, each with a leading space. */
  readonly inputFlags: ShellText;
  readonly revision: number;
  /** Newest stored revision, even if an older one was requested. */
  readonly newestRevision: number;
  /** Compaction revision, or −1 if never compacted. */
  readonly compactRevision: number;
  /** Number of WAL entries applied on top of the database. */
  readonly appliedFromLog: number;
  /**
   * Receives the findings of code that reads this state. Duplicates are dropped, and findings are held back until the
   * input is known to be unchanged.
   */
  readonly report: FindingSink;
  /** Returns the first finding so far that is more than a note. */
  readonly firstDamage: () => Finding | undefined;
  /**
   * Throws `backup.changing` if the input has changed, and otherwise releases the findings that were held back.
   * `readState` calls it at the end.
   */
  readonly settle: () => void;
  /**
   * Waits for the SHA-256 of a backup, and reports a mismatch. `readState` calls it at the end, so only a reader that
   * acts on {@link firstDamage} needs it.
   */
  readonly checkDigest: () => Promise<void>;

  constructor(fields: Omit<State, 'readValue' | 'valueParts'>) {
    this.path = fields.path;
    this.input = fields.input;
    this.databaseName = fields.databaseName;
    this.database = fields.database;
    this.rows = fields.rows;
    this.newestRows = fields.newestRows;
    this.isLive = fields.isLive;
    this.isPartial = fields.isPartial;
    this.inputFlags = fields.inputFlags;
    this.revision = fields.revision;
    this.newestRevision = fields.newestRevision;
    this.compactRevision = fields.compactRevision;
    this.appliedFromLog = fields.appliedFromLog;
    this.report = fields.report;
    this.firstDamage = fields.firstDamage;
    this.settle = fields.settle;
    this.checkDigest = fields.checkDigest;
  }

  /** Returns the value of a live key. */
  readValue(entry: KeyEntry): Uint8Array {
    const [only = new Uint8Array()] = this.valueParts(entry, Infinity);
    return only;
  }

  /** Yields a value in parts of `size` bytes to bound memory use. Each part is valid until the next is read. */
  *valueParts(entry: StoredAt, size: number): Generator<Uint8Array, void> {
    const { valueAt, valueSize, modRevision, sub } = entry;
    if (valueAt < 0) {
      const row = this.rows.get('key', encodeRevision(modRevision, sub));
      const value = row ? valueOf(row) : new Uint8Array();
      for (let at = 0; at < value.length; at += size) yield value.subarray(at, at + size);
      return;
    }
    const buffer = new Uint8Array(Math.min(size, valueSize));
    for (let at = 0; at < valueSize; at += size) {
      const part = buffer.subarray(0, Math.min(size, valueSize - at));
      this.database.source.readInto(valueAt + at, part);
      yield part;
    }
  }
}

/** Opens the state and passes it to `read`. Throws `backup.changing` if the input changes while it is read. */
export async function readState<T>(
  path: string,
  options: StateOptions,
  context: Context,
  read: (state: State) => Promise<T>,
): Promise<T> {
  using input = await openInput(path, options, context);
  return await input.withDisplayPaths(readOpenedState(input, options, read));
}

/**
 * Like `readState`, but for an input that is already open. If `isWalIgnored` is set, only the database of a member is
 * read, without its WAL.
 */
export async function readOpenedState<T>(
  input: OpenedInput,
  { isWalIgnored, ...options }: StateOptions & { isWalIgnored?: boolean },
  read: (state: State) => Promise<T>,
): Promise<T> {
  const { damage, context } = input;
  const report = input.withDisplayPaths(options.report);
  const files = isWalIgnored ? recognise(input.files.database) : input.files;
  const path = isWalIgnored ? input.withDisplayPaths(files.database) : input.name;
  const isLive = input.isLocked();
  const copy = isLive && !hasDigest(files) ? await openConsistentCopy(files.database, context) : undefined;
  // A concurrent writer can cause false findings, so they are held back until the input is known to be unchanged.
  const findings = new Damage(copy || files.kind === 'backup' ? report : undefined);
  const member =
    files.walDir !== undefined && !isLive ? await tryMember(input, options, findings) : undefined;
  using opened = member ?? withoutWal(copy ?? openDatabase(files.database));
  const { database } = opened;
  // The planner has checked the SHA-256 of a member's database.
  using digest = options.isVerified || member ? undefined : new DigestCheck(database);
  const checkDigest = async (): Promise<void> => {
    await digest?.report((finding) => {
      opened.assertUnchanged();
      findings.add(finding);
    }, context.signal);
  };
  const settle = (): void => {
    opened.assertUnchanged();
    findings.release(report);
  };
  try {
    const state = await openState(
      {
        path,
        input: files,
        databaseName: input.withDisplayPaths(files.database),
        database,
        member,
        isLive,
        settle,
        checkDigest,
      },
      options,
      findings,
      context,
    );
    damage.forEach(findings.add);
    const result = await read(state);
    await checkDigest();
    settle();
    return result;
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    opened.assertUnchanged();
    damage.forEach(findings.add);
    await checkDigest();
    findings.release(report);
    throw findings.first ? inDamaged(error, path) : error;
  }
}

/** Returns whether the input is a backup. Another reader may lock one, and a copy would lack the SHA-256. */
function hasDigest({ kind, database: path }: InputPaths): boolean {
  if (kind !== 'backup') return false;
  using database = openDatabase(path);
  return database.trailer !== undefined;
}

/** Plans the state of a stopped member. If it has a database but no state, reports the reason to `damage` and returns undefined. */
async function tryMember(
  input: OpenedInput,
  { shown, until }: StateOptions,
  damage: Damage,
): Promise<MemberPlan | undefined> {
  // A single file needs no planner, so it is loaded only here.
  const { planMember } = await import('./member-state.ts');
  const { signal, progress } = input.context;
  try {
    // The search for a point reads other keys too.
    return await planMember(
      [input],
      { shown: until ? undefined : shown },
      new Pacer({ signal, progress: progress?.(`reading ${input.name}`, { isPreparation: true }) }),
    );
  } catch (error) {
    if (!isDataError(error) || error instanceof UnsupportedError || !isThere(input.files.database))
      throw error;
    const message = `the database is shown without its WAL: ${error.message}`;
    damage.add({ code: 'log.tail', severity: 'lossy', where: { file: input.files.walDir! }, message });
    return undefined;
  }
}

function withoutWal(database: Database): Pick<MemberPlan, 'database' | 'assertUnchanged'> & Disposable {
  return {
    database,
    assertUnchanged: () => assertUnchanged(database),
    [Symbol.dispose]: () => database.close(),
  };
}

/** Error codes for data that was not found. If the file is damaged, such an error may be caused by the damage. */
const ABSENCES: readonly ErrorCode[] = [
  'mvcc.compacted',
  'mvcc.future',
  'kube.registry',
  'kube.not-found',
  'bolt.not-found',
];

function inDamaged(error: ToolError, path: string): unknown {
  if (!ABSENCES.includes(error.code)) return error;
  const message = `${error.message}, as far as the damaged file can be read`;
  return withVerify(new CorruptError(error.code, message, error), path, error);
}

/** Maximum number of findings held back. */
const HELD_MAX = 1000;

/** Deduplicates findings and optionally holds them back. */
class Damage {
  readonly #seen = new Set<string>();
  readonly #report: FindingSink | undefined;
  readonly #held: Finding[] = [];
  /** The first finding that is more severe than a note. */
  first: Finding | undefined;

  /** If `report` is undefined, findings are buffered until {@link release} is called. */
  constructor(report: FindingSink | undefined) {
    this.#report = report;
  }

  readonly add: FindingSink = (finding) => {
    const { code, where, message } = finding;
    const name = `${code} ${where.offset ?? message}`;
    if (this.#seen.has(name)) return;
    this.#seen.add(name);
    if (finding.severity !== 'note') this.first ??= finding;
    if (this.#report) this.#report(finding);
    else if (this.#held.length < HELD_MAX) this.#held.push(finding);
  };

  release(report: FindingSink): void {
    for (const finding of this.#held.splice(0)) report(finding);
  }
}

type Opening = Pick<
  State,
  'path' | 'input' | 'databaseName' | 'database' | 'isLive' | 'settle' | 'checkDigest'
> & {
  member: MemberPlan | undefined;
};

async function openState(
  { path, input, databaseName, database, member, isLive, settle, checkDigest }: Opening,
  { revision: asked = 0, revisionFlag = '--rev', until, encryptionConfig, walDir }: StateOptions,
  damage: Damage,
  context: Context,
): Promise<State> {
  const stored = member ? readMemberRows(member, path, damage) : readFileRows(database, damage);
  const rows =
    encryptionConfig === undefined
      ? stored
      : (await import('../replay/decrypted-view.ts')).decryptedView(stored, encryptionConfig, damage.add);
  const compactRevision = Math.max(
    ...[SCHEDULED_KEY, FINISHED_KEY].map((key) => readMark(rows, key, damage)),
  );
  const current = Math.max(
    member?.plan.revision ??
      lastRecordRevision(new BoltFile(database.source, { report: damage.add, isReread: true })),
    compactRevision,
    EMPTY_STORE_REVISION,
  );
  const origin =
    stored.get('meta', Buffer.from(ORIGIN_KEY)) &&
    originOf(
      schemaOfView(stored, path, () => {}),
      current,
    );
  const isPartial = origin?.isLossy === true;
  if (isPartial) context.notice?.(`${path} comes from a partial recovery, so keys may be missing or old`);
  if (origin?.isNewer) context.notice?.(`${path} is in doubt: ${origin.doubt}`);
  const inputFlags = sh`${context.inputFlags ?? ''}${walDir === undefined ? '' : sh` --wal-dir ${argument(walDir)}`}`;
  const pacer = new Pacer({ signal: context.signal });
  const point =
    until &&
    (await (
      await import('../replay/until.ts')
    ).resolveInMember(
      until,
      { rows: stored, revision: current, compactRevision, pacer },
      { wal: member?.wal, path: isLive ? 'STOPPED-MEMBER' : path, inputFlags },
    ));
  if (point && !('revision' in until)) context.notice?.(`reading at ${point.message}`, 'routine');
  const revision = point?.revision ?? asked;
  assertHeldRevision(revision, {
    current,
    compactRevision,
    flag: until ? '--until' : revisionFlag,
    input: isLive ? undefined : path,
    inputFlags,
  });
  const replay = member?.plan.replay;
  const isPast = revision !== 0 && revision < current;
  return new State({
    path,
    input,
    databaseName,
    database,
    rows: isPast ? new AtRevision(rows, revision) : rows,
    newestRows: rows,
    isLive,
    isPartial,
    inputFlags,
    revision: isPast ? revision : current,
    newestRevision: current,
    compactRevision,
    appliedFromLog: replay ? replay.to - replay.from : 0,
    report: damage.add,
    firstDamage: () => damage.first,
    settle,
    checkDigest,
  });
}

function readMark(rows: BackendView, key: string, damage: Damage): number {
  const value = rows.get('meta', Buffer.from(key));
  try {
    return value ? decodeMark(value, key) : -1;
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    damage.add(findingOf(error));
    return -1;
  }
}

function readFileRows(database: Database<Source>, { add }: Damage): BackendView {
  checkTruncation(database, add);
  assertHasRoot(database.source, add);
  // With an invalid meta page, the other one may name an older state.
  checkMetas(database.source, database.bolt.metas, add);
  checkLostBuckets(new BoltFile(database.source, { report: () => {} }), add);
  return new LenientView(database.source, add);
}

function readMemberRows(
  { rows, damage, warnings, notes }: MemberPlan,
  file: string,
  { add }: Damage,
): BackendView {
  damage.forEach(add);
  for (const message of [...warnings, ...notes])
    add({ code: 'log.replay', severity: 'note', where: { file }, message });
  return rows;
}
