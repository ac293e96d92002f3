/** The files that `backup` stores with the database, and those that a kubeadm host should add. */
import { readFileSync, type Stats, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { isFile, isWithin, listNames } from '../../base/fs/directory.ts';
import { ioError } from '../../base/fs/io-error.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { ToolError, UsageError } from '../../errors.ts';
import { EntryNames, INCLUDED_DIRECTORY, problemOfName } from '../../format/archive/entry-name.ts';
import { findEncryptionFile, hasOtherCa, PKI_DIRECTORY, PKI_FILES } from '../../host/api-server-files.ts';
import type { Root } from '../../host/root.ts';
import { INCLUDED_BYTES_MAX, type IncludedFiles } from '../../input/included-files.ts';

const FILES_MAX = 2000;

/** Reads files and folders, and follows their links. Each is named by its path on the host. Throws `usage` and `io.` errors. */
export function readIncludedFiles(paths: readonly string[], root: Root): IncludedFiles {
  const files = new Map<string, Uint8Array>();
  const names = new EntryNames();
  let sizeBytes = 0;
  const add = (path: string): void => {
    const name = nameInBundle(path, root);
    const stat = attempt('stat', path, () => statSync(path));
    if (files.has(name)) return;
    sizeBytes += stat.isFile() ? stat.size : 0;
    const problem =
      problemOfName(name) ??
      findObstacle(stat, { sizeBytes, fileCount: files.size }) ??
      (stat.isFile() ? names.add({ entryName: name, partName: name }) : undefined);
    if (problem) throw new UsageError('usage', `cannot include ${path}: ${problem}`);
    if (stat.isFile())
      files.set(
        name,
        attempt('open', path, () => readFileSync(path)),
      );
    else for (const child of listNames(path).sort()) add(join(path, child));
  };
  for (const path of paths) {
    // An unset variable must not select the working directory, nor an empty mount point drop the keys.
    if (path === '') throw new UsageError('usage', 'the path to include is empty');
    add(resolve(path));
    if (!isIncluded(resolve(path), files, root))
      throw new UsageError('usage', `cannot include ${path}: it has no files`);
  }
  return files;
}

const nameInBundle = (path: string, root: Root): string =>
  join(INCLUDED_DIRECTORY, isWithin(path, root.path) ? relative(root.path, path) : path);

function isIncluded(path: string, files: IncludedFiles, root: Root): boolean {
  const start = join(nameInBundle(path, root), '/');
  return [...files.keys()].some((name) => `${name}/`.startsWith(start));
}

function findObstacle(stat: Stats, total: { sizeBytes: number; fileCount: number }): string | undefined {
  if (!stat.isFile() && !stat.isDirectory()) return 'it is neither a file nor a folder';
  const isTooMuch = total.sizeBytes > INCLUDED_BYTES_MAX || total.fileCount >= FILES_MAX;
  return isTooMuch ? `the limit is ${FILES_MAX} files and ${humanizeBytes(INCLUDED_BYTES_MAX)}` : undefined;
}

function attempt<T>(operation: 'stat' | 'open', path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw ioError(error, { operation, path });
  }
}

/** Returns the paths on this kubeadm host without which the backup of its cluster cannot be used on another host. */
export function listMissingPaths(root: Root, needs: KubeNeeds | undefined, files: IncludedFiles): string[] {
  const caKey = root.resolve(`${PKI_DIRECTORY}/ca.key`);
  try {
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
