/**
 * Opens a consistent, read-only state of an input. For a backup or database, this is the file's content. For a stopped
 * member, it includes entries that are only in the WAL. For a running member, it is the last committed transaction. The
 * input is never written or locked. Damage is reported, and the remaining data stays readable.
 * The SHA-256 of a backup is checked beside the read, and a mismatch is the last finding.
 */
import { isThere } from '../base/fs/directory.ts';
import type { Source } from '../base/fs/source.ts';
import { option, sh, type ShellText } from '../base/text/shell.ts';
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
import type { Keyring } from '../format/kube/encryption.ts';
import type { IncludedFiles } from '../input/included-files.ts';
import { openConsistentCopy } from '../input/consistent-copy.ts';
import type { Context } from '../context.ts';
import { inputDisplayName, type InputOptions, type OpenedInput, openInput } from '../input/input.ts';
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
import type { MemberPlan, MemberRows } from './member-state.ts';
import type { Span } from './past-search.ts';
import type { Past } from './past.ts';
import { LenientView } from './lenient-view.ts';
import type { Until } from '../recovery/evidence/until.ts';
import type { ShownPart } from '../recovery/evidence/shown-records.ts';
import { disposableList } from '../base/closing.ts';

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
  /** A backup or a folder of backups, in which a compacted point is searched. A folder as the input is its own. */
  backups?: string | undefined;
  /**
   * Reads the newest state with the history since a backup in `backups`: the newest, or the one that holds `since`, or
   * else the oldest that the WAL continues. Fails with `mvcc.compacted` if the WAL reaches back to none.
   */
  history?: { since: Until | undefined } | undefined;
  /** Path of a Kubernetes EncryptionConfiguration. Values that it has a key for are decrypted. */
  encryptionConfig?: string | undefined;
  /**
   * Receives the keys that the input includes, and decrypts with them, unless `encryptionConfig` is set. States that are
   * compared share it, so that both are decrypted alike.
   */
  includedKeys?: Keyring | undefined;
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
  /** The same without `--backups`, for a command that takes no point. */
  readonly ownFlags: ShellText;
  readonly revision: number;
  /** Newest stored revision, even if an older one was requested. */
  readonly newestRevision: number;
  /** Compaction revision, or −1 if never compacted. */
  readonly compactRevision: number;
  /** The backup on which the state was rebuilt, if the input has compacted it. */
  readonly base: Past['base'];
  /** The option of this name, for a state that is compared with this one. */
  readonly includedKeys: Keyring | undefined;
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
    this.ownFlags = fields.ownFlags;
    this.revision = fields.revision;
    this.newestRevision = fields.newestRevision;
    this.compactRevision = fields.compactRevision;
    this.base = fields.base;
    this.includedKeys = fields.includedKeys;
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
  const isFolder = options.backups === undefined && input.name !== inputDisplayName(path);
  const backups = isFolder ? path : options.backups;
  const reading = readOpenedState(input, { ...options, backups, isFolder }, read);
  return await (backups === undefined ? input : context.names).withDisplayPaths(reading);
}

/**
 * Like `readState`, but for an input that is already open. If `isWalIgnored` is set, only the database of a member is
 * read, without its WAL.
 */
