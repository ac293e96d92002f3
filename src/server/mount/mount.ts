/**
 * `serve --snapshot`: serves a backup, a database or a stopped member's directory in place. The input is neither
 * copied nor modified, and its WAL is applied in memory. The input must not change while it is served.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Source } from '../../base/fs/source.ts';
import { render } from '../../base/text/render.ts';
import { makeTemporaryDirectory } from '../../base/fs/temporary-directory.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { checkSize } from '../../check/database.ts';
import { throwDamage, UsageError, type Finding, type FindingSink } from '../../errors.ts';
import { plainContext, renderingContext } from '../../context.ts';
import { inputDisplayName, type OpenedInput, openInput } from '../../input/input.ts';
import { readWalOwner } from '../../datadir/identity.ts';
import { readTakenAtMs } from '../../input/taken-at.ts';
import { resolvePoint } from '../../state/point.ts';
import { requestedPoint } from '../../recovery/evidence/until.ts';
import { Applier } from '../../store/apply/applier.ts';
import type { Backend, BackendView } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { type Database, openDatabase } from '../../store/database.ts';
import { DigestCheck } from '../../store/digest-check.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import { findNewestRevision } from '../../store/mvcc/newest-revision.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { knownVersion, SUPPORTED_VERSIONS, TRAITS, type Version } from '../../store/versions.ts';
import { assertEnforceable } from '../auth/enforceable.ts';
import { BoltBackend } from '../backend/bolt.ts';
import { Layers } from '../backend/layers.ts';
import { BatchCommitter } from '../commits.ts';
import { Compactions } from '../compactions.ts';
import type { ServerConfig, ServerContext, Target } from '../config.ts';
import { shortestTtl } from '../lessor.ts';
import type { Stats } from '../monitor/stats.ts';
import type { ServerTarget } from '../target.ts';
import { storageVersionOf } from '../versions.ts';
import { lockedByEtcd } from '../../base/fs/lock.ts';
import { step } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';
import { assertUndamaged } from '../../check/undamaged.ts';
import { assertExact, judgeMember, type MemberRows } from '../../state/member-state.ts';
import { type FollowedRows, openFollowedRows } from '../../state/followed.ts';
import { findPast, openStopped } from '../../state/past.ts';
import { placePoint, type Span } from '../../state/past-search.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import { MountBackend } from './mount-backend.ts';
import { MountCore } from './mount-core.ts';

interface MountOptions {
  config: ServerConfig;
  target: Target & { kind: 'mount' };
  stats: Stats;
  onFailure: (error: unknown) => void;
}

/** An input that was opened and checked. */
export interface Mountable {
  input: OpenedInput;
  /** The open database. Closing the database also disposes of `input`. */
  database: Database<Source>;
  /** Undefined if the input is a single file that holds the point. */
  member: MemberRows | undefined;
  /** The revision to serve. Undefined for the newest. */
  revision: number | undefined;
}

