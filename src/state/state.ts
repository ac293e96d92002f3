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
import { NO_KEYS } from '../check/agreement/subject.ts';
import { UnsealedCheck } from '../check/unsealed-check.ts';
import {
  CorruptError,
  type ErrorCode,
  type Finding,
  type FindingSink,
  isDataError,
  ToolError,
  UnsupportedError,
} from '../errors.ts';
import type { Keyring } from '../format/kube/encryption.ts';
import type { IncludedFiles } from '../input/included-files.ts';
import { openInputDatabase } from '../output/capture/capture.ts';
import type { Context } from '../context.ts';
import { inputDisplayName, type InputOptions, type OpenedInput, openInput } from '../input/input.ts';
import { mayHavePieces } from '../input/operand.ts';
import { readTakenAtMs } from '../input/taken-at.ts';
import { type InputPaths, recognise } from '../datadir/paths.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { assertUnchanged, type Database, openDatabase } from '../store/database.ts';
import { DigestCheck } from '../store/digest-check.ts';
import { AtRevision } from '../store/mvcc/at-revision.ts';
import { assertHeldRevision, PAST_CODES } from '../store/mvcc/held-revision.ts';
import type { KeyEntry } from '../store/mvcc/key-directory.ts';
import { valueOf } from '../store/mvcc/key-value.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { encodeRevision } from '../store/mvcc/record.ts';
import { describePart, type Origin, ORIGIN_KEY, originOf } from '../store/schema/origin.ts';
import type { Until } from '../recovery/evidence/until.ts';
import type { ShownPart } from '../recovery/evidence/shown-records.ts';
import { disposableList } from '../base/closing.ts';
import { HeldFindings } from './held-findings.ts';
import type { Judgement } from './judgement.ts';
import type { JudgedMember, MemberRows } from './member-state.ts';
import { type Newest, readNewest } from './newest.ts';
import type { Past } from './past-base.ts';
import type { PastRequest } from './past.ts';
import { ShownDamage } from './shown-damage.ts';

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
  /** Whether the result of a partial recovery is no damage, because the caller only takes what it has. */
  acceptsPartial?: boolean | undefined;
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
  /** The WAL that has led to the rows. */
  readonly wal: Newest['wal'];
  /** Whether etcd runs on the input. */
  readonly isLive: boolean;
  /** Whether a partial recovery has written the input, so that keys may be missing or old. */
  readonly isPartial: boolean;
  /** How etcdkit has derived the input. */
  readonly origin: Origin | undefined;
  /** The flags that a suggested command needs to read the same input, each with a leading space. */
  readonly inputFlags: ShellText;
  /** The same without `--backups`, for a command that takes no point. */
  readonly ownFlags: ShellText;
  readonly revision: number;
  /** The same, if it is a point that no later write can change. */
  readonly pointRevision: number | undefined;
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
  /** A reader passes it each value that it shows, unless it has the value from this state's methods. */
  readonly shown: ShownDamage;
  /** Returns the first finding so far that is more than a note. */
  readonly firstDamage: () => Finding | undefined;
  /**
   * Throws `backup.changing` if the input has changed, and otherwise releases the findings that were held back.
   * `readState` calls it at the end.
   */
  readonly settle: () => void;
  /**
   * Waits for the SHA-256 of a backup, and reports a mismatch and zeroed values. `readState` calls it at the end, so only a reader that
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
    this.wal = fields.wal;
    this.isLive = fields.isLive;
    this.isPartial = fields.isPartial;
    this.origin = fields.origin;
    this.inputFlags = fields.inputFlags;
    this.ownFlags = fields.ownFlags;
    this.revision = fields.revision;
    this.pointRevision = fields.pointRevision;
    this.newestRevision = fields.newestRevision;
    this.compactRevision = fields.compactRevision;
    this.base = fields.base;
    this.includedKeys = fields.includedKeys;
    this.appliedFromLog = fields.appliedFromLog;
    this.report = fields.report;
    this.shown = fields.shown;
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
  valueParts(entry: StoredAt, size: number): Generator<Uint8Array, void> {
    return this.shown.watch(entry, this.#readParts(entry, size));
  }

  *#readParts(entry: StoredAt, size: number): Generator<Uint8Array, void> {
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
  return await readSource(path, options, context, async (source) => await read(await source.open()));
}

/** Like `readState`, for a reader of several states of one input. */
export async function readSource<T>(
  path: string,
  options: StateOptions,
  context: Context,
  read: (source: OpenedSource) => Promise<T>,
): Promise<T> {
  const mayBeFollowed = options.takesNewest && options.walDir === undefined && mayHavePieces(path);
  const point = options.until ?? (options.revision ? { revision: options.revision } : undefined);
  using followed = mayBeFollowed
    ? await (await import('./followed.ts')).openFollowedRows(path, point, context)
    : undefined;
  if (followed) {
    const revision = point && followed.plan.revision;
    const { backups = path } = options;
    const opening = { ...options, until: undefined, revision, backups, isFolder: backups === path };
    return await readOpenedSource(followed.input, { ...opening, followed: { path, rows: followed } }, read);
  }
  using input = await openInput(path, options, context);
  const isFolder = options.backups === undefined && input.name !== inputDisplayName(path);
  const backups = isFolder ? path : options.backups;
  return await readOpenedSource(input, { ...options, backups, isFolder }, read);
}

