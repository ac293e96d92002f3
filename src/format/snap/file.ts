/**
 * Reads and writes `.snap` files: the name, the checksum and the raft snapshot. See README.md for the format and
 * `v2store.ts` for the snapshot's `data`. Source: etcd v3.6 server/etcdserver/api/snap/snapshotter.go.
 */
import { readAt, type Source } from '../../base/fs/source.ts';
import { crc32c } from '../../base/hash/crc32c.ts';
import { CorruptError, findingOf, type FindingSink, type Where } from '../../errors.ts';
import type { MessageInit, Zeros } from '../proto/field.ts';
import { type Snapshot, snapshot as snapshotMessage } from '../proto/raftpb.ts';
import { envelope } from '../proto/snappb.ts';

/** The parts of a `.snap` file name. */
export interface SnapName {
  term: number;
  index: number;
}

/** Content of a `.snap` file: the v2 store in `data`, and the index, term and membership in `metadata`. */
export type SnapFile = Snapshot;

/** Size limit. Files are typically about 10 KB, but old v2 user data can make them much larger. */
const FILE_SIZE_MAX = 2 ** 30;
const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/;
const RECEIVED_NAME = /^([0-9a-f]{16})\.snap\.db$/;

export function formatSnapName({ term, index }: SnapName): string {
  return `${hex16(term)}-${hex16(index)}.snap`;
}

/** Returns undefined if `name` is not a `.snap` file name. */
export function parseSnapName(name: string): SnapName | undefined {
  const found = NAME.exec(name);
  if (!found) return undefined;
  const term = Number.parseInt(found[1]!, 16);
  const index = Number.parseInt(found[2]!, 16);
  return Number.isSafeInteger(term) && Number.isSafeInteger(index) ? { term, index } : undefined;
}

/** Returns the file name of the database that a leader sent with the raft snapshot at `index`. */
export function receivedName(index: number): string {
  return `${hex16(index)}.snap.db`;
}

/** Returns the index in the name of a received database. Returns undefined for any other name. */
export function parseReceivedName(name: string): number | undefined {
  const index = RECEIVED_NAME.exec(name)?.[1];
  return index === undefined ? undefined : Number.parseInt(index, 16);
}

function hex16(value: number): string {
  return value.toString(16).padStart(16, '0');
}

/** Reads and decodes a whole file. */
export function readSnapFile(source: Source): SnapFile {
  return decodeSnapFile(readSnapBytes(source), { file: source.name });
}

/** Reads the whole file. Throws `snap.malformed` if it exceeds the size limit. */
export function readSnapBytes(source: Source): Uint8Array {
  if (source.size <= FILE_SIZE_MAX) return readAt(source, 0, source.size);
  const message = `${source.size} bytes are more than any .snap file has`;
  throw new CorruptError('snap.malformed', message, { where: { file: source.name } });
}

/**
 * Decodes a file. Throws `snap.empty`, `snap.crc` or `snap.malformed`. If `report` is given, a checksum mismatch is
 * reported instead of thrown. Bytes fields are views of `bytes`.
 */
export function decodeSnapFile(bytes: Uint8Array, where: Where = {}, report?: FindingSink): SnapFile {
  if (bytes.length === 0) throw empty('the file is empty', where);
  const { crc, data } = decodePart(() => envelope.decode(bytes, where));
  if (data === undefined || data.length === 0) throw empty('the file holds no snapshot', where);
  if (crc === 0) throw empty('the file holds no checksum', where);
  const computed = crc32c(data);
  if (computed !== crc) {
    const damage = new CorruptError(
      'snap.crc',
      `the file has CRC ${hex8(crc)}, but its content hashes to ${hex8(computed)}`,
      {
        where,
        upstream: 'snap: crc mismatch',
      },
    );
    if (!report) throw damage;
    report(findingOf(damage));
  }
  const offset = (where.offset ?? 0) + data.byteOffset - bytes.byteOffset;
  return decodePart(() => snapshotMessage.decode(data, { ...where, offset }));
}

function empty(message: string, where: Where): CorruptError {
  return new CorruptError('snap.empty', message, { where, upstream: 'snap: empty snapshot' });
}

function decodePart<V>(decode: () => V): V {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    throw new CorruptError('snap.malformed', error.message, {
      ...(error.where ? { where: error.where } : {}),
      cause: error,
    });
  }
}

function hex8(crc: number): string {
  return `0x${crc.toString(16).padStart(8, '0')}`;
}

/** Encodes a file. `zeros` must match the target etcd version. */
export function encodeSnapFile(snapshot: MessageInit<SnapFile>, options: { zeros: Zeros }): Uint8Array {
  const data = snapshotMessage.encode(snapshot, options);
  return envelope.encode({ crc: crc32c(data), data }, options);
}
