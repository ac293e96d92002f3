/**
 * Locates the real etcd programs and checks that they are up to date. The cache has one folder per version.
 * `<version>/stamp` is written last, so a version counts as present only if its build finished and its sources are
 * unchanged.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** A minor version of etcd. Each `etcd-<version>/go.mod` names the patch release. */
export type Version = '3.4' | '3.5' | '3.6' | '3.7';

/** A unit of the cache: one version, or the file inspection tools of 3.6. */
export type Build = Version | 'tools';

/** Programs of the `tools` build. etcd-dump-db modifies its input, so pass it a copy. */
export type FileTool = 'etcd-dump-logs' | 'etcd-dump-db';

/** Our own Go clients. They exist only in the 3.6 build. */
export type Client = 'load' | 'bench' | 'linear' | 'stall' | 'kube' | 'apicheck' | 'authmatrix';

/** Programs that a build can provide. Only 3.6 has the clients, and only 3.7 has `bbolt`. */
export type Tool = 'etcd' | 'etcdctl' | 'etcdutl' | 'bbolt' | Client | FileTool;

/** Built from Go modules, oldest first. */
export const BUILT_VERSIONS: readonly Version[] = ['3.5', '3.6', '3.7'];

/** Every version, oldest first. 3.4 is not on any module proxy and comes from Debian packages. */
export const VERSIONS: readonly Version[] = ['3.4', ...BUILT_VERSIONS];

/** The line with which a test file declares that it runs real etcd. The runner then starts it after the build. */
export const ETCD_DECLARATION = '// @needs etcd';

/** The runner sets this for a file without the declaration, so that it fails whether or not the build has ended. */
export const UNDECLARED_VARIABLE = 'ETCDKIT_ORACLE_UNDECLARED';

/** A failure of the oracle itself: a program is missing, did not start, or timed out. */
export class OracleError extends Error {
  override name = 'OracleError';
}

/** The checkout's `test/oracle` folder, resolved from either the compiled file or the source. */
export const ORACLE_FOLDER = join(checkoutFolder(dirname(fileURLToPath(import.meta.url))), 'test', 'oracle');

function checkoutFolder(folder: string): string {
  if (existsSync(join(folder, 'package.json'))) return folder;
  const parent = dirname(folder);
  if (parent === folder) throw new OracleError('no package.json above the oracle');
  return checkoutFolder(parent);
}

/** Returns the folder of the built programs: `ETCDKIT_ORACLE_CACHE`, or else `test/oracle/.cache`. */
export function cacheFolder(): string {
  const chosen = process.env['ETCDKIT_ORACLE_CACHE'];
  return chosen ? resolve(chosen) : join(ORACLE_FOLDER, '.cache');
}

/** Reports whether `ETCDKIT_ORACLE=optional` allows skipping tests if the oracle is missing. */
export function isOptional(): boolean {
  return process.env['ETCDKIT_ORACLE'] === 'optional';
}

/** Returns the folder with a build's go.mod and sources. */
export function sourceFolder(version: Build): string {
  return join(ORACLE_FOLDER, `etcd-${version}`);
}

/** Returns the expected content of a build's `stamp`: a hash of its go.mod, go.sum and Go files. */
export function expectedStamp(version: Build): string {
  const hash = createHash('sha256').update(`${version} ${process.platform} ${process.arch}\n`);
  if (version !== '3.4') {
    const folder = sourceFolder(version);
    for (const name of readdirSync(folder).sort()) {
      if (/\.go$|^go\./.test(name)) hash.update(`${name}\n`).update(readFileSync(join(folder, name)));
    }
  }
  return hash.digest('hex');
}

/** Returns the reason why a build is unusable, or undefined if it is usable. */
export function absence(version: Build): string | undefined {
  const folder = join(cacheFolder(), version);
  const stamp = join(folder, 'stamp');
  if (!existsSync(stamp)) {
    const note = join(folder, 'absent');
    return existsSync(note) ? readFileSync(note, 'utf8').trim() : 'not built (run dist/test/oracle/build.js)';
  }
  if (readFileSync(stamp, 'utf8') === expectedStamp(version)) return undefined;
  return 'built from other sources (run dist/test/oracle/build.js again)';
}

/**
 * Returns a test's `skip` option: the reason to skip a version, or false. A missing version is skipped only
 * with `ETCDKIT_ORACLE=optional`; otherwise the test runs and fails.
 */
export function skipReason(version: Build): string | false {
  const why = absence(version);
  if (why === undefined || !isOptional()) return false;
  return `NOT COMPARED with etcd ${version}: ${why}`;
}

/** Returns the executable and the leading arguments for a tool. */
export function program(version: Build, tool: Tool): { file: string; args: string[] } {
  if (process.env[UNDECLARED_VARIABLE])
    throw new OracleError(`a test file that runs real etcd needs the line "${ETCD_DECLARATION}"`);
  const why = absence(version);
  if (why !== undefined) throw new OracleError(`etcd ${version} is absent: ${why}`);
  const folder = join(cacheFolder(), version);
  if (version === 'tools') return { file: join(folder, tool), args: [] };
  if (version !== '3.4') return { file: join(folder, 'oracle'), args: [tool] };
  if (tool !== 'etcd' && tool !== 'etcdctl') throw new OracleError(`etcd 3.4 has no ${tool}`);
  return { file: join(folder, 'usr', 'bin', tool), args: [] };
}
