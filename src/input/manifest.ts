/**
 * The manifest, the first file of a bundle. Its encoding is canonical: fields have a fixed order, absent fields are
 * omitted, and a final SHA-256 detects any change. The digest does not authenticate the sender.
 */
import { createHash } from 'node:crypto';
import { compareBytes } from '../base/bytes/order.ts';
import { CorruptError, ToolError, UnsupportedError } from '../errors.ts';
import { INCLUDED_DIRECTORY, normalName, problemOfName } from '../format/archive/entry-name.ts';
import { formatId, parseId } from '../format/ids.ts';
import { type JsonObject, type JsonValue, parseJson } from '../format/proto/json-ids.ts';
import { isObject } from '../format/proto/member-json.ts';
import type { WalRange } from '../datadir/needed-files.ts';

export const MANIFEST_NAME = 'manifest.json';
export const BACKUP_PART_NAME = 'snapshot.db';
/** Maximum size of a manifest in bytes. Each part adds about 300 bytes, and a WAL has one part per 64 MB. */
export const MANIFEST_SIZE_MAX = 4 << 20;
/** The first two versions both store this number. The second only allows further names of parts. */
const FORMAT = 1;

/** `running member`: the database was copied or fetched, and the WAL was copied while in use. */
export const BUNDLE_KINDS = ['member', 'running member', 'backup', 'database'] as const;
export type BundleKind = (typeof BUNDLE_KINDS)[number];

export interface BundlePart {
  /** Name in the archive, such as `member/snap/db`. */
  name: string;
  sizeBytes: number;
  /** SHA-256 of the part, in hex. */
  sha256: string;
  /** The omitted tail of a segment that was cut after its last complete record. */
  cut?: BundleCut | undefined;
}

export interface BundleCut {
  sizeBytes: number;
  reason: string;
}

/** Damage in an input that was bundled with `--accept-loss`. */
export interface BundleDamage {
  /** An error code of the etcdkit version that created the bundle. */
  code: string;
  message: string;
}

/** The KV hash that members compare. */
export interface BundleHash {
  hash: number;
  revision: number;
  /** Revision of the last compaction, or −1 if the database was never compacted. */
  compactRevision: number;
}

/** Description of a bundle. A field is undefined if its value is missing from the input or is unreadable. */
export interface Manifest {
  kind: BundleKind;
  /** Schema version, such as `3.6`. Servers before 3.6 do not store it. */
  storageVersion?: string | undefined;
  /** Cluster version as stored, such as `3.6.0`. */
  clusterVersion?: string | undefined;
  clusterId?: bigint | undefined;
  memberId?: bigint | undefined;
  memberName?: string | undefined;
  /** Revision of the last record in the database. The WAL may hold later ones. */
  revision?: number | undefined;
  /** Revision of the last compaction, or −1 if the database was never compacted. */
  compactRevision?: number | undefined;
  /** The last entry that the database has applied. */
  consistentIndex?: number | undefined;
  hashKv?: BundleHash | undefined;
  /** Range of the WAL entries. Undefined if there is no WAL or it has no entries. */
  log?: WalRange | undefined;
  /** Time at which the state was written, in ISO 8601. */
  takenAt: string;
  /** Program and version, such as `etcdkit 0.4.0`. */
  madeWith: string;
  /** Creation time of the bundle, if it was requested. */
  madeAt?: string | undefined;
  /** Damage that was found in the input. Empty if there was none. */
  damage: BundleDamage[];
  /** All files except the manifest, in archive order. */
  parts: BundlePart[];
}

type Read<T> = (value: JsonValue, field: string) => T;

const fail = (field: string, message: string): never => {
  throw new CorruptError('bundle.manifest', `${MANIFEST_NAME}: ${field} ${message}`, {
    where: { file: MANIFEST_NAME, field },
  });
};

const textMatching =
  (pattern: RegExp, what: string): Read<string> =>
  (value, field) =>
    typeof value === 'string' && pattern.test(value) ? value : fail(field, `is not ${what}`);

const integerFrom =
  (min: number, max = Number.MAX_SAFE_INTEGER): Read<number> =>
  (value, field) =>
    typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max
      ? value
      : fail(field, `is not a whole number from ${min} to ${max}`);

const count = integerFrom(0);
const id: Read<bigint> = (value, field) =>
  (typeof value === 'string' ? parseId(value) : undefined) ?? fail(field, 'is not an id in hex');
const line = textMatching(/^[^\n]{1,4096}$/, 'a line of text');
const time = textMatching(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/, 'a time as 2026-01-31T23:59:59.000Z');

/** The names of etcd's files in a bundle. */
const PART_NAME =
  /^(?:snapshot\.db|member\/snap\/(?:db|[0-9a-f]{16}-[0-9a-f]{16}\.snap|[0-9a-f]{16}\.snap\.db)|member\/wal\/[0-9a-f]{16}-[0-9a-f]{16}\.wal(?:\.broken)?)$/;

/** Accepts only names that are safe to use as paths. */
const partName: Read<string> = (value, field) => {
  const name = typeof value === 'string' ? value : '';
  const isIncluded =
    name.startsWith(`${INCLUDED_DIRECTORY}/`) && name === normalName(name) && !problemOfName(name);
  return isIncluded || PART_NAME.test(name) ? name : fail(field, 'is not a valid part name');
};

type FieldsOf<T> = { [K in keyof T]-?: Read<Exclude<T[K], undefined>> };

