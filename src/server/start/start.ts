/**
 * Locks and opens a member's directory. It may be new, or left by etcd or etcdkit after a clean stop or a crash.
 * Nothing is modified until the checks pass. A damaged directory is rejected with the findings of `verify`.
 */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { entryAt, listNames } from '../../base/fs/directory.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { isSegmentLocked, type Lock, lockedByEtcd, lockExclusive } from '../../base/fs/lock.ts';
import { isTemporaryName } from '../../base/fs/temporary-name.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { adviceSteps } from '../../check/advice.ts';
import { assertAgreement } from '../../check/agreement.ts';
import { verify } from '../../check/verify.ts';
import { CorruptError, RefusedError } from '../../errors.ts';
import { DATABASE_NAME, MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../../format/datadir.ts';
import { receivedName } from '../../format/snap/file.ts';
import { parseSegmentName } from '../../format/wal/name.ts';
import type { MemberPaths } from '../../datadir/paths.ts';
import { type MemberFiles, readMemberFiles } from '../../datadir/startup-files.ts';
import type { BackendView, DurableBackend } from '../../store/backend/backend.ts';
import { engineAt, type EngineName } from '../../store/backend/engine-name.ts';
import { invalidateAfter } from '../../store/backend/replaced-file.ts';
import { openStoredRows } from '../../store/backend/stored-rows.ts';
import { decodeSchema } from '../../store/schema/state.ts';
import { BoltBackend } from '../backend/bolt.ts';
import type { ServerLog } from '../log.ts';
import { step } from '../../base/text/step.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { startNewMember } from './bootstrap.ts';
import { assertUsable, startExistingMember } from './existing.ts';
import { assertOneVoter, committedMembers } from './forced.ts';
import type { OpenedMember, OpenMemberOptions, StartedMember } from './member-options.ts';

const DIRECTORY_MODE = 0o700;
/** Default lock timeout. It is so short that the lock is tried only once. */
const LOCK_TIMEOUT_MS = 1;
const FINDINGS_TOLD = 20;

/**
 * Opens a member. Throws `lock.held`, `server.auth`, `server.cluster`, `server.config` or `log.start`, and
 * `CorruptError` for a damaged directory. For a new directory, it also throws the errors of `firstMember`.
 */
export async function openMember(options: OpenMemberOptions): Promise<OpenedMember> {
  const paths = pathsOf(options);
  const isNew = !hasLog(paths.walDir);
  if (isNew) prepareNew(paths, options.disk);
  assertLogUnlocked(paths.walDir);
  const lock = new DatabaseLock(paths.database, options);
  await lock.take();
  try {
    const started = isNew ? await openNew(paths, lock, options) : await openExisting(paths, lock, options);
    removeLeftOvers(paths, options);
    return {
      ...started,
      paths,
      async release() {
        try {
          sayCommitted(started);
          await started.log.close();
        } finally {
          await started.backend.close();
        }
      },
    };
  } catch (error) {
    lock.release();
    throw isNew ? error : await toldByVerify(error, paths, options);
  }
}

/** Removes temporary files left by a killed process. The lock guarantees that none is in use. */
function removeLeftOvers({ snapDir, walDir }: MemberPaths, { disk, log }: OpenMemberOptions): void {
  for (const directory of [snapDir, walDir]) {
    for (const name of listNames(directory).filter(isTemporaryName)) {
      const path = join(directory, name);
      try {
        removeTree(disk, path);
        log.info({ path }, 'removed a temporary file left by a killed process');
      } catch (error) {
        log.warn({ path, error }, 'failed to remove a temporary file left by a killed process');
      }
    }
  }
}

/** Writes a hard state that marks all applied entries as committed. Does nothing if the WAL has failed. */
function sayCommitted({ log, applier }: StartedMember): void {
  const commit = Math.min(applier.consistentIndex, log.lastIndex);
  if (commit > log.state.commit && !log.hasFailed) log.append([], { ...log.state, commit });
}

function pathsOf({ dataDir, walDir }: OpenMemberOptions): MemberPaths {
  const memberDir = join(dataDir, MEMBER_DIRECTORY);
  const snapDir = join(memberDir, SNAP_DIRECTORY);
  return {
    dataDir,
    memberDir,
    snapDir,
    walDir: walDir ?? join(memberDir, WAL_DIRECTORY),
    database: join(snapDir, DATABASE_NAME),
  };
}

function hasLog(walDir: string): boolean {
  return listNames(walDir).some((name) => parseSegmentName(name));
}

/** Creates the directories of a new member. Throws `log.start` if a database with data exists without its WAL. */
function prepareNew({ dataDir, memberDir, snapDir, walDir, database }: MemberPaths, disk: Disk): void {
  if (existsSync(database)) {
    using stored = openStoredRows(database);
    const { view } = stored;
    const hasKeys = view.scan('key')[Symbol.iterator]().next().done !== true;
    if (hasKeys || view.get('meta', Buffer.from('consistent_index'))) throw noLog(walDir, database);
  }
  for (const directory of [dataDir, memberDir, snapDir, dirname(walDir)]) makeDirectories(directory, disk);
}

function noLog(walDir: string, database: string): RefusedError {
  return new RefusedError(
    'log.start',
    `cannot start a new cluster: ${database} holds data, but there is no WAL at ${walDir}`,
    {
      where: { file: walDir },
      hint: 'pass --wal-dir if the WAL is elsewhere, or restore the database with etcdkit snapshot restore',
    },
  );
}

function makeDirectories(path: string, disk: Disk): void {
  if (entryAt(path)) return;
  if (dirname(path) !== path) makeDirectories(dirname(path), disk);
  disk.makeDirectory(path, DIRECTORY_MODE);
  disk.syncDirectory(dirname(path));
}

/** Throws `lock.held` if a segment is locked. A running etcd locks the segments that it may still need. */
function assertLogUnlocked(walDir: string): void {
  for (const name of listNames(walDir)) {
    const path = join(walDir, name);
    if (parseSegmentName(name) && isSegmentLocked(path)) throw lockedByEtcd(path);
  }
}

/**
 * The lock on the database file, which etcd also takes. This class holds the lock from the first read of the database
 * until it passes the lock to a backend.
 */
class DatabaseLock {
  readonly #path: string;
  readonly #noLock: boolean;
  readonly #timeoutMs: number;
  readonly #log: ServerLog;
  #lock: Lock | undefined;

  constructor(path: string, options: OpenMemberOptions) {
    const { noLock = false, lockTimeoutMs = LOCK_TIMEOUT_MS, log } = options;
    this.#path = path;
    this.#noLock = noLock;
    this.#timeoutMs = lockTimeoutMs;
    this.#log = log;
  }

  /** Takes the lock. Does nothing if the database does not exist yet. */
  async take(): Promise<void> {
    this.release();
    if (existsSync(this.#path)) this.#lock = await this.#lockOn(this.#path);
  }

  release(): void {
    this.#lock?.release();
    this.#lock = undefined;
  }

  /**
   * Returns a lock on `path` for a backend, which becomes its owner. For the database, this is the lock that is already
   * held. For any other path, a new lock is taken.
   */
  readonly hand = async (path: string): Promise<Lock> => {
    const held = path === this.#path ? this.#lock : undefined;
    if (held) this.#lock = undefined;
    return held ?? (await this.#lockOn(path));
  };

  #lockOn(path: string): Promise<Lock> {
    const onWait = (): void => this.#log.warn({ path }, 'waiting for the lock that another process holds');
    return lockExclusive(path, { timeoutMs: this.#timeoutMs, noLock: this.#noLock, onWait });
  }
}

async function withBackend(
  { database }: MemberPaths,
  { lock, isNew }: { lock: DatabaseLock; isNew: boolean },
  { disk, pacer, engine, openBackend = opener(engineFor(database, engine)) }: OpenMemberOptions,
  start: (backend: DurableBackend) => Promise<StartedMember>,
): Promise<StartedMember> {
  const backend = await openBackend(disk, database, { pacer, isNew, lock: lock.hand });
  try {
    return await start(backend);
  } catch (error) {
    await backend.close().catch(() => {});
    throw error;
  }
}

/** Returns the engine to use. Throws `server.config` if the directory's engine differs from `wanted`. */
function engineFor(database: string, wanted: EngineName | undefined): EngineName {
  const present = engineAt(database);
  if (!present || !wanted || present === wanted) return present ?? wanted ?? 'bolt';
  throw new RefusedError('server.config', `${database} uses the engine ${present}, not ${wanted}`, {
    where: { file: database },
    hint: step(
      'omit --backend, or convert the directory',
      sh`etcdkit convert DATA-DIR --to ${argument(wanted)} -o NEW-DIR`,
    ),
  });
}

function opener(engine: EngineName): NonNullable<OpenMemberOptions['openBackend']> {
  return async (disk, path, options) => {
    if (engine === 'bolt') return await BoltBackend.open(disk, path, options);
    const { LevelBackend } = await import('../backend/level.ts');
    return await LevelBackend.open(disk, path, options);
  };
}

function openNew(paths: MemberPaths, lock: DatabaseLock, options: OpenMemberOptions): Promise<StartedMember> {
  const isNew = !existsSync(paths.database);
  return withBackend(paths, { lock, isNew }, options, (backend) => startNewMember(backend, paths, options));
}

async function openExisting(
  paths: MemberPaths,
  lock: DatabaseLock,
  options: OpenMemberOptions,
): Promise<StartedMember> {
  let files = await readMemberFiles(paths, options.pacer);
  if (takeReceived(files, options)) {
    await lock.take();
    files = await readMemberFiles(paths, options.pacer);
  }
  assertUsable(files);
  const { isForcedNew } = await checkState(files, options);
  const isNew = files.schema === undefined;
  const started = await withBackend(paths, { lock, isNew }, options, (backend) =>
    startExistingMember(backend, files, { ...options, isForcedNew }),
  );
  setAside(files, options);
  return started;
}

/** Renames unreadable raft snapshots to `.broken`, as etcd does. A crash during a write can leave such files. */
function setAside({ brokenSnaps, paths }: MemberFiles, { disk, log }: OpenMemberOptions): void {
  for (const { name, error } of brokenSnaps) {
    const path = join(paths.snapDir, name);
    const broken = `${path}.broken`;
    log.warn({ path, error, 'broken-path': broken }, 'failed to read a snap file; skipping it');
    try {
      disk.rename(path, broken);
    } catch (failure) {
      log.warn({ path, error: failure }, 'failed to rename a broken snap file');
    }
  }
}

/**
 * Replaces the local database with a newer one that the leader sent with a raft snapshot, provided that the WAL records
 * that snapshot. Returns whether the database was replaced.
 */
function takeReceived(
  { schema, snap, snapNames, paths }: MemberFiles,
  { disk, log }: OpenMemberOptions,
): boolean {
  if (!snap || snap.index <= (schema?.consistentIndex ?? 0)) return false;
  const name = receivedName(snap.index);
  if (!snapNames.includes(name)) return false;
  log.info({ path: join(paths.snapDir, name) }, 'installing the database received with the last snapshot');
  if (engineAt(paths.database) === 'level')
    throw new RefusedError('log.start', `${name} cannot replace a LevelDB directory`, {
      where: { file: paths.snapDir },
      hint: step('convert the directory to bolt first', sh`etcdkit convert DATA-DIR --to bolt -o NEW-DIR`),
    });
  invalidateAfter(disk, paths.database, () => disk.rename(join(paths.snapDir, name), paths.database));
  disk.syncDirectory(paths.snapDir);
  return true;
}

/**
 * Checks that the database and the WAL agree and that this member can run alone, and throws otherwise. Returns whether
 * the membership must be reset to this member only.
 */
async function checkState(files: MemberFiles, options: OpenMemberOptions): Promise<{ isForcedNew: boolean }> {
  const {
    paths: { database: file },
    wal,
  } = files;
  const { log, pacer } = options;
  using stored = files.schema && openStoredRows(file);
  const rows = stored?.view ?? EMPTY;
  const schema = files.schema ?? decodeSchema(new Map(), { file });
  const warning = await assertAgreement({ file, rows, schema, wal, pacer }, options);
  if (warning !== undefined) log.warn({ path: file }, warning);
  // If the WAL belongs to another cluster and the database has only one member, reset the membership so that the
  // WAL's member replaces that member.
  if (options.isForcedNew || (warning !== undefined && schema.members.length === 1))
    return { isForcedNew: true };
  assertOneVoter(committedMembers(rows, files), files, log);
  return { isForcedNew: false };
}

const EMPTY: BackendView = { get: () => undefined, scan: () => [] };

/** Runs `verify` after a corruption error, logs the findings and returns an error that summarizes them. */
async function toldByVerify(
  error: unknown,
  { dataDir, database }: MemberPaths,
  { log, walDir }: OpenMemberOptions,
): Promise<unknown> {
  if (!(error instanceof CorruptError) || error.code === 'log.database-behind') return error;
  if (engineAt(database) === 'level') return damagedLevel(error, dataDir);
  const report = await verify(dataDir, { walDir });
  const damage = report.findings.filter(({ severity }) => severity !== 'note');
  if (damage.length === 0) return error;
  for (const { code, where, message } of damage.slice(0, FINDINGS_TOLD)) log.warn({ code, where }, message);
  const [first] = damage;
  const more = report.damageCount > 1 ? ` (the first of ${report.damageCount} findings)` : '';
  return new CorruptError(first!.code, `${dataDir} is damaged: ${first!.message}${more}`, {
    where: first!.where,
    hint: [
      step('to list all findings', sh`etcdkit verify ${argument(dataDir)}`),
      ...adviceSteps(report.next),
    ],
    cause: error,
  });
}

/**
 * Returns the error for a damaged LevelDB database. The server refuses such a database, because LevelDB would silently
 * skip the damaged data.
 */
function damagedLevel(error: CorruptError, dataDir: string): CorruptError {
  return new CorruptError(error.code, `${dataDir} is damaged: ${error.message}`, {
    where: error.where ?? {},
    hint: 'keep a copy of the directory, and start from a backup (etcdkit snapshot restore) or from another member',
    cause: error,
  });
}
