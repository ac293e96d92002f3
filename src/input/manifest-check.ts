/** Compares the unpacked parts of a bundle with its manifest. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { openFile, readAt } from '../base/fs/source.ts';
import { startSha256 } from '../base/hash/sha256.ts';
import { Pacer } from '../base/work/pacer.ts';
import { findingOf, type FindingSink, ToolError, UnsupportedError } from '../errors.ts';
import type { IncludedFiles } from './included-files.ts';
import { decodeManifest, type Manifest, MANIFEST_NAME, MANIFEST_SIZE_MAX } from './manifest.ts';

export const REFETCH_HINT = 'fetch the bundle again from its source';

/** The files of one bundle. Part names are relative to `directory`. */
interface UnpackedParts {
  /** Path of the archive, for findings. */
  origin: string;
  /** The directory that holds the manifest. */
  directory: string;
  /** Returns whether a part belongs to the input. */
  isWanted: (name: string) => boolean;
  /** Size of each wanted part in bytes, by name. */
  sizes: ReadonlyMap<string, number>;
  /** The parts that are in memory. */
  included: IncludedFiles;
  /** Whether the archive was read without an error. */
  isWhole: boolean;
  /** Whether the selected database lies below `directory`. */
  isAroundInput: boolean;
}

/** A valid manifest, and the included files that match it. */
export interface Bundle {
  manifest: Manifest;
  included: IncludedFiles;
}

/**
 * Reports an invalid manifest, and missing, extra and modified parts among the requested ones. Returns undefined if
 * there is no valid manifest.
 */
export async function checkBundle(
  parts: UnpackedParts,
  sink: FindingSink,
  signal: AbortSignal | undefined,
): Promise<Bundle | undefined> {
  const manifest = readManifest(parts, sink);
  if (!manifest) return undefined;
  const intactNames = await checkParts(manifest, parts, sink, signal);
  // A bundle omits old files, which may have held the only evidence of this damage.
  for (const { code, message } of manifest.damage) {
    sink({
      code: 'bundle.manifest',
      severity: 'lossy',
      where: { file: MANIFEST_NAME },
      message: `the input was damaged when it was bundled: ${code}: ${message}`,
    });
  }
  return { manifest, included: new Map([...parts.included].filter(([name]) => intactNames.has(name))) };
}

/**
 * Returns the manifest of the parts. Reports an invalid one, and notes that of another program. Throws
 * `io.` errors, and `UnsupportedError` for a newer format.
 */
function readManifest({ directory, isAroundInput }: UnpackedParts, sink: FindingSink): Manifest | undefined {
  using source = openFile(join(directory, MANIFEST_NAME));
  // An oversized manifest is cut off one byte after the limit, so it remains invalid.
  const bytes = readAt(source, 0, Math.min(source.size, MANIFEST_SIZE_MAX + 1));
  if (isForeign(bytes, isAroundInput)) {
    const message = `${MANIFEST_NAME} is not that of a bundle, so the files were not compared with it`;
    return void sink({ code: 'bundle.manifest', severity: 'note', where: { file: MANIFEST_NAME }, message });
  }
  try {
    return decodeManifest(bytes);
  } catch (error) {
    if (!(error instanceof ToolError) || error instanceof UnsupportedError) throw error;
    sink(findingOf(error));
    return undefined;
  }
}

/** Fields that every manifest has. Damage leaves most of them, and another program has a few by chance. */
const OWN_FIELDS = ['format', 'kind', 'takenAt', 'madeWith', 'damage', 'parts', 'sizeBytes', 'sha256'];

/**
 * Returns whether the bytes are the `manifest.json` of another program. One that is not JSON may be a destroyed
 * manifest, and counts as such if it lies above the input.
 */
function isForeign(bytes: Uint8Array, isAroundInput: boolean): boolean {
  const text = new TextDecoder().decode(bytes);
  const missing = OWN_FIELDS.filter((name) => !text.includes(`"${name}"`));
  if (missing.length <= 2) return false;
  const hasEnd = bytes.length > MANIFEST_SIZE_MAX || /[\]}]\s*$/.test(text);
  const isJsonLike = /^\s*[[{]/.test(text) && hasEnd && !text.includes('\0');
  return isJsonLike ? !/"madeWith": "etcdkit /.test(text) : !isAroundInput && !text.includes('"madeWith"');
}

/** Returns the names of the parts that match. */
async function checkParts(
  manifest: Manifest,
  { origin, directory, isWanted, sizes, included, isWhole }: UnpackedParts,
  sink: FindingSink,
  signal: AbortSignal | undefined,
): Promise<Set<string>> {
  const found = (name: string, problem: string): void =>
    sink({
      code: 'bundle.part',
      severity: 'lossy',
      where: { file: origin },
      message: `${name} ${problem}`,
      hint: REFETCH_HINT,
    });
  const unlisted = new Set([...sizes.keys(), ...included.keys()]);
  const intactNames = new Set<string>();
  for (const { name, sizeBytes, sha256 } of manifest.parts) {
    const bytes = included.get(name);
    if (!bytes && !isWanted(name)) continue;
    unlisted.delete(name);
    const size = bytes?.length ?? sizes.get(name);
    // A read error explains a missing or short part, and has been reported.
    if (size !== sizeBytes && !isWhole) continue;
    if (size === undefined) found(name, 'is in the manifest, but missing from the archive');
    else if (size !== sizeBytes) found(name, `has ${size} bytes, but the manifest says ${sizeBytes}`);
    else {
      new Pacer({ signal }).check();
      const digest = bytes
        ? createHash('sha256').update(bytes).digest()
        : await startSha256({ path: join(directory, name), length: size }).result;
      const actual = digest.toHex();
      if (actual === sha256) intactNames.add(name);
      else found(name, `is not what was bundled: its SHA-256 is ${actual}, not ${sha256}`);
    }
  }
  for (const name of unlisted) found(name, 'is not in the manifest');
  return intactNames;
}
