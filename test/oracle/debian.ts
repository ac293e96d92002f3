/** Unpacks Debian packages without installing them. */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { HANG_MS } from '../support/tier.ts';
import { cacheFolder, OracleError } from './cache.ts';

function run(file: string, args: readonly string[], cwd: string): void {
  const { error, status, stderr } = spawnSync(file, args, { cwd, encoding: 'utf8', timeout: HANG_MS });
  if (error) throw new OracleError(`${file}: ${error.message}`, { cause: error });
  if (status !== 0) throw new OracleError(`${file} ${args.join(' ')}: exit code ${status}\n${stderr.trim()}`);
}

/** Downloads the packages, without their dependencies, and unpacks them into an existing folder. */
export function unpackDebian(folder: string, packages: readonly string[]): void {
  try {
    run('apt-get', ['download', ...packages], folder);
  } catch {
    // The package lists are missing or out of date.
    run('apt-get', ['update'], folder);
    run('apt-get', ['download', ...packages], folder);
  }
  for (const name of readdirSync(folder).filter((each) => each.endsWith('.deb'))) {
    run('dpkg-deb', ['-x', name, '.'], folder);
    rmSync(join(folder, name));
  }
}

/** Returns a folder in the cache that holds the files of exactly these packages. Callers must not modify it. */
export function debianPackages(name: string, packages: readonly string[]): string {
  const key = createHash('sha256').update(packages.join(' ')).digest('hex').slice(0, 8);
  const folder = join(cacheFolder(), `${name}-${key}`);
  if (existsSync(folder)) return folder;
  mkdirSync(cacheFolder(), { recursive: true });
  const staging = mkdtempSync(`${folder}-`);
  try {
    chmodSync(staging, 0o755);
    unpackDebian(staging, packages);
    renameSync(staging, folder);
  } catch (error) {
    // Another process may have finished first.
    if (!existsSync(folder)) throw error;
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
  return folder;
}
