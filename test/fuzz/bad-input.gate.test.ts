/** Invalid inputs: checks the error that each command reports, and that no command modifies the input. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { blameInput } from '../../src/check/input-error.ts';
import type { Verdict } from '../../src/check/report.ts';
import { verify } from '../../src/check/verify.ts';
import type { ErrorCode } from '../../src/errors.ts';
import { encodeMetaPage } from '../../src/format/bolt/meta.ts';
import { plainContext } from '../../src/context.ts';
import { hashkv } from '../../src/commands/hashkv/hashkv.ts';
import { defrag } from '../../src/commands/defrag/defrag.ts';
import { snapshotStatus } from '../../src/commands/status/status.ts';
import { hastyDisk } from '../support/faulty-disk.ts';
import { readFixture } from '../support/fixtures.ts';
import { Random } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { adviceText } from '../support/advice.ts';
import { endOf } from './probe.ts';

const CONTEXT = plainContext({ disk: hastyDisk() });
const IS_ROOT = process.getuid?.() === 0;
const PAGE_SIZE = 4096;

interface BadInput {
  name: string;
  make(path: string): void;
  verdict: Verdict;
  /** Code of verify's first finding. */
  code: ErrorCode;
  /** Code that the other commands throw, if different. Null if they read nothing that is damaged. */
  thrown?: ErrorCode | null;
  /** Codes of the commands that differ from `thrown`. */
  thrownBy?: Record<string, ErrorCode>;
  skip?: string | false;
}

const snapshot = (): Buffer => Buffer.from(readFixture('snap/snap-3.6.db'));
/** Returns a database without the SHA-256 trailer. */
const database = (): Buffer => snapshot().subarray(0, -32);

/** Changes fields of both meta pages and recomputes their checksums. */
function withMetas(
  bytes: Buffer,
  fields: { pageSize?: number; highWaterMark?: number; root?: number },
): Buffer {
  for (const page of [0, 1]) {
    const at = page * PAGE_SIZE;
    const meta = {
      page,
      pageSize: PAGE_SIZE,
      root: Number(bytes.readBigUInt64LE(at + 32)),
      sequence: 0n,
      freelist: undefined,
      highWaterMark: Number(bytes.readBigUInt64LE(at + 56)),
      txid: bytes.readBigUInt64LE(at + 64),
      ...fields,
    };
    const encoded = encodeMetaPage({ ...meta, pageSize: PAGE_SIZE });
    bytes.set(encoded.subarray(0, 80), at);
    if (meta.pageSize !== PAGE_SIZE) bytes.set(encodeMetaPage(meta).subarray(0, 80), at);
  }
  return bytes;
}

function bigEndian(bytes: Buffer): Buffer {
  for (const page of [0, 1]) {
    const at = page * PAGE_SIZE;
    bytes.subarray(at, at + 8).reverse();
    for (const field of [8, 10]) bytes.subarray(at + field, at + field + 2).reverse();
    for (const field of [12, 16, 20, 24, 28]) bytes.subarray(at + field, at + field + 4).reverse();
    for (let field = 32; field < 80; field += 8) bytes.subarray(at + field, at + field + 8).reverse();
  }
  return bytes;
}

/** Creates a data directory in which something else replaces the database. */
function directoryWith(path: string, place: (database: string) => void): void {
  mkdirSync(join(path, 'member', 'snap'), { recursive: true });
  mkdirSync(join(path, 'member', 'wal'));
  place(join(path, 'member', 'snap', 'db'));
}

const file =
  (bytes: () => Uint8Array) =>
  (path: string): void =>
    writeFileSync(path, bytes());

