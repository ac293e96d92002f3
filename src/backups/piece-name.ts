/**
 * The names of the pieces of `backup --follow`, such as
 * `etcd-20260302T090010.000Z-cdf818194e3a8c32-prod-9c1e07b2-41-e3211-3390-r3377-s8213-5f0c9a1e.wal.gz`. A piece is a small
 * WAL segment with only committed entries. Like the name of a backup, its name holds all that the catalog needs.
 */
import { formatNameStart, NAME_HEAD, parseNameTime, type Seal, SOURCE } from './name.ts';

/** The subfolder of a destination that holds the pieces. */
export const PIECES_FOLDER = 'pieces';

export interface PieceName {
  /** Time at which the WAL was read. All entries were committed by then. */
  timeMs: number;
  clusterId: bigint;
  source: string;
  /** The random id of its stream, which is one gapless run of one WAL. */
  streamId: string;
  /** Its place in the stream, from 0. */
  sequence: number;
  firstIndex: number;
  lastIndex: number;
  /** The revision of the cluster after the WAL was read. Undefined if no member has answered. */
  revisionMax: number | undefined;
  /** Whether its entries can be older than one interval of the job. */
  isLate: boolean;
  seal: Seal;
  extension: `.wal.${'gz' | 'zst'}${'' | '.age'}`;
}

const NAME = new RegExp(
  [
    NAME_HEAD,
    `-(?<source>${SOURCE})`,
    /-(?<stream>[0-9a-f]{8})-(?<sequence>\d+)-e(?<first>\d+)-(?<last>\d+)/.source,
    /(?:-r(?<revision>\d+))?(?<late>-late)?-s(?<size>\d+)-(?<digest>[0-9a-f]{8})/.source,
    /(?<extension>\.wal\.(?:gz|zst)(?:\.age)?)$/.source,
  ].join(''),
);

export function formatPieceName(piece: PieceName): string {
  const { streamId, sequence, firstIndex, lastIndex, revisionMax, isLate, seal } = piece;
  const parts = [
    [formatNameStart(piece), streamId, sequence, `e${firstIndex}`, lastIndex],
    revisionMax === undefined ? [] : `r${revisionMax}`,
    isLate ? 'late' : [],
    [`s${seal.sizeBytes}`, seal.digest],
  ];
  return parts.flat().join('-') + piece.extension;
}

/** Returns undefined for any name that `backup --follow` has never written. */
export function parsePieceName(name: string): PieceName | undefined {
  const match = NAME.exec(name);
  const timeMs = match ? parseNameTime(match) : NaN;
  if (Number.isNaN(timeMs)) return undefined;
  const { cluster, source, stream, sequence, first, last, revision, late, size, digest, extension } =
    match!.groups!;
  return {
    timeMs,
    clusterId: BigInt(`0x${cluster}`),
    source: source!,
    streamId: stream!,
    sequence: Number(sequence),
    firstIndex: Number(first),
    lastIndex: Number(last),
    revisionMax: revision === undefined ? undefined : Number(revision),
    isLate: late !== undefined,
    seal: { sizeBytes: Number(size), digest: digest! },
    extension: extension as PieceName['extension'],
  };
}
