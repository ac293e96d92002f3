/** `snap dump`: decodes a raft snapshot, even if its checksum is wrong. */
import { openFile } from '../../base/fs/source.ts';
import { CorruptError, findingOf, type FindingSink } from '../../errors.ts';
import { type JsonValue, parseJson } from '../../format/proto/json-ids.ts';
import { isObject } from '../../format/proto/member-json.ts';
import type { SnapshotMetadata } from '../../format/proto/raftpb.ts';
import { envelope } from '../../format/proto/snappb.ts';
import { decodeSnapFile, readSnapBytes } from '../../format/snap/file.ts';
import { decodeV2Store, type DecodedV2Store } from '../../format/snap/v2store.ts';

export interface SnapReport {
  sizeBytes: number;
  /** CRC-32C checksum that is stored in the file. */
  crc: number;
  metadata: SnapshotMetadata;
  /** The parts of the v2 store that etcd uses, or undefined if the store is malformed. */
  store: DecodedV2Store | undefined;
  /** The raw v2 store. */
  json: JsonValue | undefined;
}

/** Decodes a snapshot. Reports recoverable damage to `findings` and throws if nothing can be decoded. */
export function dumpSnap(path: string, findings: FindingSink): SnapReport {
  using source = openFile(path);
  const where = { file: path };
  const bytes = readSnapBytes(source);
  const { data = new Uint8Array(), metadata } = decodeSnapFile(bytes, where, findings);
  const { crc } = envelope.decode(bytes, where);
  const attempt = <V>(decode: () => V): V | undefined => {
    try {
      return decode();
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      findings(findingOf(error));
      return undefined;
    }
  };
  const json = attempt(() => parseJson(data, where));
  const store = json === undefined ? undefined : attempt(() => decodeV2Store(data, where));
  return { sizeBytes: source.size, crc, metadata, store, json };
}

/** Yields the path and value of each file node in the v2 store. */
export function* valuesIn(node: JsonValue | undefined): Generator<[path: string, value: string]> {
  if (!isObject(node)) return;
  const { Path: path, Value: value, Children: children } = node;
  if (isObject(children)) for (const child of Object.values(children)) yield* valuesIn(child);
  else if (typeof path === 'string' && typeof value === 'string') yield [path, value];
}
