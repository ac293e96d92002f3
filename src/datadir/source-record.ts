/** The record of a restore's source: a file in `member`, which etcd ignores. Ids are in hex. */
import { isFile } from '../base/fs/directory.ts';
import { openFile, readAt } from '../base/fs/source.ts';
import { CorruptError } from '../errors.ts';
import { assertReadableVersion, parseStored, readMarker } from '../format/stored-version.ts';

export const SOURCE_RECORD_NAME = 'restore-source.json';
const VERSION = 1;
const SIZE_MAX = 1 << 20;

export interface SourceRecord {
  /** Whether the restore is meant to keep every write. A backup and `--until` go back on purpose. */
  isRescue: boolean;
  /** The history of the source. Only a WAL has its id, so that of a file is known by its members. */
  clusterId?: string | undefined;
  members: Array<{ id: string; name: string; peerUrls: string[] }>;
  /** Term of the last entry. The database of etcd 3.4 has none. */
  term?: number | undefined;
  index: number;
  revision: number;
  /** Name of the host on which the restore ran. */
  hostname: string;
  /** The input and its separate WAL directory on that host. Empty for a stream. */
  paths: string[];
}

export const encodeSourceRecord = (record: SourceRecord): Buffer =>
  Buffer.from(`${JSON.stringify({ version: VERSION, ...record })}\n`);

/** Returns undefined if there is no such file. Throws `format.newer`, `restore.record` and `io.` errors. */
export function readSourceRecord(path: string): SourceRecord | undefined {
  if (!isFile(path)) return undefined;
  using source = openFile(path);
  const record = parseStored(Buffer.from(readAt(source, 0, Math.min(source.size, SIZE_MAX))).toString());
  assertReadableVersion(readMarker(record), { known: VERSION, file: path, what: 'the record of a restore' });
  if (isRecord(record)) return record;
  throw new CorruptError('restore.record', `${path} is not the record of a restore`, {
    where: { file: path },
    hint: 'copy it again, or restore again',
  });
}

function isRecord(value: unknown): value is SourceRecord {
  const fields = (value ?? {}) as Partial<SourceRecord>;
  const { isRescue, clusterId = '', members, term = 0, index, revision, hostname, paths } = fields;
  if (typeof isRescue !== 'boolean' || !Array.isArray(members) || !Array.isArray(paths)) return false;
  const ids = members.map((member: { id?: unknown } | null) => member?.id);
  return (
    [term, index, revision].every(Number.isSafeInteger) &&
    [clusterId, hostname, ...paths, ...ids].every((text) => typeof text === 'string')
  );
}
