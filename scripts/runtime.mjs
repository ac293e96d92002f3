// Downloads the release of Node that the binary contains.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run, say } from './release.mjs';

export const CACHE = 'release/.cache';
export const ARCHITECTURES = ['x64', 'arm64'];
/** The pinned release, with the `dist.integrity` of each npm package `node-linux-ARCH`. */
export const RUNTIME = {
  version: '26.15.1',
  x64: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
  arm64: 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
};

/** Returns the folder with `bin/node` and `LICENSE`. Downloads and checks the runtime on first use. */
export function runtimeOf(arch) {
  const { version, [arch]: integrity } = RUNTIME;
  const folder = join(CACHE, `node-linux-${arch}-${version}`);
  if (existsSync(folder)) return folder;
  const name = `node-linux-${arch}@${version}`;
  say(`downloading ${name}`);
  const staging = `${folder}.new`;
  mkdirSync(staging, { recursive: true });
  run('npm', ['pack', name, '--pack-destination', CACHE, '--loglevel=error']);
  const archive = `${folder}.tgz`;
  const found = `sha512-${createHash('sha512').update(readFileSync(archive)).digest('base64')}`;
  if (found !== integrity) throw new Error(`${name} has the hash ${found}, not ${integrity}`);
  const members = ['package/bin/node', 'package/LICENSE'];
  run('tar', ['-xzf', archive, '-C', staging, '--no-same-owner', '--strip-components=1', ...members]);
  rmSync(archive);
  if (spawnSync('strip', [join(staging, 'bin/node')]).status !== 0)
    say(`no strip(1) for ${arch}: the binary keeps its symbols`);
  renameSync(staging, folder);
  return folder;
}
