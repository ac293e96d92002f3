/** The documented surface of this checkout, and the folder with those of the releases. */
import { fixture } from '../../support/fixtures.ts';
import { describeCommandLine } from './command-line.ts';
import { type Entry, mergeEntries } from './entry.ts';
import { describeJson } from './json.ts';
import { describeLibrary } from './library.ts';
import { describeMetrics } from './metrics.ts';

export const SURFACE_FOLDER = fixture('surface');

/**
 * Returns the sorted entries. `typeNames` are the exported types that own their fields. A comparison passes those of
 * the release, so that the export of one more type renames no field.
 */
export async function describeSurface(typeNames: ReadonlySet<string>): Promise<Entry[]> {
  return mergeEntries([
    ...(await describeCommandLine()),
    ...(await describeMetrics()),
    ...describeJson(typeNames),
    ...describeLibrary(typeNames),
  ]);
}
