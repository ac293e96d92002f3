/**
 * `drill`: shows that a backup comes up. It restores the backup as one member, starts a server on it, and compares the
 * keys that the server returns with the stored ones. The member has a new cluster id and no peers. Its authentication is
 * off, so it listens only on private sockets.
 */
import { statSync } from 'node:fs';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { onDispose } from '../../base/closing.ts';
import { plural } from '../../base/text/humanize.ts';
import { ownCommand } from '../../base/work/program.ts';
import { findIncludedKeys, type LabeledKeyring, readKeyring } from '../../check/keyring-file.ts';
import { describeUnusableKeys, type KubeNeeds, OLD_KEYS_HINT } from '../../check/kube-needs.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { verify } from '../../check/verify.ts';
import { withClient } from '../../client/with-client.ts';
import { CorruptError, ToolError, UsageError } from '../../errors.ts';
import { alarmName } from '../../format/proto/rpcpb.ts';
import type { Context } from '../../context.ts';
import type { IncludedFiles } from '../../input/included-files.ts';
import { ScratchDirectory } from '../../input/scratch-directory.ts';
import { memberDatabasePath } from '../../datadir/paths.ts';
import type { ListedBackup } from '../../input/backup-list.ts';
import { chooseBackup, chooseDestination, type DrillChoiceOptions, judgeAge } from './choice.ts';
import { BackupDigest } from './backup-digest.ts';
import { hashServedKeys, hashStoredKeys } from './key-hash.ts';
import { CLIENT_URL, makeDrillSocket, PEER_URL, startDrillServer } from './server.ts';
import { assertAbsent, assertOutside } from '../../output/path.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';
import { readUntil } from '../../ui/until.ts';
import type { RestoreOptions } from '../restore/request.ts';
import { restoreCommand } from '../restore/command.ts';
import { choosePointSources } from '../../state/point-sources.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { listDrillLimits } from './limits.ts';

const DIGEST_NOTES: Partial<Record<string, string>> = {
  absent: 'no SHA-256 has confirmed its values',
  skipped: 'its SHA-256 was not checked, so its values may be damaged',
};
const MEMBER_NAME = 'drill';
const INITIAL_CLUSTER = `${MEMBER_NAME}=${PEER_URL}`;
const START_TIMEOUT_MS = 600_000;
/** etcd's default. A larger database gets a larger quota, as it had in its cluster. */
const QUOTA_BYTES_MIN = 2 * 2 ** 30;

/** The options of `drill`. */
export interface DrillOptions
  extends
    DrillChoiceOptions,
    RunOptions,
    Pick<
      RestoreOptions,
      'until' | 'backups' | 'keepTail' | 'acceptLoss' | 'skipHashCheck' | 'targetVersion'
    > {
  /** Path of an etcd program. Defaults to the bundled server. */
  etcd?: string | undefined;
  /** Keeps the restored data directory at this path, which must not exist. Its authentication is off. */
  output?: string | undefined;
  /** Milliseconds to wait for the server to answer, or 0 for no limit. Defaults to ten minutes. */
  startTimeout?: number | undefined;
  /** The API server's EncryptionConfiguration file. The drill fails unless it decrypts every live object. Defaults to an included one. */
  encryptionConfig?: string | undefined;
  /** Maximum age of the backup, in milliseconds. */
  maxAge?: number | undefined;
}

