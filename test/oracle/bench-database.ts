/**
 * Creates a large backup like that of a busy Kubernetes cluster, using real etcd 3.6: `node
 * dist/test/oracle/bench-database.js TARGET [megabytes=900] [seed=1] [data-dir]`. It writes about five revisions per
 * key. The seed determines the keys, the values and the order of each key's revisions.
 */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseSnapName } from '../../src/format/snap/file.ts';
import { parseSegmentName } from '../../src/format/wal/name.ts';
import { OracleError } from './cache.ts';
import {
  compactPhysically,
  endpointStatus,
  type EtcdServer,
  runLoad,
  snapshotSave,
  startCluster,
  startEtcd,
} from './etcd.ts';
import { writeAsKubernetes } from './kubernetes-load.ts';
import { writeSmallRecords } from './small-records.ts';

// Measured values: file growth per revision, and the compaction points that free about half of the pages.
const FILE_BYTES_PER_REVISION = 1520;
const REVISIONS_PER_KEY = 5;
const COMPACTED_SHARES = { compacted: 0.73, live: 0, many: 0, 'many-compacted': 0.97 };
const FILE_BYTES_PER_SMALL_RECORD = 535;
const SMALL_RECORDS_PER_KEY = 4.4;
const FILE_BYTES_PER_OBJECT = 6000;
/** etcd keeps five WAL segments. A smaller member keeps fewer, so that its WAL also lacks the first writes. */
const [SEGMENTS_MAX, FILE_BYTES_PER_SEGMENT] = [5, 180e6];
const QUOTA = `--quota-backend-bytes=${16 * 1024 ** 3}`;

/**
 * `compacted` has values of 100 B to 2 KiB, and half of its pages are free. `live` has the same values, and was never
 * compacted. `many` has records of 300 to 600 bytes, and was never compacted. `many-compacted` has the same records, after a compaction.
 */
export type BenchShape = 'compacted' | 'live' | 'many' | 'many-compacted';

export interface BenchDatabaseOptions {
  /** Target file size, accurate to a few percent. Defaults to 900 MB. */
  sizeBytes?: number;
  seed?: number;
  /** Defaults to `compacted`. */
  shape?: BenchShape;
  /**
   * Path at which to keep the stopped server's data directory. It must not exist. By default the directory is removed.
   */
  keepDataDir?: string;
}

/** Properties of the backup, and the duration of each step. */
export interface BenchDatabaseReport {
  targetPath: string;
  seed: number;
  /** Size of the backup, including its SHA-256 trailer. */
  sizeBytes: number;
  /** Pages in use after the compaction, in bytes. */
  usedBytes: number;
  revisions: number;
  keys: number;
  revision: number;
  compactRevision: number;
  loadSeconds: number;
  compactSeconds: number;
  snapshotSeconds: number;
}

/**
 * Creates the backup at `targetPath`, which must not exist. Temporarily needs about three times its size on that disk.
 */