interface OpenedOptions extends StateOptions {
  isWalIgnored?: boolean;
  isFolder?: boolean;
  /** The destination of `backup --follow` that the input is the backup of, and the state that its pieces lead to. */
  followed?: { path: string; rows: MemberRows };
}

/**
 * Like `readState`, but for an input that is already open. If `isWalIgnored` is set, only the database of a member is
 * read, without its WAL.
 */
export async function readOpenedState<T>(
  input: OpenedInput,
  options: OpenedOptions,
  read: (state: State) => Promise<T>,
): Promise<T> {
  return await readOpenedSource(input, options, async (source) => await read(await source.open()));
}

/** An open input, and the states that its backups lead to. */
export interface OpenedSource {
  input: OpenedInput;
  pastRequest: Omit<PastRequest, 'until'>;
  /** Opens the state at the point of the options. */
  open(): Promise<State>;
  /** The result stays open until the read ends. */
  findPast(request: Pick<PastRequest, 'until' | 'isWhole'>): Promise<Past>;
  /** Opens a rebuilt history at a revision, by default at its newest. */
  openPast(past: Past, revision: number | undefined): Promise<State>;
}

async function readOpenedSource<T>(
  input: OpenedInput,
  options: OpenedOptions,
  read: (source: OpenedSource) => Promise<T>,
): Promise<T> {
  const { damage, context } = input;
  const { report, isWalIgnored, followed } = options;
  const files = isWalIgnored ? recognise(input.files.database) : input.files;
  const path = isWalIgnored ? context.names.nameOf(files.database) : (followed?.path ?? input.name);
  const isLive = input.isLocked();
  const copy = isLive && !hasDigest(files) ? await openInputDatabase(input) : undefined;
  // A concurrent writer can cause false findings, so they are held back until the input is known to be unchanged.
  const findings = new HeldFindings(copy || files.kind === 'backup' ? report : undefined);
  const member =
    files.walDir !== undefined && !isLive ? await tryMember(input, options, findings) : undefined;
  using opened = member ?? withoutWal(copy ?? openDatabase(files.database));
  const planned = member ?? followed?.rows;
  // The planner has checked the SHA-256 of its databases.
  using digest = options.isVerified || planned ? undefined : new DigestCheck(opened.database);
  const showsKeys = digest !== undefined && !isLive && !isWalIgnored && options.shown !== NO_KEYS;
  using unsealed = showsKeys ? new UnsealedCheck(opened.database) : undefined;
  using pasts = disposableList<Past>();
  const states: State[] = [];
  const assertSourcesUnchanged = (): void => {
    for (const source of [opened, ...pasts]) source.assertUnchanged();
  };
  const checkDigest = async (): Promise<void> => {
    await digest?.report((finding) => {
      assertSourcesUnchanged();
      findings.add(finding);
    }, context.signal);
    // Other damage has its own finding.
    if (!findings.first) await unsealed?.report(findings.add, context.signal);
    for (const { shown } of states) await shown.reportAll();
  };
  const settle = (): void => {
    assertSourcesUnchanged();
    findings.release(report);
  };
  try {
    const databaseName = context.names.nameOf(files.database);
    const own = readNewest(planned ?? opened.database, path, findings.add);
    const opening = {
      path,
      files,
      databaseName,
      isLive,
      settle,
      checkDigest,
      findings,
      member,
      planned,
      own,
      pasts,
      states,
    };
    const result = await read(createSource(input, opening, options));
    damage.forEach(findings.add);
    await checkDigest();
    settle();
    return result;
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    assertSourcesUnchanged();
    damage.forEach(findings.add);
    // Without a state, a loss can be the reason why the point was not found.
    if (states.length === 0) planned?.judgement.listFindings({ revision: Infinity }).forEach(findings.add);
    await checkDigest();
    findings.release(report);
    throw findings.first ? inDamaged(error, path) : error;
  }
}