const INPUTS: readonly BadInput[] = [
  { name: 'nothing there', make() {}, verdict: 'UNCHECKED', code: 'io.not-found' },
  { name: 'an empty file', make: file(() => Buffer.alloc(0)), verdict: 'DAMAGED', code: 'kind.empty' },
  { name: 'one byte', make: file(() => Buffer.from('x')), verdict: 'UNCHECKED', code: 'kind.unknown' },
  {
    name: '32 bytes: a trailer of nothing',
    make: file(() => Buffer.alloc(32, 7)),
    verdict: 'UNCHECKED',
    code: 'kind.unknown',
  },
  {
    name: 'text',
    make: file(() => Buffer.from('apiVersion: v1\n'.repeat(1000))),
    verdict: 'UNCHECKED',
    code: 'kind.unknown',
  },
  { name: 'zeros', make: file(() => Buffer.alloc(1 << 16)), verdict: 'DAMAGED', code: 'bolt.meta.none' },
  {
    name: 'random bytes',
    make: file(() => new Random(1).bytes(1 << 16)),
    verdict: 'UNCHECKED',
    code: 'kind.unknown',
  },
  {
    name: 'a big-endian database',
    make: file(() => bigEndian(database())),
    verdict: 'UNCHECKED',
    code: 'bolt.big-endian',
  },
  {
    name: 'a page size of 8192 for 4096',
    make: file(() => withMetas(database(), { pageSize: 8192 })),
    verdict: 'DAMAGED',
    code: 'bolt.meta.invalid',
    thrown: 'backup.size',
  },
  {
    name: 'a page size of 3000',
    make: file(() => withMetas(database(), { pageSize: 3000 })),
    verdict: 'DAMAGED',
    code: 'bolt.meta.none',
  },
  {
    name: 'the metas alone',
    make: file(() => database().subarray(0, 2 * PAGE_SIZE)),
    verdict: 'DAMAGED',
    code: 'bolt.page.bounds',
    thrown: 'backup.size',
  },
  {
    name: 'a high-water mark of a petabyte',
    make: file(() => withMetas(database(), { highWaterMark: 2 ** 38 })),
    verdict: 'DAMAGED',
    code: 'backup.size',
    thrown: null,
    thrownBy: { defrag: 'backup.size' },
  },
  {
    name: 'a root beyond the file',
    make: file(() => withMetas(database(), { highWaterMark: 2 ** 38, root: 2 ** 37 })),
    verdict: 'DAMAGED',
    code: 'bolt.page.bounds',
    thrown: 'backup.size',
  },
  {
    name: 'an empty directory',
    make: (path) => mkdirSync(path),
    verdict: 'UNCHECKED',
    code: 'kind.unknown',
  },
  {
    name: 'a data directory without a database',
    make: (path) => directoryWith(path, () => {}),
    verdict: 'DAMAGED',
    code: 'io.not-found',
    thrownBy: { hashkv: 'wal.sequence' },
  },
  {
    name: 'a directory for a database',
    make: (path) => directoryWith(path, (db) => mkdirSync(db)),
    verdict: 'UNCHECKED',
    code: 'io.not-a-file',
    // A directory at this path is taken to be a LevelDB.
    thrown: 'level.current',
  },
  {
    name: 'a link to nowhere',
    make: (path) => symlinkSync('nowhere', path),
    verdict: 'UNCHECKED',
    code: 'io.not-found',
  },
  {
    name: 'a link to itself',
    make: (path) => symlinkSync(path, path),
    verdict: 'UNCHECKED',
    code: 'io.failed',
  },
  {
    name: 'a device',
    make: (path) => symlinkSync('/dev/null', path),
    verdict: 'UNCHECKED',
    code: 'io.not-a-file',
  },
  {
    name: 'a pipe',
    make: (path) => execFileSync('mkfifo', [path]),
    verdict: 'UNCHECKED',
    code: 'io.not-a-file',
  },
  {
    name: 'a file of another user',
    make(path) {
      writeFileSync(path, snapshot());
      chmodSync(path, 0);
    },
    verdict: 'UNCHECKED',
    code: 'io.permission',
    skip: IS_ROOT && 'needs a user other than root',
  },
];

/** Returns the mtime of a file, and its content if it is a readable regular file. */
function fingerprintOf(path: string): string {
  const stat = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (!stat?.isFile() || (stat.mode & 0o400n) === 0n) return String(stat?.mtimeNs);
  return `${stat.mtimeNs} ${readFileSync(path).toString('base64')}`;
}

describe('bad input', () => {
  const directory = scratch({ after });

  for (const [
    index,
    { name, make, verdict, code, thrown = code, thrownBy = {}, skip = false },
  ] of INPUTS.entries()) {
    test(name, { skip }, async () => {
      const path = join(directory, `input-${index}`);
      const output = join(directory, `output-${index}`);
      make(path);
      const before = existsSync(path) ? fingerprintOf(path) : '';

      const { value: report } = await endOf('verify', () => verify(path));
      assert.ok(report);
      assert.equal(report.verdict, verdict);
      const codes = report.findings
        .filter(({ severity }) => severity !== 'note')
        .map((finding) => finding.code);
      assert.ok(codes.includes(code), `expected ${code}, found ${codes.join(', ')}`);
      assert.ok(adviceText(report.next).length > 0);

      const explain = async (error: unknown): Promise<never> => {
        throw await blameInput(error, [{ path }], CONTEXT);
      };
      const ends = {
        status: await endOf('status', () => snapshotStatus(path, CONTEXT).catch(explain)),
        hashkv: await endOf('hashkv', () => hashkv(path, {}, CONTEXT).catch(explain)),
        defrag: await endOf('defrag', () => defrag(path, { timeout: 1, output }, CONTEXT).catch(explain)),
      };
      for (const [verb, { error }] of Object.entries(ends)) {
        assert.equal(
          error?.code ?? null,
          thrownBy[verb] ?? thrown,
          `${verb}: ${error?.message ?? 'succeeded'}`,
        );
      }
      assert.equal(existsSync(output), ends.defrag.error === undefined);
      if (before !== '') assert.equal(fingerprintOf(path), before);
    });
  }
});
