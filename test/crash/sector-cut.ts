/**
 * Models a file's data after a power failure, sector by sector. A disk writes 512-byte sectors in any order. A sector
 * written since the last sync may be in any of its states since then, including the synced one. It may also be torn,
 * with its start from a later state than its end. The file may have any length that it had since the sync.
 * `power-cut.ts` models names and multiple files.
 */
import { CorruptError } from '../../src/errors.ts';
import type { Random } from '../support/mutate.ts';
import type { SurvivalRule } from './power-cut.ts';

export const SECTOR_SIZE = 512;

/** A write, or a new length. */
export type DataChange = { at: number; bytes: Uint8Array } | { sizeBytes: number };

/** Decides which unsynced data survives. */
export interface SectorLuck {
  /**
   * Picks the surviving one of a sector's `count` successive states, and the offset up to which the next state tears
   * it.
   */
  state(count: number): { index: number; tornAt: number };
  /** Picks one of `count` successive file lengths. */
  size(count: number): number;
}

/** Decides each sector independently, with probabilities that vary per image. */
export function randomSectors(random: Random): SectorLuck {
  const lost = random.pick([0, 0.05, 0.5, 0.95, 1]);
  const torn = random.pick([0, 0, 0.1, 0.5]);
  return {
    state(count) {
      const index = random.chance(lost) ? random.below(count) : count - 1;
      return { index, tornAt: random.chance(torn) ? random.below(SECTOR_SIZE) : 0 };
    },
    size: (count) => (random.chance(lost) ? random.below(count) : count - 1),
  };
}

/** Returns random outcomes for both sectors and names. */
export function randomSectorLuck(random: Random): SurvivalRule {
  return {
    names: (count) => random.below(count + 1),
    write: () => 'whole',
    attributes: () => random.chance(0.5),
    sectors: randomSectors(random),
  };
}

/**
 * Checks the image for a seed. A WAL record torn inside a sector looks like damage, so a server may refuse it, as etcd
 * does. The same image with atomic sectors must then pass.
 */
export async function judgeWalImage(
  seeded: () => Random,
  judge: (luck: SurvivalRule, random: Random) => Promise<string>,
): Promise<string> {
  try {
    const random = seeded();
    return await judge(randomSectorLuck(random), random);
  } catch (error) {
    if (!(error instanceof CorruptError) || !error.code.startsWith('wal.record.')) throw error;
  }
  const random = seeded();
  const luck = randomSectorLuck(random);
  const sectors = luck.sectors!;
  const state: SectorLuck['state'] = (count) => ({ ...sectors.state(count), tornAt: 0 });
  await judge({ ...luck, sectors: { ...sectors, state } }, random);
  return 'refused';
}

interface FileContent {
  bytes: Uint8Array;
  sizeBytes: number;
}

type Write = Extract<DataChange, { at: number }>;

/** Returns the sectors and length that survive when `changes` are applied to `durable`. */
export function landSectors(
  durable: FileContent,
  changes: readonly DataChange[],
  luck: SectorLuck,
): { pieces: Write[]; sizeBytes: number } {
  const sizes = [durable.sizeBytes];
  const writes = new Map<number, Write[]>();
  for (const change of changes) {
    const size = sizes.at(-1)!;
    if (!('at' in change)) {
      sizes.push(change.sizeBytes);
      continue;
    }
    const end = change.at + change.bytes.length;
    sizes.push(Math.max(size, end));
    const first = Math.floor(change.at / SECTOR_SIZE);
    for (let sector = first; sector * SECTOR_SIZE < end; sector++)
      writes.set(sector, [...(writes.get(sector) ?? []), change]);
  }
  const pieces = [...writes].map(([sector, of]) => {
    const start = sector * SECTOR_SIZE;
    const { index, tornAt } = luck.state(of.length + 1);
    const bytes = stateOf(durable, start, of.slice(0, index));
    const next = stateOf(durable, start, of.slice(0, index + 1));
    bytes.set(next.subarray(0, tornAt));
    return { at: start, bytes };
  });
  return { pieces, sizeBytes: sizes[luck.size(sizes.length)]! };
}

/** Returns the sector at `start` after these writes. */
function stateOf(durable: FileContent, start: number, writes: readonly Write[]): Uint8Array {
  const sector = new Uint8Array(SECTOR_SIZE);
  sector.set(durable.bytes.subarray(start, start + SECTOR_SIZE));
  for (const { at, bytes } of writes) {
    const from = Math.max(0, start - at);
    sector.set(bytes.subarray(from, Math.max(from, start + SECTOR_SIZE - at)), Math.max(0, at - start));
  }
  return sector;
}
