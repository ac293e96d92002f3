/** Applies the WAL of a member to its base, in memory, and describes the result for the operator. */
import { plural } from '../base/text/humanize.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { countWrites } from '../check/agreement/writes.ts';
import { detectDataVersion } from '../datadir/data-version.ts';
import { type Replay, replayWal } from '../datadir/replay.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { BoltView } from '../store/backend/bolt-view.ts';
import { Overlay } from '../store/backend/overlay.ts';
import { TRAITS, type Version } from '../store/versions.ts';
import type { Base, BaseKind } from './base.ts';

export interface MemberReplay extends Replay {
  base: BaseKind;
  /** Number of writes among the skipped entries. A client may have seen them acknowledged. */
  skippedWriteCount: number;
  /** The reason why entries may be missing at the end of the WAL. */
  loss: string | undefined;
  /** Warnings about unused parts of the directory, and about results that may differ from what the member served. */
  warnings: string[];
}

interface MemberReplayOptions {
  /** The etcd version that will run on the result. Defaults to the version of the data. */
  targetVersion?: Version | undefined;
  /**
   * Also applies the entries that are not known to be committed. After a kill, the last acknowledged write is among
   * them.
   */
  keepTail?: boolean | undefined;
  /** The view through which the base is read. Defaults to a strict one. */
  view?: BackendView;
  pacer: Pacer;
}

/**
 * Returns whether the database already holds the full state of the member. In that case the caller can skip the replay,
 * and avoid building the key index that the replay needs.
 */
export function isUpToDate({ schema, wal, warnings, loss }: Base): boolean {
  return warnings.length === 0 && loss === undefined && wal.lastIndex <= (schema.consistentIndex ?? 0);
}

/** Returns the rows of the member's state. Memory grows with the entries that are applied. */
export async function replayMember(
  base: Base,
  { targetVersion, keepTail, view = new BoltView(base.database.source), pacer }: MemberReplayOptions,
): Promise<{ rows: Overlay; replay: MemberReplay }> {
  const { kind, schema, wal } = base;
  const commit = keepTail ? wal.lastIndex : base.commit;
  const dataVersion = detectDataVersion(schema, wal);
  const version = targetVersion ?? dataVersion;
  const rows = new Overlay(view);
  const replay = await replayWal(rows, wal, {
    version,
    hasTerm: TRAITS[dataVersion].storesTerm,
    commit,
    pacer,
  });
  const warnings = [...base.warnings, ...describeAmbiguous(replay, version)];
  if (kind !== 'database' && replay.from < wal.lastForcedIndex)
    warnings.push(
      `--force-new-cluster may have dropped acknowledged writes from the WAL, up to entry ${wal.lastForcedIndex}`,
    );
  const skippedWriteCount = countWrites(wal.entries({ after: replay.to, upTo: wal.lastIndex }));
  return { rows, replay: { ...replay, base: kind, loss: base.loss, skippedWriteCount, warnings } };
}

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

/** Names of the bases in messages. */
export const BASE_NAMES: Record<BaseKind, string> = {
  database: 'the database',
  'older meta page': 'the previous state of the database (older meta page)',
  'received database': 'the database received from the leader',
  'empty database': 'an empty database',
};

/** Returns one message each for the warnings, the entries applied to the base, and the entries skipped. */
export function describeReplay(replay: MemberReplay): string[] {
  const { base, from, to, lastIndex, skippedWriteCount, warnings } = replay;
  const applied =
    to > from
      ? `${nameEntries(from + 1, to)} applied to ${BASE_NAMES[base]}`
      : `the WAL had nothing to add to ${BASE_NAMES[base]}`;
  const skipped = `${nameEntries(to + 1, lastIndex)} skipped: not known to be committed`;
  const remedy = `${plural(skippedWriteCount, 'skipped write')} may have been acknowledged; a backup by save --keep-tail has all`;
  return [
    ...warnings,
    applied,
    ...(lastIndex > to ? [skipped] : []),
    ...(skippedWriteCount > 0 ? [remedy] : []),
  ];
}

function nameEntries(first: number, last: number): string {
  return first === last ? `entry ${first} of the WAL was` : `entries ${first} to ${last} of the WAL were`;
}
