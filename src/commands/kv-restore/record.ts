/**
 * The record of a `kv restore`: a private file of JSON lines. It lists the acknowledged writes, the new leases, and each
 * value before it is deleted or overwritten. Each run that writes appends a header. The record never decides whether a key
 * is written. A run takes only the leases from it, so that keys which shared a lease still do after an interruption.
 */
import { dirname } from 'node:path';
import { isThere } from '../../base/fs/directory.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { ioError } from '../../base/fs/io-error.ts';
import { readResolved } from '../../base/fs/resolution.ts';
import { RefusedError } from '../../errors.ts';
import type { KeyValue } from '../../format/proto/mvccpb.ts';
import { assertReadableVersion, parseStored, readMarker } from '../../format/stored-version.ts';
import { nameKey } from './plan.ts';

/** The first line of a run. */
export interface RecordHeader {
  clusterId: string;
  /** Revision of the source, and the range of keys in base64. */
  sourceRevision: number;
  range: string;
  toPrefix?: string | undefined;
  guard: string;
  /** Revision of the cluster at the preview. */
  previewRevision: number;
}

/** `key` is for readers, and `keyBase64` is exact. Lease ids are hex. */
type RecordLine =
  | { key: string; keyBase64: string; revision: number }
  | { deleted: { key: string; keyBase64: string; revision: number } }
  | { before: { key: string; keyBase64: string; valueBase64: string; modRevision: number; lease: string } }
  | { lease: string; replacedBy: string }
  | { finished: true };

const FILE_MODE = 0o600;
const VERSION = 2;

const identifyRun = ({ clusterId, sourceRevision, range, toPrefix = '' }: RecordHeader): string =>
  `${clusterId} ${sourceRevision} ${range} ${toPrefix}`;

const hex = (id: bigint): string => BigInt.asUintN(64, id).toString(16);

export class RestoreRecord {
  /** New lease ids by the id in the source. */
  readonly leases = new Map<bigint, bigint>();
  readonly #header: RecordHeader;
  readonly #path: string;
  readonly #disk: Disk;
  #fd: number | undefined;
  /** Size of the complete lines in bytes. */
  #size = 0;

  /** Reads the file if it exists. Throws `kv.record` if it is not a record, and `format.newer`. Creates nothing. */
  constructor(path: string, header: RecordHeader, disk: Disk) {
    this.#header = header;
    this.#path = path;
    this.#disk = disk;
    const all = this.#read();
    for (const line of all)
      assertReadableVersion(readMarker(line), {
        known: VERSION,
        file: path,
        what: 'the record of kv restore',
      });
    if (all.length > 0 && !('clusterId' in all[0]!)) throw this.#foreign();
    let isSameRestore = false;
    for (const line of all as Array<RecordLine | RecordHeader>) {
      if ('clusterId' in line) isSameRestore = identifyRun(line) === identifyRun(header);
      else if (isSameRestore) this.#remember(line);
    }
  }

  begin(): void {
    this.#append([{ version: VERSION, ...this.#header }]);
  }

  /** Marks a complete restore, whose leases no later run uses. Does nothing if this run has not begun to write. */
  finish(): void {
    if (this.#fd !== undefined) this.#append([{ finished: true }]);
  }

  addKeys(keys: readonly Uint8Array[], revision: number): void {
    this.#append(keys.map((key) => ({ ...nameKey(key), revision })));
  }

  addDeleted(keys: readonly Uint8Array[], revision: number): void {
    this.#append(keys.map((key) => ({ deleted: { ...nameKey(key), revision } })));
  }

  /** Stores the live values before the request that may replace them, so that an interruption loses none. */
  addValues(found: readonly KeyValue[]): void {
    this.#append(
      found.map(({ key, value, modRevision, lease }) => ({
        before: {
          ...nameKey(key),
          valueBase64: Buffer.from(value).toString('base64'),
          modRevision,
          lease: hex(lease),
        },
      })),
    );
  }

  addLease(id: bigint, replacement: bigint): void {
    this.#append([{ lease: hex(id), replacedBy: hex(replacement) }]);
  }

  close(): void {
    if (this.#fd !== undefined) this.#disk.close(this.#fd);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #remember(line: RecordLine | RecordHeader): void {
    const parseLeaseId = (hex: string): bigint => BigInt.asIntN(64, BigInt(`0x${hex}`));
    if ('lease' in line) this.leases.set(parseLeaseId(line.lease), parseLeaseId(line.replacedBy));
    else if ('finished' in line) this.leases.clear();
  }

  /** Returns the complete lines. A kill can leave an incomplete last line. */
  #read(): object[] {
    if (!isThere(this.#path)) return [];
    let bytes: Buffer;
    try {
      bytes = readResolved(this.#path);
    } catch (error) {
      throw ioError(error, { operation: 'open', path: this.#path });
    }
    this.#size = bytes.lastIndexOf('\n') + 1;
    if (this.#size === 0 && bytes.length > 0) throw this.#foreign();
    const lines: object[] = [];
    for (let start = 0; start < this.#size;) {
      const end = bytes.indexOf('\n', start) + 1;
      const line = parseStored(bytes.toString('utf8', start, end));
      if (typeof line !== 'object' || line === null) throw this.#foreign();
      if (start === 0 || !('before' in line)) lines.push(line);
      start = end;
    }
    return lines;
  }

  #foreign(): RefusedError {
    return new RefusedError('kv.record', `${this.#path} exists, and is not a record of kv restore`, {
      where: { file: this.#path },
      hint: 'name a new file with --record',
    });
  }

  #append(lines: ReadonlyArray<RecordLine | (RecordHeader & { version: number })>): void {
    const disk = this.#disk;
    if (this.#fd === undefined) {
      this.#fd = isThere(this.#path) ? disk.openForUpdate(this.#path) : disk.create(this.#path, FILE_MODE);
      disk.truncate(this.#fd, this.#size);
      disk.setMode(this.#fd, FILE_MODE);
      disk.syncDirectory(dirname(this.#path));
    }
    if (lines.length === 0) return;
    const bytes = Buffer.from(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    disk.write(this.#fd, bytes, this.#size);
    disk.sync(this.#fd);
    this.#size += bytes.length;
    for (const line of lines) this.#remember(line);
  }
}
