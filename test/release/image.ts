/** Runs programs in a root file system as a container runtime does: read-only, and as an unprivileged user. Needs root. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { VERSION } from '../../src/version.ts';
import { projectRoot } from '../support/project.ts';

/** A directory of the host that appears in the root file system. */
export interface Mount {
  source: string;
  target: string;
  isReadOnly?: boolean;
}

export interface Outcome {
  code: number;
  stdout: string;
  stderr: string;
}

/** The `config` of an OCI image. */
interface ImageConfig {
  User: string;
  Env: string[];
  Entrypoint: string[];
}

interface Descriptor {
  digest: string;
  size: number;
}

/** User and group id of the image's user. */
export const IMAGE_USER = 65532;
export const RELEASE_NAME = `etcdkit-${VERSION}-linux-${process.arch}`;

/** Returns the path of a file in release/. Fails if it has not been built. */
export function releaseFile(name: string): string {
  const path = join(projectRoot(), 'release', name);
  assert.ok(existsSync(path), `${path} is missing: run npm run test:full -- release`);
  return path;
}

const quote = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/** Runs the entry point with the arguments. Nothing is writable except the mounts, not even /tmp. */
export function runInRoot(
  root: string,
  { User, Env, Entrypoint }: ImageConfig,
  args: readonly string[],
  mounts: readonly Mount[],
): Promise<Outcome> {
  const all = [{ source: '/dev', target: '/dev' }, { source: '/proc', target: '/proc' }, ...mounts];
  for (const { target } of all) mkdirSync(join(root, target), { recursive: true });
  const steps = [
    ['mount', '--bind', '-o', 'ro', root, root],
    ...all.map(({ source, target, isReadOnly }: Mount) => [
      'mount',
      ...(isReadOnly ? ['--bind', '-o', 'ro'] : ['--rbind']),
      source,
      join(root, target),
    ]),
    [
      'exec',
      'env',
      '-i',
      ...Env,
      '/usr/sbin/chroot',
      `--userspec=${User}`,
      '--groups=',
      root,
      ...Entrypoint,
      ...args,
    ],
  ];
  const script = steps.map((words) => words.map(quote).join(' ')).join('\n');
  return new Promise((resolve, reject) => {
    execFile('unshare', ['--mount', 'sh', '-ec', script], (error, stdout, stderr) => {
      const code = error ? error.code : 0;
      if (typeof code === 'number') resolve({ code, stdout, stderr });
      else reject(error);
    });
  });
}

let unpacked: { root: string; config: ImageConfig } | undefined;

/** Unpacks the OCI archive once per process. Checks the size and digest of each blob. */
export function unpackedImage(): { root: string; config: ImageConfig } {
  if (unpacked) return unpacked;
  const folder = mkdtempSync(join(tmpdir(), 'etcdkit-image-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  execFileSync('tar', ['-xf', releaseFile(`${RELEASE_NAME}.oci.tar`), '-C', folder]);
  const blob = ({ digest, size }: Descriptor): Buffer => {
    const bytes = readFileSync(join(folder, 'blobs', digest.replace(':', '/')));
    assert.deepEqual(
      [`sha256:${createHash('sha256').update(bytes).digest('hex')}`, bytes.length],
      [digest, size],
    );
    return bytes;
  };
  const index = JSON.parse(readFileSync(join(folder, 'index.json'), 'utf8'));
  const manifest = JSON.parse(blob(index.manifests[0]).toString());
  const root = join(folder, 'root');
  mkdirSync(root);
  chmodSync(root, 0o755);
  for (const layer of manifest.layers)
    execFileSync('tar', ['-xzpf', '-', '-C', root], { input: blob(layer) });
  unpacked = { root, config: JSON.parse(blob(manifest.config).toString()).config };
  return unpacked;
}

/** Runs the image as its user. `args` follow the entry point, which `entrypoint` replaces. */
export function runInImage(
  args: readonly string[],
  { mounts = [], entrypoint }: { mounts?: readonly Mount[]; entrypoint?: readonly string[] } = {},
): Promise<Outcome> {
  const { root, config } = unpackedImage();
  return runInRoot(root, { ...config, Entrypoint: [...(entrypoint ?? config.Entrypoint)] }, args, mounts);
}
