/** Parses the flag `--layers`. */
import { LAYERS, type Layer } from '../check/report.ts';
import { UsageError } from '../errors.ts';
import { flagText } from '../library/flags.ts';

/** Returns the selected layers, or undefined for all. Throws `usage` for an unknown name. */
export function readLayers(names: readonly string[]): Layer[] | undefined {
  if (names.length === 0) return undefined;
  for (const name of names) {
    if ((LAYERS as readonly string[]).includes(name)) continue;
    throw new UsageError(
      'usage',
      `${flagText('layers')} takes ${LAYERS.join(', ')}, not ${JSON.stringify(name)}`,
    );
  }
  return names as Layer[];
}
