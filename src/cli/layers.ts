/** Parses the flag `--layers`. */
import { LAYERS, type Layer } from '../check/report.ts';
import { UsageError } from '../errors.ts';
import { flagText } from '../library/flags.ts';

/** Returns the selected layers, or undefined for all. Ignores letter case. Throws `usage` for an unknown name. */
export function readLayers(names: readonly string[]): Layer[] | undefined {
  return names.length === 0 ? undefined : names.map(readLayer);
}

function readLayer(name: string): Layer {
  const layer = LAYERS.find((one) => one.toLowerCase() === name.toLowerCase());
  if (layer) return layer;
  throw new UsageError(
    'usage',
    `${flagText('layers')} takes ${LAYERS.join(', ')}, not ${JSON.stringify(name)}`,
  );
}