/** Checks the whole input. Throws `CorruptError` if it is damaged, and `lock.held` for the file of a running etcd. */
export async function openMountable(
  { target, config }: MountOptions,
  { log, disk, signal }: ServerContext,
): Promise<Mountable> {
  const { path, walDir, identities, networkTimeoutMs } = target;
  const until = requestedPoint(target);
  const notice = (line: string): void => log.info({ path }, line);
  const context = renderingContext(plainContext({ log, disk, signal, notice, identities, networkTimeoutMs }));
  const followed = walDir === undefined ? await openFollowedRows(path, until, context) : undefined;
  if (followed)
    return toMountable(followed, (finding) =>
      context.log.warn({ path, code: finding.code }, finding.message),
    );
  const input = await openInput(path, { walDir, takesNewest: until !== undefined }, context);
  const pacer = new Pacer({ signal });
  const backups = target.backups ?? (input.name === inputDisplayName(path) ? undefined : path);
  const held = new DisposableStack();
  held.use(input);
  try {
    const stopped = input.files.walDir === undefined ? input : await openStopped(input, held);
    if (stopped !== input) notice(`etcd is running on ${input.name}, so a copy is served`);
    assertStopped(stopped);
    input.assertSound();
    const warn = ({ message, code }: Finding): void => context.log.warn({ path, code }, message);
    input.damage.forEach(warn);
    const { ignoreClusterId, emulate: targetVersion } = config;
    const hasWal = stopped.files.walDir !== undefined;
    const judged = hasWal
      ? held.use(await judgeMember(stopped, { ignoreClusterId, targetVersion }, pacer))
      : undefined;
    if (judged) assertExact(judged);
    const file = judged ? undefined : held.use(await openUndamaged(input.path, pacer));
    const own = toSpan(judged?.rows ?? new BoltView(file!.source), judged?.wal, readTakenAtMs(input));
    const isEarlier = backups !== undefined && until && (await placePoint(until, own, pacer)) === 'later';
    const request = { backups: backups!, until, own, isFolder: backups === path, facts: judged?.facts };
    const past = isEarlier ? held.use(await findPast(stopped, request)) : undefined;
    if (past) notice(`reading the history from ${past.origin}`);
    const span = past ? toSpan(past.rows, past.wal, past.takenAtMs) : own;
    const point =
      target.until &&
      (await resolvePoint(
        span,
        { until: target.until, found: past?.point, path: input.name, backups },
        context,
      ));
    if (point) notice(`serving ${point.message}`);
    const revision = point?.revision ?? target.revision;
    if (point?.doubt) warn(point.doubt);
    for (const source of [judged ?? [], past ?? []].flat())
      [...source.damage, ...source.judgement.listFindings({ revision })].forEach(warn);
    const member = past ?? judged;
    const database = member?.database ?? file!;
    return { input, database: { ...database, close: () => held.dispose() }, member, revision };
  } catch (error) {
    held.dispose();
    throw render(error, context);
  }
}

function toMountable(member: FollowedRows, warn: FindingSink): Mountable {
  member.judgement.listFindings({}).forEach(warn);
  const database = { ...member.database, close: () => member[Symbol.dispose]() };
  return { input: member.input, database, member, revision: undefined };
}

function toSpan(rows: BackendView, wal: EffectiveWal | undefined, takenAtMs: number): Span {
  const { compactRevision, revision } = new MvccStore(new Overlay(rows));
  return {
    rows,
    revision: findNewestRevision(rows, revision),
    compactRevision,
    wal,
    takenAtMs,
  };
}

async function openUndamaged(path: string, pacer: Pacer): Promise<Database> {
  const database = openDatabase(path);
  using digest = new DigestCheck(database);
  try {
    checkSize(database, throwDamage);
    await assertUndamaged(database.source, pacer);
    await digest.assertGood();
    return database;
  } catch (error) {
    database.close();
    throw error;
  }
}

/** Resolves when the keys are loaded. Throws an error with a hint if the input cannot be served. */
export async function startMount(
  options: MountOptions,
  mountable: Mountable,
  context: ServerContext,
): Promise<ServerTarget> {
  try {
    return await mount(options, mountable, context);
  } catch (error) {
    mountable.database.close();
    throw render(error, mountable.input.context);
  }
}

function assertStopped(input: OpenedInput): void {
  if (!input.isLocked()) return;
  throw lockedByEtcd(
    input.files.database,
    step('save a backup, and serve that', sh`etcdkit snapshot save --endpoints URL -o FILE`),
  );
}

