// Downloads the Node runtimes for the binary and for `npm run test:full -- runtimes`.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run, say } from './release.mjs';

export const CACHE = 'release/.cache';
export const ARCHITECTURES = ['x64', 'arm64'];
/** Pinned releases by major version, with the `dist.integrity` of each npm package `node-linux-ARCH`. */
export const RUNTIMES = {
  24: {
    version: '24.24.0',
    x64: 'sha512-xYN4A7XAcYxmqIBttSk7fqc+bJzsZoID7vOkRt0Q15P21Sjc9NdoOQWk94YYs8LQNaCUhN7P0Kz0quC7Q6+/TA==',
    arm64: 'sha512-pxQg6NSyNSbDkc/kp1M+AiVWL5piml+GwA7qVlho/cwdJ/7EHbxWGlyM4rnaDtsSN6opRIRQb3mt0tzoslDotQ==',
  },
};

/** Returns the folder with `bin/node` and `LICENSE`. Downloads and checks the runtime on first use. */
export function runtimeOf(major, arch) {
  const { version, [arch]: integrity } = RUNTIMES[major];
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
