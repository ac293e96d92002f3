/** Data that real etcd has written, with its true history, and the tools that break a copy of it. */
import assert from 'node:assert/strict';
import { copyFileSync, linkSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { withClient } from '../../src/client/with-client.ts';
import { COMPARE_RESULT, COMPARE_TARGET } from '../../src/format/proto/rpcpb.ts';
import { listSegments } from '../../src/format/wal/reader.ts';
import { type DatabaseMap, mapDatabase, type RecordSpan } from '../fuzz/database-map.ts';
import { identityOf, type Version as KeyVersion, versionsIn } from '../support/recovery-truth.ts';
import {
  ask,
  compactPhysically,
  type EtcdServer,
  runLoad,
  snapshotSave,
  startCluster,
  type Version,
} from './etcd.ts';
import { databaseIn, serve } from './healthy.ts';

export const PAGE_SIZE = 4096;
export const NAMESPACE = '/registry/configmaps/shop/';
/** Size of the requests that fill a segment, which has 64 MB in every etcd. */
const FILLER_SIZE = 1 << 20;

/** The undamaged files. No test changes them. */
export interface Originals {
  version: Version;
  /** A stopped member with three WAL segments. The first one includes the only compaction. */
  member: string;
  /** A copy of that member, and a backup, from the middle of the second segment. */
  stale: string;
  backup: string;
  /** A backup of the final state. */
  latest: string;
  history: KeyVersion[];
  /** Three killed members. The last one was stopped before the final writes. */
  cluster: { members: string[]; history: KeyVersion[] };
}

export const segmentsIn = (dataDir: string): string[] =>
  listSegments(join(dataDir, 'member', 'wal')).segments.map(({ path }) => path);

function historyOf(...backups: string[]): KeyVersion[] {
  const versions = backups.flatMap((path) => versionsIn(readFileSync(path)));
  return [...new Map(versions.map((version) => [identityOf(version), version])).values()];
}

async function write(server: EtcdServer, seed: number): Promise<number> {
  await runLoad(server, { kind: 'bench', seed, revisions: 600, keys: 100 + 100 * seed, valueMax: 2000 });
  const mixed = { operations: 100, prefix: `app${seed}/`, leases: false, compact: false, users: false };
  return (await runLoad(server, { kind: 'mixed', seed, ...mixed })).revision;
}

/** Sends large transactions that write nothing, until etcd has begun a new segment. */
async function fillSegment({ endpoint, dataDir }: EtcdServer): Promise<void> {
  const key = Buffer.from('filler');
  const compare = [{ key, target: COMPARE_TARGET.mod, result: COMPARE_RESULT.less, modRevision: 0n }];
  const success = [{ requestPut: { key, value: Buffer.alloc(FILLER_SIZE, 'f') } }];
  const count = segmentsIn(dataDir).length;
  await withClient({ endpoint }, undefined, async (client) => {
    while (segmentsIn(dataDir).length === count) await client.call('Txn', { compare, success });
  });
}

export async function makeOriginals(version: Version, folder: string): Promise<Originals> {
  const [member, stale] = [join(folder, 'member.etcd'), join(folder, 'stale.etcd')];
  const [first, backup, latest] = [
    join(folder, 'first.db'),
    join(folder, 'backup.db'),
    join(folder, 'latest.db'),
  ];
  const options = { dataDir: member, snapshotCount: 200 };
  await serve(version, options, async (server) => {
    const [, lease] = /lease (\w+) granted/.exec((await ask(server, ['lease', 'grant', '1000000'])).stdout)!;
    await ask(server, ['put', `--lease=${lease}`, 'leased', 'value']);
    const revision = (await write(server, 1)) - 50;
    await snapshotSave(server, first);
    await compactPhysically(server, revision);
    await fillSegment(server);
    await write(server, 2);
    await snapshotSave(server, backup);
  });
  copyTree(member, stale, copyFileSync);
  await serve(version, options, async (server) => {
    for (const name of ['cart', 'prices', 'stock']) await ask(server, ['put', NAMESPACE + name, name]);
    await write(server, 3);
    await fillSegment(server);
    await write(server, 4);
    await snapshotSave(server, latest);
  });
  assert.equal(segmentsIn(member).length, 3);
  const cluster = await makeCluster(version, folder);
  return {
    version,
    member,
    stale,
    backup,
    latest,
    history: historyOf(first, latest),
    cluster,
  };
}

async function makeCluster(version: Version, folder: string): Promise<Originals['cluster']> {
  const members = ['a', 'b', 'c'].map((name) => ({
    name,
    dataDir: join(folder, `${name}.etcd`),
    snapshotCount: 200,
  }));
  const servers = await startCluster(version, members);
  const backup = join(folder, 'cluster.db');
  try {
    await write(servers[0]!, 1);
    await ask(servers[2]!, ['get', 'any']);
    await servers[2]!.stop();
    await write(servers[0]!, 2);
    // After a linearizable read, the member has every entry.
    await ask(servers[1]!, ['get', 'any']);
    await snapshotSave(servers[0]!, backup);
  } finally {
    await Promise.all(servers.map((server) => server.kill()));
  }
  return { members: members.map(({ dataDir }) => dataDir), history: historyOf(backup) };
}

/** Copies a data directory without the spare segment that etcd preallocates. */
export function copyTree(from: string, to: string, copyFile: (from: string, to: string) => void): void {
  for (const entry of readdirSync(from, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || entry.name.endsWith('.tmp')) continue;
    const path = join(entry.parentPath, entry.name);
    const target = join(to, relative(from, path));
    mkdirSync(dirname(target), { recursive: true });
    copyFile(path, target);
  }
}

/** The folder of one disaster. Its files are hard links to the originals until they are changed. */
export class Site {
  readonly originals: Originals;
  readonly folder: string;
  /** Pages that were zeroed, for tools that must be told about them. */
  readonly zeroedPages: number[] = [];
  /** Sectors whose reads fail with EIO. */
  readonly badSectors: Array<{ path: string; offset: number }> = [];
  /** Revisions that had a record in a destroyed part of a database. */
  readonly destroyedRevisions = new Set<number>();
  /** The changes that the result should hold. */
  history: KeyVersion[];

  constructor(originals: Originals, folder: string) {
    this.originals = originals;
    this.folder = folder;
    this.history = originals.history;
    mkdirSync(folder, { recursive: true });
  }

  /** Returns a copy of the member with its complete WAL. */
  member(original = this.originals.member): string {
    const dataDir = join(this.folder, relative(dirname(original), original));
    copyTree(original, dataDir, linkSync);
    return dataDir;
  }

  /** Returns a copy of the member without its oldest segments, as after a purge by etcd. */
  purgedMember(segmentCount: 1 | 2): string {
    const dataDir = this.member();
    for (const path of segmentsIn(dataDir).slice(0, segmentCount)) rmSync(path);
    return dataDir;
  }

  /** Returns a copy of a member of the cluster. */
  clusterMember(index: 0 | 1 | 2): string {
    this.history = this.originals.cluster.history;
    return this.member(this.originals.cluster.members[index]);
  }

  /** Returns a copy of a backup or a database. */
  file(original: string, name: string): string {
    const path = join(this.folder, name);
    linkSync(original, path);
    return path;
  }

  backup(): string {
    return this.file(this.originals.backup, 'backup.db');
  }

  /** Returns a copy of the member's database without its directory. */
  database(): string {
    return this.file(databaseIn(this.originals.member), 'db');
  }

  /** Replaces a file. `change` edits the bytes in place, or returns other bytes. */
  change(path: string, change: (bytes: Buffer) => Uint8Array | void): void {
    const bytes = readFileSync(path);
    const changed = change(bytes) ?? bytes;
    rmSync(path);
    writeFileSync(path, changed);
  }

  /** Zeroes the pages of a database that `choose` returns. */
  zero(path: string, choose: (map: DatabaseMap) => number[]): void {
    this.change(path, (bytes) => {
      const map = mapDatabase(bytes);
      for (const page of choose(map)) {
        bytes.fill(0, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
        this.zeroedPages.push(page);
        this.noteDestroyed(map, (record) => record.page === page);
      }
    });
  }

  noteDestroyed({ records }: DatabaseMap, isDestroyed: (record: RecordSpan) => boolean): void {
    for (const { main } of records.filter(isDestroyed)) this.destroyedRevisions.add(main);
  }

  /** Runs etcd on a copy of the member, and returns its directory. */
  async afterRunning(use: (server: EtcdServer) => Promise<unknown>, args: string[] = []): Promise<string> {
    const dataDir = join(this.folder, 'running.etcd');
    copyTree(this.originals.member, dataDir, copyFileSync);
    await serve(this.originals.version, { dataDir, args }, use);
    return dataDir;
  }
}