export async function readOpenedState<T>(
  input: OpenedInput,
  { isWalIgnored, isFolder, ...options }: StateOptions & { isWalIgnored?: boolean; isFolder?: boolean },
  read: (state: State) => Promise<T>,
): Promise<T> {
  const { damage, context } = input;
  const { backups, history } = options;
  const report = (backups === undefined ? input : context.names).withDisplayPaths(options.report);
  const files = isWalIgnored ? recognise(input.files.database) : input.files;
  const path = isWalIgnored ? input.withDisplayPaths(files.database) : input.name;
  const isLive = input.isLocked();
  const copy = isLive && !hasDigest(files) ? await openConsistentCopy(files.database, context) : undefined;
  // A concurrent writer can cause false findings, so they are held back until the input is known to be unchanged.
  const findings = new Damage(copy || files.kind === 'backup' ? report : undefined);
  const member =
    files.walDir !== undefined && !isLive ? await tryMember(input, options, findings) : undefined;
  using opened = member ?? withoutWal(copy ?? openDatabase(files.database));
  // The planner has checked the SHA-256 of a member's database.
  using digest = options.isVerified || member ? undefined : new DigestCheck(opened.database);
  using pasts = disposableList<Past>();
  // Without a copy, the database of a running member is not read if a backup and its WAL can replace it.
  const isBypassed = isLive && !copy && backups !== undefined && files.walDir !== undefined;
  const assertSourcesUnchanged = (): void => {
    for (const source of isBypassed ? pasts : [opened, ...pasts]) source.assertUnchanged();
  };
  const checkDigest = async (): Promise<void> => {
    await digest?.report((finding) => {
      assertSourcesUnchanged();
      findings.add(finding);
    }, context.signal);
  };
  const settle = (): void => {
    assertSourcesUnchanged();
    findings.release(report);
  };
  try {
    const opening = {
      path,
      input: files,
      databaseName: input.withDisplayPaths(files.database),
      isLive,
      settle,
      checkDigest,
      isFolder,
      includedFiles: input.includedFiles,
    };
    const own = isBypassed ? undefined : readNewest(member ?? opened.database, path, findings);
    const open = (newest: Newest, past?: Past): Promise<State> =>
      openState({ ...opening, newest, past }, options, findings, context);
    const isSearched = (error: unknown): boolean =>
      backups !== undefined &&
      error instanceof ToolError &&
      PAST_CODES.includes(error.code) &&
      own!.compactRevision > 0;
    let state: State | undefined;
    if (own && !history)
      state = await open(own).catch((error: unknown) =>
        isSearched(error) ? undefined : Promise.reject(error),
      );
    if (!state) {
      const { findPast } = await import('./past.ts');
      const { requestedPoint } = await import('../recovery/evidence/until.ts');
      const until = history ? history.since : requestedPoint(options);
      const isMember = files.walDir !== undefined;
      const request = {
        backups: backups!,
        until,
        isFolder,
        isWhole: history !== undefined,
        own: own && { ...own, isMember },
      };
      const past = pasts[pasts.push(await findPast(input, request)) - 1]!;
      state = await open(readNewest(past, path, findings), past);
    }
    damage.forEach(findings.add);
    const result = await read(state);
    await checkDigest();
    settle();
    return result;
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    assertSourcesUnchanged();
    damage.forEach(findings.add);
    await checkDigest();
    findings.release(report);
    throw findings.first ? inDamaged(error, path) : error;
  }
}

/** The errors for a point that a compaction may have removed. */
const PAST_CODES: readonly ErrorCode[] = ['mvcc.compacted', 'recover.until'];

/** Returns whether the input is a backup. Another reader may lock one, and a copy would lack the SHA-256. */
function hasDigest({ kind, database: path }: InputPaths): boolean {
  if (kind !== 'backup') return false;
  using database = openDatabase(path);
  return database.trailer !== undefined;
}

