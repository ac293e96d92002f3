/** Describes the requests of a replay whose outcome is not certain. */
import { plural } from '../base/text/humanize.ts';
import type { Replay } from '../datadir/replay.ts';
import type { Version } from '../store/versions.ts';

/** Returns warnings on the requests whose outcome depends on the etcd release. */
export function describeAmbiguous(
  replay: Pick<Replay, 'ambiguous' | 'disputed'>,
  version: Version,
): string[] {
  const [first] = replay.ambiguous;
  const applied =
    first &&
    `like etcd ${version}, the replay applied ${plural(replay.ambiguous.length, 'request')} that the running member may have rejected, first entry ${first.index} (${first.reason})`;
  return [applied, describeDisputed(replay)].filter((warning) => warning !== undefined);
}

/** Returns a sentence on the requests that may have had another outcome on the member, if there are any. */
export function describeDisputed({ disputed }: Pick<Replay, 'disputed'>): string | undefined {
  const [first] = disputed;
  return (
    first &&
    `the outcome of ${plural(disputed.length, 'request')} depends on the release of etcd or on a restart, first entry ${first.index} (${first.reason})`
  );
}

/** The way to learn the outcome of disputed requests. */
export const DISPUTED_REMEDY = 'start and stop the member, so that its own etcd applies the WAL';
