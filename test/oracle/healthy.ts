/**
 * Recipes for healthy databases and directories, written by each version of real etcd. A recipe yields each sample
 * while no server is running on it.
 */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { openDatabase } from '../../src/store/database.ts';
import { readMarks } from '../../src/store/mvcc/marks.ts';
import { until } from '../support/wait.ts';
import {
  ask,
  compactPhysically,
  endpointStatus,
  etcdctl,
  etcdutl,
  freeMemberPorts,
  OracleError,
  parseEtcdJson,
  peerUrlOf,
  runLoad,
  runTool,
  snapshotSave,
  startAlone,
  startCluster,
  succeeded,
  VERSIONS,
} from './etcd.ts';
import type { EtcdServer, Ports, StartOptions, Version } from './etcd.ts';

/** One healthy database or directory. */
export interface Sample {
  name: string;
  path: string;
  walDir?: string;
  /** Whether the directory has a single voter, so that a server can start alone from a copy. */
  isSingle?: boolean;
}

/** A recipe's working folder and sample callback. The recipe may modify a sample once the callback returns. */
export interface Kitchen {
  folder: string;
  sample: (sample: Sample) => Promise<void>;
}

export interface Recipe {
  name: string;
  versions: readonly Version[];
  make: (kitchen: Kitchen) => Promise<void>;
}

export const databaseIn = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db');

/** Starts a server for generating data, without fsync and with a fast election. */
export function startQuick(version: Version, options: StartOptions): Promise<EtcdServer> {
  return startAlone(version, { unsafeNoFsync: true, ...options });
}

/** Starts a server, calls `use`, and stops the server. */
export async function serve<T>(
  version: Version,
  options: StartOptions,
  use: (server: EtcdServer) => Promise<T>,
): Promise<T> {
  const server = await startQuick(version, options);
  try {
    return await use(server);
  } finally {
    await server.stop();
  }
}

/** Stops members while a quorum remains and kills the rest, because a leader would try to transfer leadership. */
export async function endCluster(servers: readonly EtcdServer[]): Promise<void> {
  const spare = Math.ceil(servers.length / 2) - 1;
  for (const [index, server] of servers.entries()) await (index < spare ? server.stop() : server.kill());
}

/** Runs `snapshot restore` with the version's own tool. */
export async function restoreBackup(
  version: Version,
  backup: string,
  args: readonly string[],
): Promise<void> {
  const tool = version === '3.4' ? etcdctl : etcdutl;
  await succeeded(tool(version, ['snapshot', 'restore', backup, ...args]));
}

/** Restores a single-member cluster that will use `ports`. */
export function restoreSingle(
  version: Version,
  backup: string,
  target: { dataDir: string; ports: Ports; args?: readonly string[] },
): Promise<void> {
  const url = peerUrlOf(target.ports);
  return restoreBackup(version, backup, [
    `--data-dir=${target.dataDir}`,
    `--initial-cluster=default=${url}`,
    `--initial-advertise-peer-urls=${url}`,
    ...(target.args ?? []),
  ]);
}

/** Runs `defrag` on a stopped directory with the version's own tool. */
export async function defragOffline(version: Version, dataDir: string): Promise<void> {
  const tool = version === '3.4' ? etcdctl : etcdutl;
  await succeeded(tool(version, ['defrag', `--data-dir=${dataDir}`]));
}

/** Waits until the server has written the expected storage version, a few seconds after startup. */
export async function untilStorageVersion(server: EtcdServer, expected: string): Promise<void> {
  await until(async () => {
    const { stdout } = await ask(server, ['endpoint', 'status', '--write-out=json']);
    const [answer] = parseEtcdJson(stdout) as [{ Status: { storageVersion?: string } }];
    return answer.Status.storageVersion === expected;
  }, 100);
}

/** Starts a write load, and kills the server some time after the first writes. */
export async function killUnderLoad(server: EtcdServer, afterMs: number): Promise<void> {
  const args = [
    'bench',
    `--endpoint=${server.endpoint}`,
    '--revisions=1000000',
    '--keys=600',
    '--value-max=3000',
  ];
  // The load ends when the server dies or its time limit expires.
  const load = runTool('3.6', 'load', args, { timeoutMs: afterMs + 2000 }).catch(() => undefined);
  await delay(afterMs);
  await server.kill();
  await load;
}

