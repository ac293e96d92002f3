/** The version that `upgrade check` is asked about. */
import { UsageError } from '../../errors.ts';
import { minorOf } from '../../host/version-rules.ts';
import { isEarlierPatch, SUPPORTED_VERSIONS, type Version } from '../../store/versions.ts';
import { flagText } from '../../ui/flags.ts';

export interface UpgradeTarget {
  to: Version;
  /** The patch release, such as `3.7.1`, if one was given. */
  release: string | undefined;
}

/** Parses `3.7`, `v3.7.1`, or the tag of an image such as `3.7.1-0`. Throws `usage`. */
export function parseUpgradeTarget(text: string): UpgradeTarget {
  const [, minor, patch] = /^v?(\d+\.\d+)(?:\.(\d+)(?:[-+][\w.+-]+)?)?$/.exec(text) ?? [];
  const to = SUPPORTED_VERSIONS.find((version) => version === minor);
  if (to) return { to, release: patch === undefined ? undefined : `${to}.${Number(patch)}` };
  const choices = `${SUPPORTED_VERSIONS.join(', ')} or one of their patch releases`;
  throw new UsageError(
    'usage',
    `${flagText('target-version')} takes ${choices}, not ${JSON.stringify(text)}`,
  );
}

/** Returns whether a release is the target, or a later patch release of it. */
export const hasReached = (release: string | null | undefined, target: UpgradeTarget): boolean =>
  minorOf(release ?? '') === minorOf(target.to) && !isEarlierPatch(release!, target.release ?? target.to);
