/** The files that `backup` stores with the database, and those that a host of kubeadm, k3s or RKE2 should add. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { getSystemErrorMap } from 'node:util';
import { isFile, isWithin } from '../../base/fs/directory.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { ToolError, UsageError } from '../../errors.ts';
import { EntryNames, INCLUDED_DIRECTORY, problemOfName } from '../../format/archive/entry-name.ts';
import { findEncryptionFile, hasOtherCa, PKI_DIRECTORY, PKI_FILES } from '../../host/api-server-files.ts';
import { rancherServerDirectory } from '../../host/readers/rancher.ts';
import type { Root } from '../../host/root.ts';
import { INCLUDED_BYTES_MAX, type IncludedFiles } from '../../input/included-files.ts';

const FILES_MAX = 2000;
/** Ends the walk of a folder such as `/`. */
const ENTRIES_MAX = 10 * FILES_MAX;
const OVER_LIMIT = `the limit is ${FILES_MAX} files and ${humanizeBytes(INCLUDED_BYTES_MAX)}`;

/** A path that could not be included. */
export interface LeftOutPath {
  /** Its path on the host. */
  path: string;
  /** Why it is not stored. */
  reason: string;
}

interface Inclusion {
  files: IncludedFiles;
  leftOut: LeftOutPath[];
}

/** Reads files and folders, and follows their links. Each is named by its path on the host. Throws `usage` for an empty path. */
export function readIncludedFiles(paths: readonly string[], root: Root): Inclusion {
  // An unset variable must not select the working directory.
  if (paths.includes('')) throw new UsageError('usage', 'the path to include is empty');
  const leftOut: LeftOutPath[] = [];
  const sizes = new Map(paths.flatMap((path) => [...findFiles(resolve(path), leftOut)]));
  const files = new Map<string, Uint8Array>();
  const names = new EntryNames();
  let totalBytes = 0;
  // Keys and certificates are small, so they come first and a large file cannot displace them.
  for (const [path, sizeBytes] of [...sizes].sort((a, b) => a[1] - b[1])) {
    const name = nameInBundle(path, root);
    const isTooMuch = totalBytes + sizeBytes > INCLUDED_BYTES_MAX || files.size >= FILES_MAX;
    const reason = isTooMuch
      ? OVER_LIMIT
      : (problemOfName(name) ?? names.add({ entryName: name, partName: name }));
    if (reason) leftOut.push({ path, reason });
    else
      noteFailure(path, leftOut, () => {
        files.set(name, readFileSync(path));
        totalBytes += sizeBytes;
      });
  }
  return { files: new Map([...files].sort(([a], [b]) => (a < b ? -1 : 1))), leftOut };
}

/** Returns the size of each file at or below `start`. */
function findFiles(start: string, leftOut: LeftOutPath[]): Map<string, number> {
  const sizes = new Map<string, number>();
  const countBefore = leftOut.length;
  const queue = [{ path: start, parents: [] as string[] }];
  for (const { path, parents } of queue)
    noteFailure(path, leftOut, () => {
      const stat = statSync(path);
      const identity = `${stat.dev} ${stat.ino}`;
      if (stat.isFile()) sizes.set(path, stat.size);
      else if (!stat.isDirectory()) leftOut.push({ path, reason: 'it is neither a file nor a folder' });
      // A link to a folder above it adds no file.
      else if (!parents.includes(identity)) {
        const children = readdirSync(path).sort();
        if (queue.length + children.length > ENTRIES_MAX) leftOut.push({ path, reason: OVER_LIMIT });
        else
          queue.push(
            ...children.map((name) => ({ path: join(path, name), parents: [...parents, identity] })),
          );
      }
    });
  // An empty mount point must not drop the keys in silence.
  if (sizes.size === 0 && leftOut.length === countBefore)
    leftOut.push({ path: start, reason: 'it has no files' });
  return sizes;
}

function noteFailure(path: string, leftOut: LeftOutPath[], run: () => void): void {
  try {
    run();
  } catch (error) {
    const { errno } = error as NodeJS.ErrnoException;
    if (errno === undefined) throw error;
    leftOut.push({ path, reason: getSystemErrorMap().get(errno)?.[1] ?? `error ${errno}` });
  }
}

const nameInBundle = (path: string, root: Root): string =>
  join(INCLUDED_DIRECTORY, isWithin(path, root.path) ? relative(root.path, path) : path);

function isIncluded(path: string, files: IncludedFiles, root: Root): boolean {
  const start = join(nameInBundle(path, root), '/');
  return [...files.keys()].some((name) => `${name}/`.startsWith(start));
}

function findTokenFiles(root: Root): string[] {
  const paths = (['k3s', 'rke2'] as const).map((kind) => `${rancherServerDirectory(root, kind)}/token`);
  return paths.map((path) => root.resolve(path)).filter((path) => isFile(path));
}

/** Returns the paths on this host without which the backup of its cluster cannot be used on another host. */
export function listMissingPaths(root: Root, needs: KubeNeeds | undefined, files: IncludedFiles): string[] {
  const caKey = root.resolve(`${PKI_DIRECTORY}/ca.key`);
  try {
    if (needs?.tokenHashes.length)
      return findTokenFiles(root).filter((path) => !isIncluded(path, files, root));
    if (!needs || !isFile(caKey) || hasOtherCa(root, needs)) return [];
    const pki = root.resolve(PKI_DIRECTORY);
    const lacksPki = PKI_FILES.map((name) => join(pki, name)).some(
      (path) => isFile(path) && !isIncluded(path, files, root),
    );
    const keys = findEncryptionFile(root);
    const lacksKeys =
      keys !== undefined && !isIncluded(keys, files, root) && !(lacksPki && isWithin(keys, pki));
    return [...(lacksPki ? [pki] : []), ...(lacksKeys ? [keys] : [])];
  } catch (error) {
    // A user who may not read the manifests still gets a backup.
    if (error instanceof ToolError) return [];
    throw error;
  }
}