/** Returns a function that validates a JSON object. `fields` lists the fields in the order of their encoding. */
const record =
  <T>(fields: FieldsOf<T>, optional: readonly (keyof T)[] = []): Read<T> =>
  (value, field) => {
    if (!isObject(value)) return fail(field, 'is not an object');
    const read: Partial<T> = {};
    const path = (name: string): string => (field === '' ? name : `${field}.${name}`);
    for (const name of Object.keys(fields) as (keyof T & string)[]) {
      const given = value[name];
      if (given !== undefined) read[name] = fields[name](given, path(name));
      else if (optional.includes(name)) read[name] = undefined as T[typeof name];
      else fail(path(name), 'is missing');
    }
    for (const name of Object.keys(value)) if (!Object.hasOwn(fields, name)) fail(path(name), 'is not known');
    return read as T;
  };

const list =
  <T>(read: Read<T>, max: number): Read<T[]> =>
  (value, field) => {
    if (!Array.isArray(value) || value.length > max) return fail(field, `is not a list of up to ${max}`);
    return value.map((item, i) => read(item, `${field}[${i}]`));
  };

const PARTS_MAX = 1 << 14;
export const DAMAGE_MAX = 100;

const MANIFEST = record<Manifest>(
  {
    kind: (value, field) =>
      BUNDLE_KINDS.find((kind) => kind === value) ?? fail(field, `is none of ${BUNDLE_KINDS.join(', ')}`),
    storageVersion: line,
    clusterVersion: line,
    clusterId: id,
    memberId: id,
    memberName: line,
    revision: count,
    compactRevision: integerFrom(-1),
    consistentIndex: count,
    hashKv: record<BundleHash>({
      hash: integerFrom(0, 2 ** 32 - 1),
      revision: count,
      compactRevision: integerFrom(-1),
    }),
    log: record<WalRange>({
      firstIndex: count,
      firstTerm: count,
      lastIndex: count,
      lastTerm: count,
      commit: count,
    }),
    takenAt: time,
    madeWith: line,
    madeAt: time,
    damage: list(record<BundleDamage>({ code: line, message: line }), DAMAGE_MAX),
    parts: list(
      record<BundlePart>(
        {
          name: partName,
          sizeBytes: count,
          sha256: textMatching(/^[0-9a-f]{64}$/, 'a SHA-256 in hex'),
          cut: record<BundleCut>({ sizeBytes: count, reason: line }),
        },
        ['cut'],
      ),
      PARTS_MAX,
    ),
  },
  [
    'storageVersion',
    'clusterVersion',
    'clusterId',
    'memberId',
    'memberName',
    'revision',
    'compactRevision',
    'consistentIndex',
    'hashKv',
    'log',
    'madeAt',
  ],
);

/** Encodes ids as strings, since a JSON number cannot hold 64 bits. */
const plain = (_name: string, value: unknown): unknown =>
  typeof value === 'bigint' ? formatId(value) : value;

/** Encodes a manifest as UTF-8. Throws `bundle.manifest` if {@link decodeManifest} would reject it. */
export function encodeManifest(manifest: Manifest): Uint8Array {
  // The reader validates the fields and puts them in canonical order.
  const fields = MANIFEST(parseJson(JSON.stringify(manifest, plain)), '');
  const body = JSON.stringify({ format: FORMAT, ...fields }, plain, 2);
  const sha256 = createHash('sha256').update(body).digest('hex');
  return Buffer.from(`${body.slice(0, -'\n}'.length)},\n  "sha256": "${sha256}"\n}\n`);
}

/**
 * Decodes a manifest. Throws `CorruptError` `bundle.manifest` with the invalid field, or `UnsupportedError` for a
 * newer format.
 */
export function decodeManifest(bytes: Uint8Array): Manifest {
  if (bytes.length > MANIFEST_SIZE_MAX) fail('the text', `is longer than ${MANIFEST_SIZE_MAX} bytes`);
  const { format, sha256, ...fields } = parseObject(bytes);
  if (typeof format === 'number' && format > FORMAT) {
    const message = `the bundle needs a newer etcdkit: it is of format ${format}, and this build knows ${FORMAT}`;
    const hint = 'use a newer etcdkit, or unpack it with tar';
    throw new UnsupportedError('bundle.manifest', message, {
      where: { file: MANIFEST_NAME },
      hint,
      affects: 'format',
    });
  }
  if (format !== FORMAT) fail('format', `is not ${FORMAT}`);
  if (typeof sha256 !== 'string') fail('sha256', 'is missing');
  const manifest = MANIFEST(fields, '');
  const names = new Set<string>();
  for (const [i, { name }] of manifest.parts.entries())
    if (names.size === names.add(name).size) fail(`parts[${i}].name`, 'is a duplicate');
  if (compareBytes(encodeManifest(manifest), bytes) !== 0)
    fail('sha256', 'does not match: the text was changed since it was written');
  return manifest;
}

function parseObject(bytes: Uint8Array): JsonObject {
  try {
    const value = parseJson(bytes, { file: MANIFEST_NAME });
    return isObject(value) ? value : fail('the text', 'is not an object');
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'bundle.manifest') throw error;
    throw new CorruptError('bundle.manifest', `${MANIFEST_NAME}: ${error.message}`, {
      where: { file: MANIFEST_NAME },
      cause: error,
    });
  }
}
