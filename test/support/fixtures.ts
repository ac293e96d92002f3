/** Files written by real etcd. fixtures/README.md describes them. */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { deserialize } from 'node:v8';
import { gunzipSync } from 'node:zlib';
import { isFull } from './tier.ts';
import type { ArchiveEntry } from './unpack.ts';

const ROOT = fileURLToPath(new URL('../../../fixtures/', import.meta.url));
const CACHE = fileURLToPath(new URL('../../fixtures/', import.meta.url));
const UNPACK = fileURLToPath(new URL('unpack.js', import.meta.url));

// A file that runs without the runner must not find the etcd of this machine either.
process.env['ETCDKIT_ROOT'] ||= ROOT;

export const VERSIONS = ['3.4', '3.5', '3.6', '3.7'] as const;

export function fixture(path: string): string {
  return join(ROOT, path);
}

export function readFixture(path: string): Buffer {
  return readFileSync(fixture(path));
}

/** The zeros that remain of a preallocation. */
const SPARE_BYTES = 64 << 10;

/** `whole` keeps the size of each file. `short` cuts off most of the zeros that etcd has preallocated. */
export type Length = 'whole' | 'short';

let unpackedRoot: string | undefined;

/**
 * Unpacks an archive once per process and returns the directory. Tests must not write to it. The files are short except
 * in `test:full`, because reading and copying 80 MB of zeros takes longer than most tests.
 */
export function unpacked(archive: string, inner = '', length: Length = isFull ? 'whole' : 'short'): string {
  if (unpackedRoot === undefined) {
    const root = mkdtempSync(join(tmpdir(), 'etcdkit-fixtures-'));
    unpackedRoot = root;
    process.on('exit', () => rmSync(root, { recursive: true, force: true }));
  }
  const target = join(unpackedRoot, length, basename(archive));
  if (!existsSync(target)) unpackInto(archive, target, length);
  return join(target, inner);
}

/** Unpacks a `.gz` or a `.tar.gz` into a directory. Preallocated zeros become holes. */
export function unpackInto(archive: string, target: string, length: Length = 'whole'): void {
  mkdirSync(target, { recursive: true });
  if (!archive.endsWith('.tar.gz'))
    return writeFileSync(join(target, basename(archive, '.gz')), gunzipSync(readFixture(archive)));
  for (const { header, content } of entriesOf(archive)) {
    const path = join(target, header.name);
    mkdirSync(header.type === 'directory' ? path : dirname(path), { recursive: true });
    if (header.type === 'file') {
      writeFileSync(path, content);
      truncateSync(
        path,
        length === 'whole' ? header.size : Math.min(header.size, content.length + SPARE_BYTES),
      );
      utimesSync(path, header.mtime, header.mtime);
    }
    chmodSync(path, header.mode);
  }
}

/** Returns the entries of a `.tar.gz`. They are cached in `dist` by its hash, because inflating the zeros is slow. */
function entriesOf(archive: string): ArchiveEntry[] {
  const cached = join(CACHE, hash('sha256', readFixture(archive)));
  if (!existsSync(cached)) {
    const staged = `${cached}.${process.pid}`;
    mkdirSync(CACHE, { recursive: true });
    writeFileSync(
      staged,
      execFileSync(process.execPath, [UNPACK, fixture(archive)], { maxBuffer: Infinity }),
    );
    renameSync(staged, cached);
  }
  return deserialize(readFileSync(cached)) as ArchiveEntry[];
}

/** Returns the member directory written by the given etcd version. */
export function memberDir(version: (typeof VERSIONS)[number], length?: Length): string {
  return unpacked(`datadir/datadir-${version}.tar.gz`, `d${version}/member`, length);
}

/** Results of `etcdutl snapshot restore`: the archive, the directory in it, and whether zeros are written. */
export const RESTORED = [
  { archive: 'restored-3node-by-3.4', inner: 'r3.4', by: '3.4', zeros: 'write' },
  { archive: 'restored-3node-by-3.5', inner: 'r3.5', by: '3.5', zeros: 'write' },
  { archive: 'restored-3node-by-3.6', inner: 'r3.6', by: '3.6', zeros: 'write' },
  { archive: 'restored-3node-by-3.7', inner: 'r3.7', by: '3.7', zeros: 'omit' },
  { archive: 'restored-bump1000-by-3.5', inner: 'rb3.5', by: '3.5', zeros: 'write' },
  { archive: 'restored-bump1000-by-3.6', inner: 'rb3.6', by: '3.6', zeros: 'write' },
  { archive: 'restored-bump1000-by-3.7', inner: 'rb3.7', by: '3.7', zeros: 'omit' },
] as const;

export function restoredMemberDir({ archive, inner }: { archive: string; inner: string }): string {
  return unpacked(`restore/${archive}.tar.gz`, `${inner}/member`, 'whole');
}
