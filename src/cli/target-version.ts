/** Parses the flag `--target-version`. */
import { UsageError } from '../errors.ts';
import { type Version, VERSIONS } from '../store/versions.ts';
import { flagText } from '../library/flags.ts';

/** Throws `UsageError` for a version that this build does not know. */
export function parseTargetVersion(text: string | undefined): Version | undefined {
  if (text === undefined) return undefined;
  const version = VERSIONS.find((one) => one === text);
  if (version) return version;
  throw new UsageError(
    'usage',
    `${flagText('target-version')} takes ${VERSIONS.join(', ')}, not ${JSON.stringify(text)}`,
  );
}