interface Opening extends Pick<State, 'path' | 'databaseName' | 'isLive' | 'settle' | 'checkDigest'> {
  files: InputPaths;
  findings: HeldFindings;
  member: JudgedMember | undefined;
  /** The rows of that member, or of a destination. */
  planned: MemberRows | undefined;
  own: Newest;
  /** Receives the histories that were found, and the states that were opened. */
  pasts: Past[];
  states: State[];
}

function createSource(input: OpenedInput, opening: Opening, options: OpenedOptions): OpenedSource {
  const { path, findings, member, pasts, states } = opening;
  const { backups, history, isFolder, until } = options;
  const own = { ...opening.own, takenAtMs: readTakenAtMs(input) };
  const pastRequest = {
    backups: backups!,
    isFolder,
    own,
    facts: member?.isNarrowed ? undefined : member?.facts,
  };
  const open = async (past: Past | undefined, point: Partial<StateOptions> = {}): Promise<State> => {
    const newest = past ? { ...readNewest(past, path, findings.add), takenAtMs: past.takenAtMs } : own;
    const state = await openState(input, { ...opening, newest, past }, { ...options, ...point });
    input.damage.forEach(findings.add);
    states.push(state);
    return state;
  };
  const findPast: OpenedSource['findPast'] = async (request) => {
    const past = await (await import('./past.ts')).findPast(input, { ...pastRequest, ...request });
    pasts.push(past);
    return past;
  };
  const findContinued = async (since: Until | undefined): Promise<Past> => {
    const past = await findPast({ until: since, isWhole: true });
    // A whole WAL needs no backup, but that of a wiped member is whole too.
    if (past.base || (since && (await findPast({ until: undefined, isWhole: true })).base)) return past;
    throw new ToolError('mvcc.compacted', `the WAL of ${path} continues no backup in ${backups}`);
  };
  // A time can also lie before a wipe, which leaves no compaction.
  const mayBeEarlier = own.compactRevision > 0 || (until !== undefined && 'timeMs' in until);
  const isSearched = (error: unknown): boolean =>
    backups !== undefined && mayBeEarlier && error instanceof ToolError && PAST_CODES.includes(error.code);
  return {
    input,
    pastRequest,
    findPast,
    openPast: (past, revision) => open(past, { until: undefined, revision }),
    async open() {
      if (history) return await open(await findContinued(history.since));
      return await open(undefined).catch(async (error: unknown) => {
        if (!isSearched(error)) throw error;
        return await open(await findPast({ until: until ?? { revision: options.revision! } }));
      });
    },
  };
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
  { shown, until, backups }: StateOptions,
  damage: HeldFindings,
): Promise<JudgedMember | undefined> {
  // A single file needs no planner, so it is loaded only here.
  const { judgeMember } = await import('./member-state.ts');
  const { signal, progress } = input.context;
  try {
    // The search for a point reads other keys too.
    return await judgeMember(
      input,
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

function withoutWal(database: Database): Pick<JudgedMember, 'database' | 'assertUnchanged'> & Disposable {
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

async function withDecryption(
  rows: BackendView,
  {
    encryptionConfig,
    includedKeys,
    included,
    path,
  }: Pick<StateOptions, 'encryptionConfig' | 'includedKeys'> & { included: IncludedFiles[]; path: string },
  { add }: HeldFindings,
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
  input: OpenedInput,
  opening: Opening & { newest: Newest & { takenAtMs: number }; past: Past | undefined },
  options: OpenedOptions,
): Promise<State> {
  const { includedFiles, context } = input;
  const { newest, past, findings, planned } = opening;
  const { revision: asked = 0, revisionFlag = '--rev', until, backups, walDir, isFolder } = options;
  const { rows: stored, revision: current, compactRevision, database, wal } = newest;
  // A backup alone does not lead to a state that needs pieces.
  const basePath = past?.base?.hasPieces ? undefined : past?.base?.path;
  const path = (isFolder ? basePath : undefined) ?? opening.path;
  const databaseName = basePath ?? opening.databaseName;
  const included = [includedFiles, past?.includedFiles ?? new Map()];
  const rows = await withDecryption(stored, { ...options, included, path }, findings);
  const flag = (name: string, value: string | undefined): ShellText =>
    value === undefined ? sh`` : sh` ${option(name, value)}`;
  const ownFlags = sh`${context.inputFlags ?? ''}${flag('wal-dir', walDir)}`;
  // With the backup that was chosen, a command for the same state needs no search.
  const inputFlags = sh`${ownFlags}${flag('backups', isFolder ? undefined : (basePath ?? backups))}`;
  const request = {
    found: past?.point,
    path,
    inputFlags,
    backups,
    running: opening.isLive ? input : undefined,
  };
  const point =
    until && (await (await import('./point.ts')).resolvePoint(newest, { ...request, until }, context));
  const revision = point?.revision ?? asked;
  assertHeldRevision(revision, {
    current,
    compactRevision,
    flag: until ? '--until' : revisionFlag,
    input: path,
    inputFlags,
  });
  if (past) context.notice?.(`reading the earlier history from ${past.origin}`, 'routine');
  if (point && !('revision' in until)) context.notice?.(`reading at ${point.message}`, 'routine');
  if (point?.doubt) findings.add(point.doubt);
  const origin = reportOrigin(
    newest,
    { path, report: options.acceptsPartial ? undefined : findings.add },
    context,
  );
  const isPast = revision !== 0 && revision < current;
  const isOpenEnded = revision === 0 || (point?.bracket !== undefined && !point.bracket.after);
  const pointRevision = isOpenEnded ? undefined : revision;
  const judgements: Judgement[] = [past?.judgement ?? [], planned?.judgement ?? []].flat();
  const shown = new ShownDamage({
    rows: stored,
    wal,
    file: databaseName,
    judgements,
    shown: { part: options.shown, revision: pointRevision },
    report: findings.add,
  });
  return new State({
    path,
    input: opening.files,
    databaseName,
    database,
    rows: isPast ? new AtRevision(rows, revision) : rows,
    newestRows: rows,
    wal,
    isLive: opening.isLive,
    isPartial: origin?.isLossy === true,
    origin,
    inputFlags,
    ownFlags,
    revision: isPast ? revision : current,
    pointRevision,
    newestRevision: current,
    compactRevision,
    base: past?.base,
    includedKeys: options.includedKeys,
    appliedFromLog: newest.appliedCount,
    report: findings.add,
    shown,
    firstDamage() {
      shown.reportDoubts();
      return findings.first;
    },
    settle: opening.settle,
    checkDigest: opening.checkDigest,
  });
}

/** Returns the origin of the rows, and names its limits. Without `report`, a partial recovery is only a notice. */
function reportOrigin(
  { rows, revision }: Newest,
  { path, report }: { path: string; report: FindingSink | undefined },
  { notice }: Context,
): Origin | undefined {
  if (!rows.get('meta', Buffer.from(ORIGIN_KEY))) return undefined;
  const schema = schemaOfView(rows, path, () => {});
  const origin = originOf(schema, revision);
  const isPartInDoubt = origin?.prefix !== undefined && origin.doubt !== undefined;
  if (origin?.isNewer || isPartInDoubt) notice?.(`${path} is in doubt: ${origin.doubt}`);
  if (origin?.prefix !== undefined) notice?.(`${path} ${describePart(origin.prefix)}`);
  if (!origin?.isLossy) return origin;
  const message = `${path} comes from a partial recovery, so keys may be missing or old`;
  if (report) report({ code: 'recover.loss', severity: 'lossy', where: { file: path }, message });
  else notice?.(message);
  return origin;
}
