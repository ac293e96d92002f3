/** `snap dump`: decodes a raft snapshot, even if its checksum is wrong. */
import { isDirectory } from '../../base/fs/directory.ts';
import { openFile } from '../../base/fs/source.ts';
import type { Context } from '../../context.ts';
import { CorruptError, findingOf, UsageError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { type JsonValue, parseJson } from '../../format/proto/json-ids.ts';
import { isObject } from '../../format/proto/member-json.ts';
import { envelope } from '../../format/proto/snappb.ts';
import { decodeSnapFile, readSnapBytes } from '../../format/snap/file.ts';
import { decodeV2Store } from '../../format/snap/v2store.ts';
import { openInput } from '../../input/input.ts';
import type { DamageOptions, Filled, RunOptions, Warned } from '../../ui/options.ts';
import { type ConfStateJson, confStateJson } from '../../ui/raft-json.ts';

/** The options of `snapDump`. */
export interface SnapDumpOptions extends RunOptions, DamageOptions {}

/** The contents of a raft snapshot. */
export interface SnapDumpResult extends Warned {
  /** The input as given. */
  path: string;
  /** Size of the file. */
  sizeBytes: number;
  /** CRC-32C checksum that is stored in the file. */
  crc: number;
  /** Term of the last entry that the snapshot covers. */
  term: number;
  /** Index of that entry. */
  index: number;
  /** The members as raft knows them. */
  confState: ConfStateJson;
  /** Cluster version in the v2 store. */
  clusterVersion: string | null;
  /** Members in the v2 store, or null if it is malformed. */
  members: SnapMember[] | null;
  /** Ids of the removed members in the v2 store, or null if it is malformed. */
  removedMembers: string[] | null;
  /** The values of the v2 store. */
  v2Values: V2Value[];
  /** The stored v2 store, unless it is not JSON. It has 64-bit numbers, and is therefore kept as text. */
  v2Store: string | null;
}

export interface SnapMember {
  /** Id of the member. */
  id: string;
  /** Name of a member that has started. */
  name: string | null;
  /** URLs for the other members. */
  peerUrls: readonly string[];
  /** URLs for clients. */
  clientUrls: readonly string[];
  /** Whether the member does not vote. */
  learner: boolean;
}

interface V2Value {
  /** Path of the node. */
  key: string;
  /** Its value. */
  value: string;
}

/** Reports the damage that leaves a part readable, and throws if nothing can be decoded. */
export async function snapDump(
  path: string,
  { onFinding: findings }: Filled<SnapDumpOptions, 'onFinding'>,
  context: Context,
): Promise<SnapDumpResult> {
  using input = await openInput(path, { skipsLevelCopy: true }, context);
  if (isDirectory(input.path))
    throw new UsageError('usage', `${path} is a directory, but snap dump reads one raft snapshot`, {
      hint: 'pass a file from member/snap whose name ends in .snap',
    });
  input.damage.forEach(findings);
  using source = openFile(input.path);
  const where = { file: input.path };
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
  const members = store?.members.map(({ id, name, peerUrls, clientUrls, isLearner }) => ({
    id: formatId(id),
    name: name || null,
    peerUrls,
    clientUrls,
    learner: isLearner,
  }));
  return {
    path,
    sizeBytes: source.size,
    crc,
    term: metadata.term,
    index: metadata.index,
    confState: confStateJson(metadata.confState),
    clusterVersion: store?.clusterVersion ?? null,
    members: members ?? null,
    removedMembers: store?.removedMembers.map(formatId) ?? null,
    v2Values: [...valuesIn(isObject(json) ? json['Root'] : undefined)].map(([key, value]) => ({
      key,
      value,
    })),
    v2Store: json === undefined ? null : Buffer.from(data).toString(),
    warnings: [],
  };
}

/** Yields the path and value of each file node in the v2 store. */
export function* valuesIn(node: JsonValue | undefined): Generator<[path: string, value: string]> {
  if (!isObject(node)) return;
  const { Path: path, Value: value, Children: children } = node;
  if (isObject(children)) for (const child of Object.values(children)) yield* valuesIn(child);
  else if (typeof path === 'string' && typeof value === 'string') yield [path, value];
}
