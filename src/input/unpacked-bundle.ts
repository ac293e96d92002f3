/** Checks a bundle that was unpacked with another tool against the manifest in its directory. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { isFile, listNames } from '../bytes/disk/directory.ts';
import { isLockedByOther } from '../bytes/disk/lock.ts';
import { type Finding, findingOf, type FindingSink, ToolError } from '../errors.ts';
import type { BundlePath } from './archive.ts';
import { checkManifest, readManifest } from './manifest-check.ts';
import { type Manifest, MANIFEST_NAME } from './manifest.ts';

const DATABASE_PART = 'member/snap/db';
const WAL_PARTS = 'member/wal';

export interface BundleCheck {
  manifest: Manifest | undefined;
  damage: Finding[];
}

interface CheckOptions {
  /** A WAL directory that replaces the one in the bundle. */
  walDir: string | undefined;
  signal: AbortSignal | undefined;
}

/** Checks the requested parts. Read errors become findings, so that `recover` can still use the other files. */
export async function checkUnpackedBundle(bundle: BundlePath, options: CheckOptions): Promise<BundleCheck> {
  const damage: Finding[] = [];
  try {
    return { manifest: await check(bundle, options, (finding) => damage.push(finding)), damage };
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    return { manifest: undefined, damage: [...damage, findingOf(error)] };
  }
}

async function check(
  { directory, inner }: BundlePath,
  { walDir, signal }: CheckOptions,
  sink: FindingSink,
): Promise<Manifest | undefined> {
  // The files of a running member change, so they are neither good nor damaged.
  const database = join(directory, DATABASE_PART);
  if (isFile(database) && isLockedByOther(database)) return undefined;
  const isWanted = (name: string): boolean =>
    (inner === '' || isWithin(name, inner)) && (walDir === undefined || !isWithin(name, WAL_PARTS));
  const manifest = readManifest(join(directory, MANIFEST_NAME), sink);
  const listed = manifest?.parts.map(({ name }) => name) ?? [];
  // The input may be an unrelated file beside the bundle.
  if (!manifest || !listed.some(isWanted)) return undefined;
  const present = ['member/snap', WAL_PARTS].flatMap((folder) =>
    listNames(join(directory, folder)).map((name) => `${folder}/${name}`),
  );
  const names = [...listed, ...present].filter((name) => isWanted(name) && isFile(join(directory, name)));
  const sizes = new Map(names.map((name) => [name, statSync(join(directory, name)).size]));
  const parts = {
    origin: directory,
    container: 'directory',
    directory,
    isWanted,
    sizes,
    isWhole: true,
  } as const;
  await checkManifest(manifest, parts, sink, signal);
  return manifest;
}

const isWithin = (name: string, folder: string): boolean => `${name}/`.startsWith(`${folder}/`);
