/** `backup --follow`: stores pieces and backups until it is stopped. Once it has started, it outlasts every failure. */
import { setTimeout as sleep } from 'node:timers/promises';
import { catalog, type Series } from '../../../backups/catalog.ts';
import { PIECES_FOLDER } from '../../../backups/piece-name.ts';
import { isFollowed } from '../../../backups/streams.ts';
import type { EndpointOptions } from '../../../client/with-client.ts';
import type { Context } from '../../../context.ts';
import { recogniseWal } from '../../../datadir/paths.ts';
import { RefusedError, ToolError, UsageError } from '../../../errors.ts';
import { findHost } from '../../../host/find.ts';
import { dataPlaceOf } from '../../../host/host.ts';
import { readHostOptions } from '../../../host/options.ts';
import { childPath } from '../../../input/folder-entry.ts';
import { listFolder } from '../../../input/folder.ts';
import { isS3Url } from '../../../input/s3/url.ts';
import { assertOutside } from '../../../output/path.ts';
import { flagText } from '../../../ui/flags.ts';
import { openDestination } from '../destination.ts';
import { toListedFiles } from '../listing.ts';
import { chooseDefaultSource } from '../source.ts';
import { type BackupJob, type BackupResult, takeBackup } from '../take.ts';
import { FollowedCluster } from './cluster.ts';
import { Shipper, type StreamState } from './shipper.ts';
import type { FollowOptions, FollowStatus } from './types.ts';

const INTERVAL_MS = 10_000;
const BACKUP_INTERVAL_MS = 3_600_000;
/** The audit needs 16 common writes of a backup and the WAL of a restored member, and some writes fail. */
const LINKING_WRITES = 25;
/** Number of rounds between two backups that are not due by the clock. */
const ROUNDS_BETWEEN_BACKUPS = 6;

type Options = BackupJob & FollowOptions;

/** Throws `interrupted` at the end, and before its first round like `takeBackup`. */
export async function follow(
  folder: string,
  server: EndpointOptions,
  options: Options,
  context: Context,
): Promise<never> {
  const { interval: intervalMs = INTERVAL_MS, backupInterval = BACKUP_INTERVAL_MS, encryptTo = [] } = options;
  const { dataDir, walDir } = locateWal(options, context);
  if (!isS3Url(folder)) assertOutside(folder, dataDir ?? walDir, walDir);
  await openDestination(folder, options, context);
  const destination = await openDestination(childPath(folder, PIECES_FOLDER), options, context);
  await using cluster = new FollowedCluster(server, context);
  const stored = catalog(toListedFiles(folder, await listFolder(folder, context)));
  const member = await cluster.findMembers();
  const source = options.source ?? chooseDefaultSource(server, member, stored);
  await cluster.readPosition();
  const isWithheld = encryptTo.length === 0 && (await cluster.hasLogins());
  if (isWithheld) assertWasFollowed(stored, source);
  const compression = options.compress === 'zstd' ? 'zst' : 'gz';
  const { progress: _, expectPhases: __, ...quiet } = context;
  const settings = {
    walDir,
    source,
    intervalMs,
    destination,
    cluster,
    compression,
    encryptTo,
    isWithheld,
  } as const;
  const periodSeconds = Math.ceil(backupInterval / 1000);
  const take = async (): Promise<BackupResult> => {
    await cluster.findMembers();
    return await takeBackup(folder, cluster.server, { ...options, source, periodSeconds }, quiet);
  };
  context.notice?.(`following ${walDir} to ${folder}, as source ${source}`, 'routine');
  const job = new Job(new Shipper(settings, quiet), take, { ...options, intervalMs, periodSeconds }, quiet);
  return await job.run();
}

function locateWal(
  options: Options,
  { environment }: Context,
): { dataDir?: string | undefined; walDir: string } {
  const isGiven = (options.dataDir ?? options.walDir) !== undefined;
  if (!isGiven && options.endpoints?.length && !options.installation && !options.root)
    throw new UsageError(
      'usage.arguments',
      `with ${flagText('endpoints')}, ${flagText('follow')} needs ${flagText('data-dir')}, the data directory of one of those members`,
    );
  const place = isGiven ? options : dataPlaceOf(findHost(readHostOptions(options, environment)));
  const { dataDir } = place;
  return { dataDir, walDir: place.walDir ?? recogniseWal(dataDir!).walDir };
}

/** A job that has run before the logins were enabled goes on with its backups. */
function assertWasFollowed(stored: readonly Series[], source: string): void {
  if (stored.some((series) => series.source === source && series.backups.some(isFollowed))) return;
  throw new RefusedError(
    'backup.logins',
    `the cluster has logins, so ${flagText('follow')} needs ${flagText('encrypt-to')}: the WAL holds their tokens`,
    { hint: 'create a key with age-keygen, and keep its secret part away from this host' },
  );
}

type Timing = Pick<FollowOptions, 'onBackup' | 'onStatus'> & { intervalMs: number; periodSeconds: number };

