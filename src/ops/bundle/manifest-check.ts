/** Compares a manifest with the unpacked parts and with the result of `verify`. */
import type { Facts } from '../../check/report.ts';
import { type FindingSink, findingOf, ToolError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { decodeManifest, type Manifest, MANIFEST_NAME } from '../../input/manifest.ts';
import type { UnpackedBundle } from './unpacked-bundle.ts';

const HINT = 'fetch the bundle again from its source';

/** Decodes the manifest, if there is one. Reports an invalid manifest and returns undefined. */
export function readManifest(bytes: Uint8Array | undefined, sink: FindingSink): Manifest | undefined {
  if (!bytes) return undefined;
  try {
    return decodeManifest(bytes);
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    sink(findingOf(error));
    return undefined;
  }
}

/** Reports missing, extra and modified parts. Missing parts are reported only if the archive `isWhole`. */
export async function checkParts(
  manifest: Manifest,
  bundle: UnpackedBundle,
  { sink, isWhole, signal }: { sink: FindingSink; isWhole: boolean; signal: AbortSignal | undefined },
): Promise<void> {
  const found = (name: string, message: string): void =>
    sink({ code: 'bundle.part', severity: 'lossy', where: { file: name }, message, hint: HINT });
  const rest = new Map(bundle.parts.map((part) => [part.name, part]));
  rest.delete(MANIFEST_NAME);
  for (const { name, sizeBytes, sha256 } of manifest.parts) {
    const part = rest.get(name);
    rest.delete(name);
    if (!part) {
      if (isWhole) found(name, `${name} is in the manifest, but missing from the archive`);
    } else if (part.sizeBytes !== sizeBytes)
      found(name, `${name} has ${part.sizeBytes} bytes, but the manifest says ${sizeBytes}`);
    else {
      const actual = await bundle.sha256Of(part, signal);
      if (actual !== sha256)
        found(name, `${name} is not what was bundled: its SHA-256 is ${actual}, not ${sha256}`);
    }
  }
  for (const name of rest.keys()) found(name, `${name} is not in the manifest`);
  for (const { code, message } of manifest.damage) {
    sink({
      code: 'bundle.manifest',
      severity: isGone(code) ? 'lossy' : 'note',
      where: { file: MANIFEST_NAME },
      message: `the input was damaged when it was bundled: ${code}: ${message}`,
    });
  }
}

/**
 * Returns whether a damage code refers to the original archive or LevelDB. Damage of that kind is not copied into the
 * bundle, so verifying the parts cannot find it again.
 */
const isGone = (code: string): boolean => /^(bundle|level)\./.test(code);

type Fact = readonly [
  name: string,
  of: (manifest: Manifest) => string | number | undefined,
  /** Name of the fact in the `verify` report, if it differs from the name in the manifest. */
  reported?: string,
];

/** Facts that occur in both a manifest and a report. */
const FACTS: readonly Fact[] = [
  ['revision', ({ revision }) => revision],
  // Compare with the revision that the KV hash uses, which includes a scheduled but unfinished compaction.
  ['compactRevision', ({ compactRevision }) => compactRevision, 'hashCompactRevision'],
  ['hashKv', ({ hashKv }) => hashKv?.hash],
  ['consistentIndex', ({ consistentIndex }) => consistentIndex],
  ['clusterVersion', ({ clusterVersion }) => clusterVersion],
  ['memberId', ({ memberId }) => (memberId === undefined ? undefined : formatId(memberId))],
  ['clusterId', ({ clusterId }) => (clusterId === undefined ? undefined : formatId(clusterId))],
  ['logFirstIndex', ({ log }) => log?.firstIndex],
  ['logLastIndex', ({ log }) => log?.lastIndex],
  ['logLastTerm', ({ log }) => log?.lastTerm],
  ['logCommit', ({ log }) => log?.commit],
];

/**
 * Reports values in the manifest that contradict the data. The digest of the manifest cannot detect them if the
 * manifest was rewritten with a new digest.
 */
export function checkFacts(manifest: Manifest, facts: Facts, sink: FindingSink): void {
  for (const [name, of, reported = name] of FACTS) {
    const [said, found] = [of(manifest), facts[reported as keyof Facts]];
    if (said === undefined || found === undefined || said === found) continue;
    const message = `the manifest says ${name} ${said}, but it is ${found}`;
    sink({
      code: 'bundle.manifest',
      severity: 'lossy',
      where: { file: MANIFEST_NAME, field: name },
      message,
      hint: HINT,
    });
  }
}