/** Starts a compaction to a recent revision, and kills the server during it. */
export async function killWhileCompacting(
  version: Version,
  dataDir: string,
  revisionsAgo = 0,
): Promise<void> {
  const flag = version === '3.4' || version === '3.5' ? 'experimental-compaction' : 'compaction';
  // Compaction sleeps for 10 ms after each batch, so it takes many seconds.
  const server = await startQuick(version, { dataDir, args: [`--${flag}-batch-limit=3`] });
  const revision = (await endpointStatus(server)).header.revision - revisionsAgo;
  await ask(server, ['compaction', String(revision)]);
  await delay(600);
  await server.kill();
  const database = openDatabase(databaseIn(dataDir));
  const { scheduled, finished } = readMarks(database.bolt);
  database.close();
  if (scheduled === revision && finished !== revision) return;
  throw new OracleError(
    `the compaction to ${revision} is finished at ${finished}, scheduled at ${scheduled}`,
  );
}

async function empty(version: Version, { folder, sample }: Kitchen): Promise<void> {
  const dataDir = join(folder, 'data');
  const backup = join(folder, 'backup.db');
  await serve(version, { dataDir }, (server) => snapshotSave(server, backup));
  await sample({ name: 'a backup', path: backup });
  await sample({ name: 'the directory', path: dataDir, isSingle: true });
}

async function mixed(version: Version, { folder, sample }: Kitchen): Promise<void> {
  const dataDir = join(folder, 'data');
  const backup = join(folder, 'backup.db');
  const copy = join(folder, 'copy.db');
  const seed = 31 + VERSIONS.indexOf(version);
  await serve(version, { dataDir, snapshotCount: 50 }, async (server) => {
    await runLoad(server, { kind: 'mixed', operations: 240, seed, users: false });
    await snapshotSave(server, backup);
  });
  copyFileSync(databaseIn(dataDir), copy);
  await sample({ name: 'a backup', path: backup });
  await sample({ name: 'a bare copy of the database', path: copy });
  await sample({ name: 'the directory', path: dataDir, isSingle: true });
  await defragOffline(version, dataDir);
  await sample({ name: 'defragmented offline', path: dataDir });
  await serve(version, { dataDir }, async (server) => {
    await runLoad(server, { kind: 'mixed', operations: 80, seed, prefix: 'b', compact: false, auth: true });
    await ask({ ...server, user: 'root:root' }, ['defrag']);
    await ask({ ...server, user: 'root:root' }, ['put', 'after', 'defrag']);
  });
  await sample({ name: 'defragmented online, with auth on', path: dataDir, isSingle: true });
}

async function killed(version: Version, { folder, sample }: Kitchen): Promise<void> {
  for (const [number, afterMs] of [60, 250, 700].entries()) {
    const dataDir = join(folder, String(number));
    const isSynced = number === 1;
    const server = await startQuick(version, {
      dataDir,
      unsafeNoFsync: !isSynced,
      snapshotCount: 4 ** (number + 2),
    });
    await killUnderLoad(server, afterMs);
    await sample({ name: `after ${afterMs} ms`, path: dataDir, isSingle: number === 1 });
  }
}

/** Writes several WAL segments and raft snapshots, and lets etcd purge all but the last. */
async function purged(version: Version, { folder, sample }: Kitchen): Promise<void> {
  const dataDir = join(folder, 'data');
  const walDir = join(folder, 'log');
  const options = { dataDir, walDir, snapshotCount: 10, args: ['--max-snapshots=1', '--max-wals=1'] };
  await serve(version, options, async (server) => {
    const { revision } = await runLoad(server, {
      kind: 'bench',
      revisions: 200,
      keys: 6,
      parallel: 4,
      valueMin: 600_000,
      valueMax: 1_000_000,
    });
    await compactPhysically(server, revision);
  });
  await sample({ name: 'large values, separate log', path: dataDir, walDir });
  await serve(version, options, (server) => ask(server, ['put', 'after', 'purge']).then(() => delay(300)));
  await sample({ name: 'after the purge', path: dataDir, walDir });
}

