/** The rule for all formats that etcdkit writes and reads again. docs/reference/formats.md lists them. */
import { UnsupportedError } from '../errors.ts';

/** Returns whether the marker of a file names a version after `known`. A marker of another type is such a change too. */
export function isLaterVersion(marker: unknown, known: number): boolean {
  if (marker === undefined) return false;
  return typeof marker !== 'number' || marker > known;
}

/** Returns the field `version` of a JSON object. */
export function readMarker(value: unknown): unknown {
  return (value as { version?: unknown } | null | undefined)?.version;
}

/** Throws `format.newer` if the marker names a version after `known`. `what` is a noun such as `the record of a stop`. */
export function assertReadableVersion(
  marker: unknown,
  { known, file, what }: { known: number; file: string; what: string },
): void {
  if (!isLaterVersion(marker, known)) return;
  const found = typeof marker === 'number' ? `version ${marker}` : 'a later version';
  throw new UnsupportedError(
    'format.newer',
    `${file} needs a newer etcdkit: it has ${found} of ${what}, and this build reads up to version ${known}`,
    { where: { file }, hint: 'use the etcdkit that has written it, or a later one' },
  );
}

/** Returns undefined for a text that is not JSON. The error of `JSON.parse` would quote the file. */
export function parseStored(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