/** The result of `drill`. */
export interface DrillResult extends Warned {
  /** The backup that was restored. For a folder of backups, it is the newest. */
  path: string;
  /** `comes-up`: a server has started and returned every key. `too-old`: it has, but `maxAge` is exceeded. Any other outcome is an error. */
  verdict: 'comes-up' | 'too-old';
  /** Time of the end of the drill. */
  drilledAt: string;
  /** Name of the host that ran the drill. */
  host: string;
  /** SHA-256 in hex of the backup as it is stored. Null for a directory, and for a backup that was not read to its end. */
  sha256: string | null;
  /** Time of the backup: the earliest of its file, its name and the last write of Kubernetes. Null if it is unknown or in the future. */
  backupAt: string | null;
  /** The maximum age. */
  maxAgeMs: number | null;
  /** The server and its version, such as `etcd 3.6.5`. */
  server: string;
  /** The version of etcd that the server reports, such as `3.6.5`. */
  serverVersion: string;
  /** Revision at which the keys were read. */
  revision: number;
  /** Number of keys that the server has returned. */
  keyCount: number;
  /** SHA-256 of the keys in hex, which is equal for the database and the server. */
  keysSha256: string;
  /** Names of the alarms that are active in the restored cluster, such as `NOSPACE`. */
  alarms: string[];
  /** The keys and the CA that Kubernetes needs in order to use the data. Null for other data. */
  kubernetes: KubeNeeds | null;
  /** Whether `acceptLoss` was needed, or the input is itself a partial recovery. */
  lossy: boolean;
  /** How the input was derived, and what it lacks. */
  notes: string[];
  /** The data directory, if it was kept. */
  output: string | null;
  /** Time of a recovery: the sum of `restoreMs` and `startMs`. */
  recoveryMs: number;
  /** Time to fetch, check and restore the input. */
  restoreMs: number;
  /** Time until the server answered. */
  startMs: number;
  /** Time to read the keys. */
  readMs: number;
}

/** Runs the drill. Throws the errors of `restoreSnapshot`, and `drill.failed`. The input is not changed. */
export async function drill(operand: string, options: DrillOptions, context: Context): Promise<DrillResult> {
  const { output, etcd, startTimeout = START_TIMEOUT_MS } = options;
  if (etcd === '')
    throw new UsageError('usage', '--etcd must not be empty', { hint: 'pass the path of an etcd program' });
  // An invalid point fails before any work.
  const until = readUntil(options);
  const { encryptionConfig } = options;
  let keys =
    encryptionConfig === undefined
      ? undefined
      : { keyring: readKeyring(encryptionConfig), label: encryptionConfig };
  const { signal } = context;
  context.expectPhases?.(4);
  if (output !== undefined) {
    assertAbsent(output);
    assertOutside(output, operand);
  }
  using socket = makeDrillSocket();
  const destination = await chooseDestination(operand, { ...options, until }, context);
  const [source] =
    destination || options.backups !== undefined
      ? [operand]
      : await choosePointSources(operand, { until }, context);
  const backup: ListedBackup = destination ? { path: operand } : await chooseBackup(source, options, context);
  const { path } = backup;
  const scratch = output === undefined ? new ScratchDirectory(path) : undefined;
  using _ = onDispose(() => scratch?.remove());
  const dataDir = output ?? join(scratch!.path, MEMBER_NAME);

  const member = { name: MEMBER_NAME, dataDir, initialCluster: INITIAL_CLUSTER };
  const onIncluded = (files: IncludedFiles): void => void (keys ??= findIncludedKeys(files));
  const onFollowed = ({ timeMs }: { timeMs: number }): void => void (backup.modifiedMs = timeMs);
  const fromCommand = { isTrial: true, isOfFolder: path !== operand, onIncluded, destination, onFollowed };
  const restoring = { ...options, ...member, bumpRevision: 0, fromCommand };
  using digest = new BackupDigest(path);
  const tapped: Context = { ...context, tapStream: (chunks) => digest.tap(chunks) };
  const [restored, restoreMs] = await timed(() => restoreCommand.callWithin(path, restoring, tapped));
  using __ = onDispose(() => signal?.aborted && removeTree(context.disk, dataDir));
  const database = memberDatabasePath(join(dataDir, 'member'));
  const kubernetes = keys ? await decryptObjects(database, keys, context) : restored.kubernetes;
  const stored = await hashStoredKeys(database, context);

  const command = buildServerCommand(etcd, { dataDir, database });
  const label = etcd ?? 'the bundled server';
  const starting = { command, label, socket, timeoutMs: startTimeout, signal };
  context.progress?.('starting the server');
  const [started, startMs] = await timed(() => startDrillServer(starting));
  await using server = started;

  const read = withClient({ endpoint: socket.url }, signal, async (client) => ({
    ...(await hashServedKeys(client, stored, context)),
    alarms: (await client.call('Alarm', {})).alarms,
  }));
  const [served, readMs] = await timed(() => read).catch((error: unknown) => {
    if (!(error instanceof ToolError) || error.code !== 'rpc.status') throw error;
    throw server.explain(`failed while its keys were read (${error.message})`);
  });
  if (served.hash !== stored.hash) {
    const counts = `${plural(served.keyCount, 'key')}, and the backup has ${stored.keyCount}`;
    throw new ToolError(
      'drill.failed',
      `${label} serves other data than ${path}: the hashes differ; it has ${counts}`,
    );
  }
  const { origin, verdict } = restored;
  const recoveryNote =
    verdict && !until && !destination
      ? `rebuilt by a recovery (${verdict.toUpperCase()}), so the input itself may be damaged`
      : undefined;
  const digestNote = DIGEST_NOTES[restored.digest];
  const alarms = [...new Set(served.alarms.map(({ alarm }) => alarmName(alarm)))];
  const lossy = verdict === 'partial' || origin?.lossy === true;
  const doubts = [recoveryNote, digestNote, origin?.doubt].filter((note) => typeof note === 'string');
  // With `until`, the last write is that of the chosen point, not of the backup.
  const age = judgeAge(backup, { maxAgeMs: options.maxAge, kubernetes: until ? null : kubernetes });
  return {
    path,
    verdict: age.isTooOld ? 'too-old' : 'comes-up',
    drilledAt: new Date().toISOString(),
    host: hostname(),
    sha256: destination ? null : await digest.read(),
    backupAt: age.backupAt,
    maxAgeMs: options.maxAge ?? null,
    server: etcd === undefined ? `the bundled server as etcd ${server.version}` : `etcd ${server.version}`,
    serverVersion: server.version,
    revision: served.revision,
    keyCount: served.keyCount,
    keysSha256: served.hash,
    alarms,
    kubernetes,
    lossy,
    notes: [...(origin?.changes ?? []), ...doubts],
    warnings: [...listDrillLimits({ lossy, alarms }), ...doubts],
    output: output ?? null,
    recoveryMs: restoreMs + startMs,
    restoreMs,
    startMs,
    readMs,
  };
}