async function mount(
  options: MountOptions,
  mountable: Mountable,
  context: ServerContext,
): Promise<ServerTarget> {
  const { target, config, stats } = options;
  const { log, signal } = context;
  const { input, database, member, revision } = mountable;
  const pacer = new Pacer({ signal });
  const began = performance.now();
  const { warnings = [], notes = [] } = member ?? {};
  for (const line of warnings) input.context.log.warn({ path: target.path }, line);
  for (const line of notes) log.info({ path: target.path }, line);
  const last = member?.rows ?? new BoltView(database.source);
  const segments = member?.wal?.segments ?? [];
  const hasTerm = last.get('meta', TERM) !== undefined;
  const shown = revision === undefined ? last : new AtRevision(last, revision);
  const scratch = target.isScratch ? await openScratch(shown, options, context) : undefined;
  try {
    const rows = scratch?.rows ?? new Overlay(shown);
    const keys = await MvccStore.open(rows, pacer);
    assertHeld(keys, revision);
    keys.sort();
    const applier = new Applier(rows, keys, { hasTerm, leaseTtlMin: shortestTtl(config) });
    assertEnforceable(applier.users, target.path);
    if (applier.users.isEnabled && target.isAuthSkipped)
      log.warn({ path: target.path }, 'authentication is skipped: every client is root');
    const backend = new MountBackend({
      disk: context.disk,
      database,
      rows,
      isFileWhole: !member && shown === last && !scratch,
      scratch: scratch?.upper,
      close: async () => scratch?.close(),
    });
    const compactions = scratch && new Compactions({ backend, log, stats: stats.compaction });
    const members = applier.cluster.members();
    const ids = members.map(({ id }) => id);
    const { raftTerm: term, ...owner } = readWalOwner(rows, ids, segments);
    const name = members.find(({ id }) => id === owner.memberId)?.name ?? config.name;
    const core = new MountCore({
      applier,
      backend,
      identity: { ...owner, name },
      term,
      log,
      stats: stats.requests,
      compactions,
    });
    const took = `${Math.round(performance.now() - began)}ms`;
    log.info({ path: target.path, revision: keys.revision, took }, 'finished loading keys');
    return {
      core,
      emulated: config.emulate ?? versionOf(rows),
      isTimed: false,
      async stop() {
        await compactions?.stop();
        await backend.close();
      },
    };
  } catch (error) {
    await scratch?.close();
    throw error;
  }
}

const TERM = Buffer.from('term');

/** Throws if the revision is compacted or in the future. */
function assertHeld(keys: MvccStore, revision: number | undefined): void {
  if (revision === undefined || (keys.revision >= revision && keys.compactRevision <= revision)) return;
  const why =
    keys.compactRevision > revision
      ? `the history before ${keys.compactRevision} has been compacted`
      : `the latest revision is ${keys.revision}`;
  throw new UsageError('usage', `revision ${revision} is not available: ${why}`);
}

interface Scratch {
  rows: Backend;
  /** The backend that holds the changes. */
  upper: BoltBackend;
  close(): Promise<void>;
}

/** Opens a writable layer in a temporary file. The file has no name, so even a killed server leaves nothing behind. */
async function openScratch(
  shown: BackendView,
  { config, onFailure }: MountOptions,
  { disk }: ServerContext,
): Promise<Scratch> {
  const directory = makeTemporaryDirectory('scratch');
  const upper = await BoltBackend.open(disk, join(directory, 'db'), { isNew: true }).finally(() =>
    rmSync(directory, { recursive: true, force: true }),
  );
  const committer = new BatchCommitter(upper, {
    intervalMs: config.backendBatchIntervalMs,
    changesMax: config.backendBatchLimit,
    onFailure,
  });
  const layers = new Layers(shown, upper);
  return {
    upper,
    rows: {
      get: (bucket, key) => layers.get(bucket, key),
      scan: (bucket, range) => layers.scan(bucket, range),
      put(bucket, key, value) {
        layers.put(bucket, key, value);
        committer.changed();
      },
      delete(bucket, key) {
        layers.delete(bucket, key);
        committer.changed();
      },
    },
    async close() {
      committer.stop();
      await upper.close();
    },
  };
}

function versionOf(rows: Backend): Version {
  const version = knownVersion(storageVersionOf(rows));
  return version === undefined ? SUPPORTED_VERSIONS[0]! : TRAITS[version].supportedAs;
}
