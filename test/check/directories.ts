/** Data directories for tests: fixtures from real etcd, unpacked as sparse files, and small generated ones. */
import assert from 'node:assert/strict';
import {
  closeSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { realDisk } from '../../src/base/fs/disk.ts';
import { crc32c } from '../../src/base/hash/crc32c.ts';
import type { VerifyReport } from '../../src/check/report.ts';
import { verify } from '../../src/check/verify.ts';
import { internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { encodeSnapFile, formatSnapName } from '../../src/format/snap/file.ts';
import { encodeV2Store } from '../../src/format/snap/v2store.ts';
import { formatSegmentName } from '../../src/format/wal/name.ts';
import { SegmentWriter } from '../../src/format/wal/writer.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import { buildDatabase, type DatabaseSpec, MEMBER, metaRows, put, text } from '../store/database-builder.ts';
import { type Length, unpacked } from '../support/fixtures.ts';
import { scratch } from '../support/scratch.ts';

const CHUNK = 1 << 16;
const ZEROS = Buffer.alloc(CHUNK);

/** Unpacks a `.tar.gz` or `.gz` fixture as {@link unpacked} does, and returns the path of its only entry. */
export function unpackSparsely(path: string, length?: Length): string {
  const folder = unpacked(path, '', length);
  return join(folder, readdirSync(folder)[0]!);
}

/** Returns the member directory of the fixture that an etcd version wrote. */
export function memberOf(version: string, length?: Length): string {
  return join(unpackSparsely(`datadir/datadir-${version}.tar.gz`, length), 'member');
}

export function writeSparsely(path: string, content: Buffer, mode = 0o600): void {
  const fd = openSync(path, 'w', mode);
  ftruncateSync(fd, content.length);
  for (let at = 0; at < content.length; at += CHUNK) {
    const chunk = content.subarray(at, at + CHUNK);
    if (!chunk.equals(ZEROS.subarray(0, chunk.length))) writeSync(fd, chunk, 0, chunk.length, at);
  }
  closeSync(fd);
}

/** Returns the paths of all files under `path`, and their total size. */
export function filesIn(path: string): { paths: string[]; totalBytes: number } {
  const entries = statSync(path).isDirectory()
    ? readdirSync(path, { recursive: true, encoding: 'utf8' })
    : [''];
  const paths = entries.map((name) => join(path, name)).filter((one) => statSync(one).isFile());
  return { paths: paths.sort(), totalBytes: paths.reduce((sum, one) => sum + statSync(one).size, 0) };
}

/** Calls `run`, and fails if it changes names, content, times or modes under `path`. */
export async function unchangedTree<T>(path: string, run: () => Promise<T>): Promise<T> {
  const state = (): unknown[] =>
    filesIn(path).paths.map((one) => {
      const { mtimeNs, ctimeNs, ino, mode, size } = statSync(one, { bigint: true });
      return { one, mtimeNs, ctimeNs, ino, mode, size, crc: crc32c(readFileSync(one)) };
    });
  const before = state();
  const result = await run();
  assert.deepEqual(state(), before);
  return result;
}

/** Verifies a directory. Fails if the directory changed, or if a byte is not accounted for. */
export async function verifyDirectory(directory: string): Promise<VerifyReport> {
  const report = await unchangedTree(directory, () => verify(directory));
  assert.equal(report.totalBytes, filesIn(directory).totalBytes, 'all bytes are accounted for');
  return report;
}

/** Returns `severity code: message` for each finding of the layer `WAL`. */
export const logFindings = ({ findings }: VerifyReport): string[] =>
  findings
    .filter(({ layer }) => layer === 'WAL')
    .map(({ severity, code, message }) => `${severity} ${code}: ${message}`);

/** Asserts that the layer `WAL` has exactly these findings. */
export function assertLog(report: VerifyReport, expected: readonly RegExp[]): void {
  const found = logFindings(report);
  assert.equal(found.length, expected.length, found.join('\n'));
  for (const [i, message] of expected.entries()) assert.match(found[i]!, message);
}

export interface LogSpec {
  /** Entries start at index 1. All have term 2, except the bootstrap entry at index 1. */
  lastIndex?: number;
  commit?: number;
  /** Snapshot records, written after the entries. */
  snapshots?: ReadonlyArray<{ index: number; term: number }>;
  nodeId?: bigint;
  /** Entry data by index. Other entries are empty. */
  data?: Readonly<Record<number, Uint8Array>>;
  /** Index where a new segment begins. */
  cutAt?: number;
}

export interface MemberSpec {
  database?: DatabaseSpec;
  consistentIndex?: number;
  log?: LogSpec;
  /** .snap files. */
  snaps?: ReadonlyArray<{ index: number; term: number }>;
}

/** The request that wrote the only record of the default database. */
const PUT_A = internalRaftRequest.encode({ header: { id: 1n }, put: { key: text('a'), value: text('v') } });
const CLUSTER_ID = 0xcdf818194e3a8c32n;
/** Small, because the preallocated space is irrelevant here. */
const SEGMENT_SIZE = 16384;

/** Creates a 3.6 data directory whose WAL has 20 entries, all applied. Returns the member directory. */
export function plantMember(directory: string, spec: MemberSpec = {}): string {
  const member = join(directory, 'member');
  mkdirSync(join(member, 'snap'), { recursive: true });
  mkdirSync(join(member, 'wal'));
  const { consistentIndex = 20 } = spec;
  const meta = metaRows({ consistent_index: encodeIndex(consistentIndex) });
  const database = { records: [put(2, 'a')], ...spec.database };
  const file = buildDatabase({ ...database, buckets: { meta, ...database.buckets } });
  writeFileSync(join(member, 'snap', 'db'), file, { mode: 0o600 });
  for (const snap of spec.snaps ?? [])
    writeFileSync(join(member, 'snap', formatSnapName(snap)), snapFile(snap));
  writeLog(join(member, 'wal'), { ...spec.log, data: { 2: PUT_A, ...spec.log?.data } });
  return member;
}

export function snapFile(snap: { index: number; term: number }, member = MEMBER): Uint8Array {
  const data = encodeV2Store(
    { members: [member], removedMembers: [], clusterVersion: '3.5.0' },
    { style: 'live' },
  );
  const confState = { voters: [member.id], autoLeave: false };
  return encodeSnapFile({ data, metadata: { confState, ...snap } }, { zeros: 'write' });
}

export function writeLog(walDir: string, log: LogSpec): void {
  const { lastIndex = 20, commit = lastIndex, nodeId = MEMBER.id, cutAt, snapshots = [], data = {} } = log;
  const disk = realDisk();
  let sequence = 0;
  const begin = (index: number, crc: number): SegmentWriter => {
    const path = join(walDir, formatSegmentName({ sequence: sequence++, index }));
    // etcd trims a segment to its records before it starts the next one.
    const preallocateBytes = index < (cutAt ?? 0) ? 0 : SEGMENT_SIZE;
    const writer = SegmentWriter.create(disk, path, { zeros: 'write', preallocateBytes, crc });
    return writer.metadata({ nodeId, clusterId: CLUSTER_ID });
  };
  let writer = begin(0, 0).snapshot({ index: 0, term: 0 });
  for (let index = 1; index <= lastIndex; index++) {
    if (index === cutAt) {
      writer.close();
      writer = begin(index, writer.crc);
      writer.state({ term: 2, vote: nodeId, commit: index - 1 });
    }
    writer.entry({ index, term: 2, type: 0, data: data[index] });
  }
  writer.state({ term: 2, vote: nodeId, commit });
  for (const snapshot of snapshots) writer.snapshot(snapshot);
  writer.close();
}

/** A member with a .snap file and a snapshot record at index 10. */
export const WITH_SNAP: MemberSpec = {
  snaps: [{ index: 10, term: 2 }],
  log: { snapshots: [{ index: 10, term: 2 }] },
};
export const SNAP = '0000000000000002-000000000000000a.snap';
export const SEGMENT_0 = '0000000000000000-0000000000000000.wal';

/** Creates a data directory for one test. */
export function plant(
  t: Parameters<typeof scratch>[0],
  spec: MemberSpec = {},
): { directory: string; member: string } {
  const directory = scratch(t);
  return { directory, member: plantMember(directory, spec) };
}