class Job {
  readonly #shipper: Shipper;
  readonly #take: () => Promise<BackupResult>;
  readonly #options: Timing;
  readonly #context: Context;
  /** The backup that is being taken. */
  #running: Promise<void> | undefined;
  /** An error of a backup that is no `ToolError`, and ends the job. */
  #fault: { error: unknown } | undefined;
  /** The last backup that was stored, with its stream as it was at the start. */
  #last: { timeMs: number; stream: StreamState; result: BackupResult } | undefined;
  #failureCount = 0;
  #attemptMs = -Infinity;
  /** The time up to which every write can be restored. */
  #completeMs = Date.now();
  /** The last problem of the pieces and of the backups. A problem that lasts is reported once. */
  readonly #problems = new Map<'pieces' | 'backups', string>();

  constructor(shipper: Shipper, take: () => Promise<BackupResult>, options: Timing, context: Context) {
    this.#shipper = shipper;
    this.#take = take;
    this.#options = options;
    this.#context = context;
  }

  async run(): Promise<never> {
    const { signal } = this.#context;
    const { intervalMs, onStatus } = this.#options;
    try {
      while (!this.#context.signal?.aborted) {
        const began = performance.now();
        const round = this.#attempt('pieces', () => this.#runRound()).then(() => true);
        // A destination that does not answer holds up the round, while the lag grows.
        while (!(await Promise.race([round, sleep(intervalMs, false, { ref: false })])))
          await onStatus?.(this.#readStatus());
        if (signal?.aborted) break;
        if (this.#fault) throw this.#fault.error;
        if (!this.#running && this.#isBackupDue()) this.#startBackup();
        await onStatus?.(this.#readStatus());
        await sleep(Math.max(0, began + intervalMs - performance.now()), undefined, { signal }).catch(
          () => {},
        );
      }
    } finally {
      await this.#running;
    }
    throw new ToolError('interrupted', 'the job is stopped');
  }

  async #runRound(): Promise<void> {
    await this.#shipper.runRound();
    if (!this.#shipper.isWithheld) return;
    const message = `logins are enabled, and the WAL holds their tokens, so only backups are stored; pass ${flagText('encrypt-to')}`;
    throw new RefusedError('backup.logins', message);
  }

  #isBackupDue(): boolean {
    const { intervalMs, periodSeconds } = this.#options;
    const { stream } = this.#shipper;
    const [last, nowMs, periodMs] = [this.#last, Date.now(), periodSeconds * 1000];
    const isNewPeriod = !last || Math.floor(nowMs / periodMs) !== Math.floor(last.timeMs / periodMs);
    const isNewStream = stream.id !== last?.stream.id;
    const pauseMs = Math.min(periodMs, ROUNDS_BETWEEN_BACKUPS * intervalMs * 2 ** this.#failureCount);
    const hasPaused = Math.abs(nowMs - this.#attemptMs) >= pauseMs;
    if (isNewPeriod) return this.#failureCount === 0 || hasPaused;
    const mayLink = last.stream.writeCount < LINKING_WRITES && stream.writeCount > last.stream.writeCount;
    return hasPaused && (isNewStream || mayLink);
  }

  #startBackup(): void {
    const timeMs = (this.#attemptMs = Date.now());
    const stream = { ...this.#shipper.stream };
    const run = async (): Promise<void> => {
      this.#failureCount++;
      const result = await this.#take();
      [this.#last, this.#failureCount] = [{ timeMs, stream, result }, 0];
      this.#options.onBackup?.(result);
    };
    this.#running = this.#attempt('backups', run).then(
      () => (this.#running = undefined),
      (error: unknown) => void (this.#fault = { error }),
    );
  }

  async #attempt(subject: 'pieces' | 'backups', run: () => Promise<void>): Promise<void> {
    const { notice, signal } = this.#context;
    try {
      await run();
      if (this.#problems.delete(subject)) notice?.(`the ${subject} are stored again`);
    } catch (error) {
      if (signal?.aborted) return;
      if (!(error instanceof ToolError)) throw error;
      if (this.#problems.get(subject) !== error.code)
        notice?.(`Warning: cannot store ${subject}: ${error.message}`);
      this.#problems.set(subject, error.code);
    }
  }

  #readStatus(): FollowStatus {
    const { stream, completeMs = 0, isWithheld } = this.#shipper;
    // Without a backup, the pieces of a stream cannot be restored.
    if (stream.id === this.#last?.stream.id) this.#completeMs = Math.max(this.#completeMs, completeMs);
    return {
      lagMs: Math.max(0, Date.now() - this.#completeMs),
      storesPieces: !isWithheld,
      backup: this.#problems.has('backups') ? null : (this.#last?.result ?? null),
      backupAt: this.#last ? new Date(this.#last.timeMs).toISOString() : null,
      failure: this.#problems.get('pieces') ?? this.#problems.get('backups') ?? null,
    };
  }
}