/** Plans the state of a stopped member. If it has a database but no state, reports the reason to `damage` and returns undefined. */
async function tryMember(
  input: OpenedInput,
  { shown, until, backups }: StateOptions,
  damage: Damage,
): Promise<MemberPlan | undefined> {
  // A single file needs no planner, so it is loaded only here.
  const { planMember } = await import('./member-state.ts');
  const { signal, progress } = input.context;
  try {
    // The search for a point reads other keys too.
    return await planMember(
      [input],
      { shown: until || backups !== undefined ? undefined : shown },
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

/** The newest rows of an input, or of its rebuilt history. */
interface Newest extends Span {
  database: Database<Source>;
  appliedCount: number;
}

function readNewest(source: MemberRows | Database<Source>, path: string, damage: Damage): Newest {
  const [member, database] = 'plan' in source ? [source, source.database] : [undefined, source];
  const rows = member ? readMemberRows(member, path, damage) : readFileRows(database, damage);
  const compactRevision = Math.max(
    ...[SCHEDULED_KEY, FINISHED_KEY].map((key) => readMark(rows, key, damage)),
  );
  const revision = Math.max(
    member?.plan.revision ??
      lastRecordRevision(new BoltFile(database.source, { report: damage.add, isReread: true })),
    compactRevision,
    EMPTY_STORE_REVISION,
  );
  const { from = 0, to = 0 } = member?.plan.replay ?? {};
  return { rows, revision, compactRevision, wal: member?.wal, database, appliedCount: to - from };
}

type Opening = Pick<State, 'path' | 'input' | 'databaseName' | 'isLive' | 'settle' | 'checkDigest'> & {
  newest: Newest;
  /** Set if `newest` comes from a backup. */
  past: Past | undefined;
  /** Whether the input was chosen from a folder of backups. */
  isFolder: boolean | undefined;
  includedFiles: IncludedFiles;
};

async function withDecryption(
  rows: BackendView,
  {
    encryptionConfig,
    includedKeys,
    included,
    path,
  }: Pick<StateOptions, 'encryptionConfig' | 'includedKeys'> & { included: IncludedFiles[]; path: string },
  { add }: Damage,
): Promise<BackendView> {
  if (encryptionConfig === undefined && !includedKeys) return rows;
  const { findIncludedKeys, readKeyring } = await import('../check/keyring-file.ts');
  const { decryptedView } = await import('./decrypted-view.ts');
  if (encryptionConfig !== undefined)
    return decryptedView(rows, { keyring: readKeyring(encryptionConfig), label: encryptionConfig }, add);
  for (const files of included) findIncludedKeys(files, includedKeys);
  return decryptedView(rows, { keyring: includedKeys!, label: path }, add);
}

async function openState(
  { input, isLive, settle, checkDigest, newest, past, isFolder, includedFiles, ...names }: Opening,
  { revision: asked = 0, revisionFlag = '--rev', until, backups, walDir, ...decryption }: StateOptions,
  damage: Damage,
  context: Context,
): Promise<State> {
  const { rows: stored, revision: current, compactRevision, database, wal } = newest;
  const basePath = past?.base?.path;
  const path = (isFolder ? basePath : undefined) ?? names.path;
  const included = [includedFiles, past?.includedFiles ?? new Map()];
  const rows = await withDecryption(stored, { ...decryption, included, path }, damage);
  const origin =
    stored.get('meta', Buffer.from(ORIGIN_KEY)) &&
    originOf(
      schemaOfView(stored, path, () => {}),
      current,
    );
  const isPartial = origin?.isLossy === true;
  if (isPartial) context.notice?.(`${path} comes from a partial recovery, so keys may be missing or old`);
  if (origin?.isNewer) context.notice?.(`${path} is in doubt: ${origin.doubt}`);
  const flag = (name: string, value: string | undefined): ShellText =>
    value === undefined ? sh`` : sh` ${option(name, value)}`;
  const ownFlags = sh`${context.inputFlags ?? ''}${flag('wal-dir', walDir)}`;
  // With the backup that was chosen, a command for the same state needs no search.
  const inputFlags = sh`${ownFlags}${flag('backups', isFolder ? undefined : (basePath ?? backups))}`;
  const pacer = new Pacer({ signal: context.signal });
  const point =
    until &&
    (past?.point ??
      (await (
        await import('../recovery/evidence/until.ts')
      ).resolveInMember(
        until,
        { rows: stored, revision: current, compactRevision, pacer },
        { wal, path, inputFlags },
      )));
  if (isFolder && !past && point?.isOpenEnded) {
    const { afterNewestError } = await import('./past-search.ts');
    throw await afterNewestError({ backups: backups!, until: until! }, newest, pacer);
  }
  if (past) context.notice?.(`reading the earlier history from ${past.origin}`, 'routine');
  if (point && !('revision' in until)) context.notice?.(`reading at ${point.message}`, 'routine');
  const revision = point?.revision ?? asked;
  assertHeldRevision(revision, {
    current,
    compactRevision,
    flag: until ? '--until' : revisionFlag,
    input: path,
    inputFlags,
  });
  const isPast = revision !== 0 && revision < current;
  return new State({
    path,
    input,
    databaseName: basePath ?? names.databaseName,
    database,
    rows: isPast ? new AtRevision(rows, revision) : rows,
    newestRows: rows,
    isLive,
    isPartial,
    inputFlags,
    ownFlags,
    revision: isPast ? revision : current,
    newestRevision: current,
    compactRevision,
    base: past?.base,
    includedKeys: decryption.includedKeys,
    appliedFromLog: newest.appliedCount,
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
  { rows, damage, warnings, notes }: MemberRows,
  file: string,
  { add }: Damage,
): BackendView {
  damage.forEach(add);
  for (const message of [...warnings, ...notes])
    add({ code: 'log.replay', severity: 'note', where: { file }, message });
  return rows;
}