async function bench(version: Version, { folder, sample }: Kitchen): Promise<void> {
  const dataDir = join(folder, 'data');
  const backup = join(folder, 'backup.db');
  await serve(version, { dataDir }, async (server) => {
    await runLoad(server, { kind: 'bench', revisions: 3000, keys: 1200, valueMax: 1500 });
    const { revision } = await runLoad(server, { kind: 'bench', revisions: 100, keys: 50, valueMax: 30_000 });
    await snapshotSave(server, backup);
    await compactPhysically(server, revision);
  });
  await sample({ name: 'a backup', path: backup });
  await sample({ name: 'compacted at its last revision', path: dataDir });
  await serve(version, { dataDir }, (server) =>
    runLoad(server, { kind: 'bench', revisions: 1200, keys: 300, seed: 2 }),
  );
  await killWhileCompacting(version, dataDir);
  await sample({ name: 'killed while it compacted', path: dataDir, isSingle: true });
}

async function restored(version: Version, { folder, sample }: Kitchen): Promise<void> {
  const backup = join(folder, 'backup.db');
  await serve(version, { dataDir: join(folder, 'source') }, async (server) => {
    await runLoad(server, { kind: 'mixed', operations: 160, seed: 5 });
    await snapshotSave(server, backup);
  });
  const cluster = ['a', 'b', 'c'].map((name, index) => `${name}=http://127.0.0.1:${index + 1}`);
  for (const name of ['a', 'c']) {
    const dataDir = join(folder, name);
    const url = cluster.find((each) => each.startsWith(name))!.slice(2);
    const place = [`--data-dir=${dataDir}`, `--name=${name}`, `--initial-advertise-peer-urls=${url}`];
    await restoreBackup(version, backup, [...place, `--initial-cluster=${cluster.join(',')}`]);
    await sample({ name: `member ${name} of three`, path: dataDir });
  }
  const dataDir = join(folder, 'bumped');
  const ports = await freeMemberPorts();
  const args = version === '3.4' ? [] : ['--bump-revision=1000000000', '--mark-compacted'];
  await restoreSingle(version, backup, { dataDir, ports, args });
  await sample({ name: 'alone, bumped', path: dataDir, isSingle: true });
  await serve(version, { dataDir, ports }, async (server) => {
    const load = { kind: 'mixed', operations: 60, prefix: 'later/', users: false, compact: false } as const;
    const { revision } = await runLoad(server, load);
    await compactPhysically(server, revision - 10);
  });
  await sample({ name: 'alone, bumped, started, compacted', path: dataDir, isSingle: true });
}

/** Three members restored by one version and started together. */
async function restoredCluster(version: Version, { folder, sample }: Kitchen): Promise<void> {
  const backup = join(folder, 'backup.db');
  await serve('3.5', { dataDir: join(folder, 'source') }, async (server) => {
    await runLoad(server, { kind: 'mixed', operations: 100, seed: 8 });
    await snapshotSave(server, backup);
  });
  const members: (StartOptions & { name: string; ports: Ports })[] = [];
  for (const name of ['a', 'b', 'c']) {
    members.push({
      name,
      dataDir: join(folder, name),
      ports: await freeMemberPorts(),
      unsafeNoFsync: true,
    });
  }
  const cluster = members.map(({ name, ports }) => `${name}=${peerUrlOf(ports)}`).join(',');
  for (const { name, dataDir, ports } of members) {
    const place = [
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      `--initial-advertise-peer-urls=${peerUrlOf(ports)}`,
    ];
    await restoreBackup(version, backup, [...place, `--initial-cluster=${cluster}`]);
  }
  const servers = await startCluster(version, members);
  try {
    await runLoad(servers[0]!, {
      kind: 'mixed',
      operations: 40,
      prefix: 'later/',
      users: false,
      compact: false,
    });
  } finally {
    await endCluster(servers);
  }
  for (const { name, dataDir } of members) await sample({ name: `member ${name}`, path: dataDir });
}

