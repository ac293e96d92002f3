/** The files of a simulated cluster in memory, with the facts that the judge needs about them. */
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { State, TrueEntry } from './state.ts';

export const PAGE_SIZE = 4096;
export const DIGEST_SIZE = 32;

/** A WAL record. `end` is the offset after its frame. */
export interface RecordSpan {
  start: number;
  end: number;
  entry?: TrueEntry | undefined;
  /** The commit index that the WAL shows from this record on. */
  commit: number;
}

export interface Damage {
  kind: 'zeroed' | 'stale' | 'flipped' | 'cut' | 'missing';
  offset: number;
  /** The bytes that replace those at `offset`. Empty if the file is cut or missing. */
  bytes: Uint8Array;
}

export interface SimulatedFile {
  kind: 'database' | 'backup' | 'segment' | 'snapshot';
  /** Path below the input; empty if the input is this file. */
  path: string;
  /** Content before the damage. */
  bytes: Buffer;
  /** Size with the preallocated zeros. */
  sizeBytes?: number;
  /** Earlier contents of a database, newest first. */
  earlier?: readonly Buffer[];
  records?: readonly RecordSpan[];
  /** The last entry that a database or a raft snapshot includes. */
  entry?: TrueEntry | undefined;
  damage?: readonly Damage[];
}

/** One operand of `recover` or of a reader. */
export interface Input {
  kind: 'directory' | 'database' | 'backup' | 'edited' | 'result';
  label: string;
  files: readonly SimulatedFile[];
  /** The newest entry in any of the files. */
  last: TrueEntry;
  memberId?: bigint;
  /** Highest index that the files show to be committed. */
  commit?: number;
  /** The last entry that the member of a directory has applied. */
  served?: TrueEntry | undefined;
  /** The time at which a backup was taken, and its cluster. */
  taken?: { timeMs: number; clusterId: bigint };
  /** The state of an earlier result that was PARTIAL. */
  lossyState?: State | undefined;
  /** Whether such a result was made from several histories, so that it can be of another one than `last`. */
  isMixed?: boolean;
}

export const isDamaged = ({ damage = [] }: SimulatedFile): boolean => damage.length > 0;
export const isIntact = ({ files }: Input): boolean => !files.some(isDamaged);
export const hasDamage = ({ damage = [] }: SimulatedFile, ...kinds: Array<Damage['kind']>): boolean =>
  damage.some(({ kind }) => kinds.includes(kind));

/** Returns the content after the damage, without the preallocated zeros. Undefined if the file is missing. */
export function damagedBytes(file: SimulatedFile): Buffer | undefined {
  if (hasDamage(file, 'missing')) return undefined;
  let content = isDamaged(file) ? Buffer.from(file.bytes) : file.bytes;
  for (const { kind, offset, bytes } of file.damage ?? []) {
    if (kind === 'cut') content = content.subarray(0, offset);
    else if (offset < content.length) content.set(bytes.subarray(0, content.length - offset), offset);
  }
  return content;
}

/** Returns whether a database or a segment has any byte left. */
export const holdsData = ({ files }: Input): boolean =>
  files.some((file) => file.kind !== 'snapshot' && damagedBytes(file)?.some((byte) => byte !== 0));

export function writeInput(path: string, { kind, files }: Input): void {
  if (kind === 'directory')
    for (const name of ['snap', 'wal']) mkdirSync(join(path, 'member', name), { recursive: true });
  else mkdirSync(dirname(path), { recursive: true });
  for (const file of files) {
    const content = damagedBytes(file);
    if (!content) continue;
    writeFileSync(join(path, file.path), content);
    if (file.sizeBytes && !hasDamage(file, 'cut')) truncateSync(join(path, file.path), file.sizeBytes);
  }
}

/** Returns a text that changes with every write below `folder`. */
export function fingerprintsIn(folder: string): string {
  const lines = readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => {
    const { ino, size, mtimeNs, ctimeNs } = statSync(join(folder, name), { bigint: true });
    return [name, ino, size, mtimeNs, ctimeNs].join();
  });
  return lines.sort().join('\n');
}

export function describeInput({ label, files, last }: Input): string {
  const faults = files.flatMap(({ path, bytes: content, damage = [] }) =>
    damage.map(
      ({ kind, offset, bytes }) =>
        `\n    ${path || 'file'} (${content.length} bytes): ${kind} ${bytes.length} bytes at ${offset}`,
    ),
  );
  const place = `history ${last.history}, entry ${last.term}/${last.index}, revision ${last.state.revision}`;
  return `${label}; ${place}${faults.join('')}`;
}

const META_START = 16;
const META_TXID = 64;
const META_CHECKSUM = 72;

/** Returns a backup as etcd sends it: both meta pages name the newest root, and the SHA-256 follows. */
export function backupOf(database: Buffer): Buffer {
  const txidOf = (page: number): bigint => database.readBigUInt64LE(page * PAGE_SIZE + META_TXID);
  const live = txidOf(0) > txidOf(1) ? 0 : 1;
  const backup = Buffer.from(database);
  for (const id of [0, 1]) {
    const page = backup.subarray(id * PAGE_SIZE, (id + 1) * PAGE_SIZE);
    database.copy(page, META_START, live * PAGE_SIZE + META_START, (live + 1) * PAGE_SIZE);
    page.writeBigUInt64LE(txidOf(live) - BigInt(id), META_TXID);
    let hash = 0xcbf29ce484222325n;
    for (const byte of page.subarray(META_START, META_CHECKSUM))
      hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
    page.writeBigUInt64LE(hash, META_CHECKSUM);
  }
  return Buffer.concat([backup, createHash('sha256').update(backup).digest()]);
}