function buildServerCommand(
  etcd: string | undefined,
  { dataDir, database }: { dataDir: string; database: string },
): string[] {
  const flags = {
    name: MEMBER_NAME,
    'data-dir': resolve(dataDir),
    'listen-client-urls': CLIENT_URL,
    'advertise-client-urls': CLIENT_URL,
    'listen-peer-urls': PEER_URL,
    'initial-advertise-peer-urls': PEER_URL,
    'initial-cluster': INITIAL_CLUSTER,
    'quota-backend-bytes': Math.max(QUOTA_BYTES_MIN, 2 * statSync(database).size),
  };
  // No other process knows the temporary directory, so a host without locks can run a drill too.
  const program = etcd === undefined ? [...ownCommand(), 'serve', '--no-lock'] : [etcd];
  return [...program, ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)];
}

/** Throws `kube.encrypted` unless an API server with these keys could read every live object. */
async function decryptObjects(
  database: string,
  { keyring, label }: LabeledKeyring,
  { signal }: Context,
): Promise<KubeNeeds | null> {
  const report = await verify(database, { layers: ['history'], keyring, signal });
  const damage = report.findings.find(countsAsDamage);
  if (damage) throw new CorruptError(damage.code, damage.message);
  const { kubernetes = null } = report.facts;
  const problems = describeUnusableKeys(kubernetes?.encryptionKeys ?? [], label);
  if (problems.length > 0)
    throw new ToolError('kube.encrypted', problems.join('; '), { hint: OLD_KEYS_HINT });
  return kubernetes;
}

async function timed<T>(run: () => Promise<T>): Promise<[result: T, tookMs: number]> {
  const began = performance.now();
  return [await run(), Math.round(performance.now() - began)];
}