/** Writes until the quota is exceeded. The quota counts only committed data, so a fast load can finish before that. */
async function fill(server: EtcdServer): Promise<void> {
  for (let round = 0; round < 20; round++) {
    try {
      await runLoad(server, { kind: 'bench', revisions: 2000, keys: 400 });
    } catch (error) {
      if (error instanceof Error && error.message.includes('space exceeded')) return;
      throw error;
    }
  }
  throw new OracleError('the quota was not reached');
}

/** Writes two keys with a short lease. On a busy machine, the lease can expire before they are written. */
async function writeShortLived(server: EtcdServer): Promise<void> {
  for (let seconds = 1; ; seconds *= 2) {
    const { stdout } = await ask(server, ['lease', 'grant', String(seconds)]);
    const [, lease] = /lease (\w+) granted/.exec(stdout)!;
    try {
      for (const key of ['short-1', 'short-2']) await ask(server, ['put', `--lease=${lease}`, key, 'lived']);
      return;
    } catch (error) {
      if (!(error instanceof OracleError) || !error.message.includes('lease not found')) throw error;
    }
  }
}

/** Lets leases expire, then exceeds the quota. */
async function alarmed(version: Version, { folder, sample }: Kitchen): Promise<void> {
  const dataDir = join(folder, 'data');
  const backup = join(folder, 'backup.db');
  await serve(version, { dataDir, args: ['--quota-backend-bytes=400000'] }, async (server) => {
    await writeShortLived(server);
    while ((await ask(server, ['get', 'short-1', '--print-value-only'])).stdout !== '') await delay(200);
    await fill(server);
    await snapshotSave(server, backup);
  });
  await sample({ name: 'a backup', path: backup });
  await sample({ name: 'the directory', path: dataDir });
}

/** Compacts exactly at a deletion that is first or last in its transaction. */
async function tombstones(version: Version, { folder, sample }: Kitchen): Promise<void> {
  const dataDir = join(folder, 'data');
  const backup = join(folder, 'backup.db');
  await serve(version, { dataDir }, async (server) => {
    const run = (...args: string[]): Promise<unknown> => ask(server, args);
    for (const key of ['p/1', 'p/2', 'p/3', 'q']) await run('put', key, 'one'); // 2 to 5
    await run('del', 'p/', '--prefix'); // 6
    await run('put', 'p/2', 'again'); // 7
    await compactPhysically(server, 6);
    await run('del', 'q'); // 8
    await run('put', 'q', 'again'); // 9
    await run('del', 'q'); // 10
    await compactPhysically(server, 8);
    await snapshotSave(server, backup);
    await run('del', '', '--prefix'); // 11
    await compactPhysically(server, 11);
  });
  await sample({ name: 'a backup', path: backup });
  await sample({ name: 'nothing left', path: dataDir });
}

export const recipe = (name: string, versions: readonly Version[], make: Recipe['make']): Recipe => ({
  name,
  versions,
  make,
});

/** Recipes that need only one server or a restore. */
export const SINGLE_RECIPES: readonly Recipe[] = [
  ...VERSIONS.flatMap((version) => [
    recipe(`empty ${version}`, [version], (kitchen) => empty(version, kitchen)),
    recipe(`mixed ${version}`, [version], (kitchen) => mixed(version, kitchen)),
    recipe(`killed ${version}`, [version], (kitchen) => killed(version, kitchen)),
    recipe(`purged ${version}`, [version], (kitchen) => purged(version, kitchen)),
    recipe(`bench ${version}`, [version], (kitchen) => bench(version, kitchen)),
    recipe(`restored ${version}`, [version], (kitchen) => restored(version, kitchen)),
    recipe(`alarmed ${version}`, [version], (kitchen) => alarmed(version, kitchen)),
    recipe(`tombstones ${version}`, [version], (kitchen) => tombstones(version, kitchen)),
  ]),
  ...(['3.6', '3.7'] as const).map((version) =>
    recipe(`restored cluster ${version}`, ['3.5', version], (kitchen) => restoredCluster(version, kitchen)),
  ),
];
