/** A short notation for the backups of one source. */
import type { BackupName } from '../../src/backups/name.ts';

export const DAY_MS = 86_400_000;

/**
 * Returns a backup a day for each `REVISION/KEYS`. A letter before it is its cluster id. A `!` after it marks a damaged
 * one, and a `?` an incomplete one.
 */
export function parseHistory(history: string): Array<Partial<BackupName>> {
  return history.split(' ').map((word, day) => {
    const [revision = 0, keyCount = 0] = word.match(/\d+/g)!.map(Number);
    const mark = word.endsWith('!') ? 'damaged' : word.endsWith('?') ? 'incomplete' : 'good';
    const clusterId = BigInt(`0x${/^[A-F]/.exec(word)?.[0] ?? 7}`);
    return { timeMs: Date.UTC(2020, 0) + day * DAY_MS, clusterId, revision, keyCount, mark };
  });
}