export async function makeBenchDatabase(
  targetPath: string,
  options: BenchDatabaseOptions = {},
): Promise<BenchDatabaseReport> {
  const { sizeBytes = 900e6, seed = 1, shape = 'compacted', keepDataDir } = options;
  for (const path of [targetPath, keepDataDir]) {
    if (path !== undefined && existsSync(path)) throw new OracleError(`${path} exists`);
  }
  mkdirSync(dirname(targetPath), { recursive: true });
  const scratch = mkdtempSync(join(dirname(targetPath), 'bench-making-'));
  const dataDir = join(scratch, 'data');
  try {
    const server = await startEtcd('3.6', {
      dataDir,
      unsafeNoFsync: true,
      args: [QUOTA],
    });
    let report: BenchDatabaseReport;
    try {
      report = await fill(server, targetPath, { sizeBytes, seed, shape });
    } finally {
      await server.stop();
    }
    if (keepDataDir !== undefined) renameSync(dataDir, keepDataDir);
    return report;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function fill(
  server: EtcdServer,
  targetPath: string,
  { sizeBytes, seed, shape }: Required<Omit<BenchDatabaseOptions, 'keepDataDir'>>,
): Promise<BenchDatabaseReport> {
  const isMany = shape.startsWith('many');
  const revisions = Math.max(
    100,
    Math.round(sizeBytes / (isMany ? FILE_BYTES_PER_SMALL_RECORD : FILE_BYTES_PER_REVISION)),
  );
  const keys = Math.round(revisions / (isMany ? SMALL_RECORDS_PER_KEY : REVISIONS_PER_KEY));
  const start = Date.now();
  const load = isMany
    ? { revision: await writeSmallRecords(server.endpoint, { recordCount: revisions, keyCount: keys, seed }) }
    : await runLoad(server, { kind: 'bench', revisions, keys, seed });
  const loaded = Date.now();
  const compactRevision = Math.round(load.revision * COMPACTED_SHARES[shape]);
  if (compactRevision > 0) await compactPhysically(server, compactRevision);
  const used = await settledUse(server);
  const compacted = Date.now();
  await snapshotSave(server, targetPath);
  return {
    targetPath,
    seed,
    sizeBytes: statSync(targetPath).size,
    usedBytes: used,
    revisions,
    keys,
    revision: load.revision,
    compactRevision,
    loadSeconds: (loaded - start) / 1000,
    compactSeconds: (compacted - loaded) / 1000,
    snapshotSeconds: (Date.now() - compacted) / 1000,
  };
}

/** Returns the bytes in use after the compaction's last commit is on disk and the value is stable. */
async function settledUse(server: EtcdServer): Promise<number> {
  let before = -1;
  for (;;) {
    const { dbSizeInUse } = await endpointStatus(server);
    if (dbSizeInUse === before) return dbSizeInUse;
    before = dbSizeInUse;
    await delay(500); // the backend commits every 100 ms
  }
}

/** Creates the backup of a single member that was written as Kubernetes writes. */
export async function makeKubernetesBackup(
  targetPath: string,
  { sizeBytes = 900e6, seed = 1 }: Pick<BenchDatabaseOptions, 'sizeBytes' | 'seed'>,
): Promise<void> {
  const scratch = mkdtempSync(join(dirname(targetPath), 'bench-making-'));
  try {
    const server = await startEtcd('3.6', {
      dataDir: join(scratch, 'data'),
      unsafeNoFsync: true,
      args: [QUOTA],
    });
    try {
      const objectCount = Math.round(sizeBytes / FILE_BYTES_PER_OBJECT);
      await writeAsKubernetes(server.endpoint, { objectCount, seed });
      await snapshotSave(server, targetPath);
    } finally {
      await server.stop();
    }
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/**
 * Creates `a.etcd`, `b.etcd` and `c.etcd` in a folder: the stopped members of a cluster that was written as Kubernetes writes.
 * `earlier.db` is a backup from the end of its growth, and `latest.db` one of its last state.
 */
export async function makeBenchMembers(
  folder: string,
  { sizeBytes, isEncrypted }: { sizeBytes: number; isEncrypted: boolean },
): Promise<void> {
  const members = ['a', 'b', 'c'].map((name) => ({
    name,
    dataDir: join(folder, `${name}.etcd`),
    unsafeNoFsync: true,
    args: [QUOTA],
  }));
  const servers = await startCluster('3.6', members);
  try {
    const objectCount = Math.round(sizeBytes / FILE_BYTES_PER_OBJECT);
    const onGrown = (): Promise<unknown> => snapshotSave(servers[0]!, join(folder, 'earlier.db'));
    await writeAsKubernetes(servers[0]!.endpoint, { objectCount, seed: 1, isEncrypted, onGrown });
    for (const server of servers) await settledUse(server);
    await snapshotSave(servers[0]!, join(folder, 'latest.db'));
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
  const segmentCount = Math.min(SEGMENTS_MAX, Math.ceil(sizeBytes / FILE_BYTES_PER_SEGMENT));
  for (const { dataDir } of members) purgeWal(dataDir, segmentCount);
}

/** Removes all but the last segments, as etcd does every 30 seconds. Keeps those from the last raft snapshot on. */
function purgeWal(dataDir: string, segmentCount: number): void {
  const [walDir, snapDir] = [join(dataDir, 'member', 'wal'), join(dataDir, 'member', 'snap')];
  const snapIndex = Math.max(0, ...readdirSync(snapDir).map((name) => parseSnapName(name)?.index ?? 0));
  const names = readdirSync(walDir).filter(parseSegmentName).sort();
  for (const [i, name] of names.slice(0, -segmentCount).entries())
    if (parseSegmentName(names[i + 1]!)!.index < snapIndex) rmSync(join(walDir, name));
}

async function main(args: readonly string[]): Promise<number> {
  const [targetPath, megabytes = '900', seed = '1', keepDataDir] = args;
  if (targetPath === undefined || !(Number(megabytes) > 0) || !/^\d{1,15}$/.test(seed)) {
    process.stderr.write('usage: bench-database.js TARGET [megabytes] [seed] [data-dir]\n');
    return 2;
  }
  const options: BenchDatabaseOptions = { sizeBytes: Number(megabytes) * 1e6, seed: Number(seed) };
  if (keepDataDir !== undefined) options.keepDataDir = keepDataDir;
  process.stdout.write(`${JSON.stringify(await makeBenchDatabase(targetPath, options), undefined, 2)}\n`);
  return 0;
}

if (process.argv[1] !== undefined && realpathSync(process.argv[1]) === fileURLToPath(import.meta.url)) {
  process.exitCode = await main(process.argv.slice(2));
}
