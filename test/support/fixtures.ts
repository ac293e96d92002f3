/** Files written by real etcd. fixtures/README.md describes them. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';

const ROOT = fileURLToPath(new URL('../../../fixtures/', import.meta.url));

export const VERSIONS = ['3.4', '3.5', '3.6', '3.7'] as const;

export function fixture(path: string): string {
  return join(ROOT, path);
}

export function readFixture(path: string): Buffer {
  return readFileSync(fixture(path));
}

let unpackedRoot: string | undefined;

/** Unpacks an archive once per process and returns the directory. Tests must not write to it. */
export function unpacked(archive: string, inner = ''): string {
  if (unpackedRoot === undefined) {
    const root = mkdtempSync(join(tmpdir(), 'etcdkit-fixtures-'));
    unpackedRoot = root;
    process.on('exit', () => rmSync(root, { recursive: true, force: true }));
  }
  const target = join(unpackedRoot, basename(archive));
  if (!existsSync(target)) {
    const cache = process.env['ETCDKIT_TEST_CACHE'];
    if (cache === undefined) unpack(archive, target);
    else execFileSync('cp', ['-a', cached(archive, cache), target]);
  }
  return join(target, inner);
}

function unpack(archive: string, target: string): void {
  mkdirSync(target);
  if (archive.endsWith('.tar.gz')) execFileSync('tar', ['-xzf', fixture(archive), '-C', target]);
  else writeFileSync(join(target, basename(archive, '.gz')), gunzipSync(readFixture(archive)));
}

/** Unpacks an archive once for all processes of a suite. Preallocated zeros become holes, which are quick to copy. */
function cached(archive: string, cache: string): string {
  const target = join(cache, basename(archive));
  if (existsSync(target)) return target;
  const staging = mkdtempSync(`${target}-`);
  try {
    unpack(archive, join(staging, 'full'));
    execFileSync('cp', ['-a', '--sparse=always', 'full', 'sparse'], { cwd: staging });
    renameSync(join(staging, 'sparse'), target);
  } catch (error) {
    // Another process may have finished first.
    if (!existsSync(target)) throw error;
  } finally {
    rmSync(staging, { recursive: true });
  }
  return target;
}

/** Returns the member directory written by the given etcd version. */
export function memberDir(version: (typeof VERSIONS)[number]): string {
  return unpacked(`datadir/datadir-${version}.tar.gz`, `d${version}/member`);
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
  return unpacked(`restore/${archive}.tar.gz`, `${inner}/member`);
}
