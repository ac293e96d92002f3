// Shared by the scripts that write release/. They run in the root of the checkout.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

export const { version: VERSION } = JSON.parse(
  readFileSync(new URL('../package.json', import.meta.url), 'utf8'),
);

/** Returns the operands and the gzip level. `--fast` trades size for time, for builds that are only tested. */
export function readArguments() {
  const { values, positionals } = parseArgs({
    options: { fast: { type: 'boolean' } },
    allowPositionals: true,
  });
  return { operands: positionals, gzipLevel: values.fast ? 1 : 9 };
}

/** Options that make an archive independent of the user, the time and the order of directory entries. */
export const TAR = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--mtime=2000-01-01 00:00Z'];

// The modes of the released files must not depend on the caller.
process.umask(0o022);

export const say = (text) => process.stderr.write(`[release] ${text}\n`);
export const releaseName = (arch) => `etcdkit-${VERSION}-linux-${arch}`;
export const sha256 = (bytes) => createHash('sha256').update(bytes).digest('hex');

/** Runs a program and returns its stdout. Throws with its stderr if it fails. */
export const run = (file, args) => execFileSync(file, args, { encoding: 'utf8', stdio: 'pipe' });

/** Writes the checksums of this version's files in release/. */
export function writeSums() {
  const names = readdirSync('release')
    .filter(
      (name) => name === 'etcdkit.cjs' || (name.startsWith(releaseName('')) && /\.tar(?:\.gz)?$/.test(name)),
    )
    .sort((a, b) => (a < b ? -1 : 1));
  const lines = names.map((name) => `${sha256(readFileSync(`release/${name}`))}  ${name}\n`);
  writeFileSync('release/SHA256SUMS', lines.join(''));
}
