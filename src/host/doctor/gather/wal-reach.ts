/** Finds how far a WAL reaches back, from the names and the times of its segments and one entry. */
import { statSync } from 'node:fs';
import { ToolError } from '../../../errors.ts';
import { listSegments, type Segment, WalReader } from '../../../format/wal/reader.ts';
import type { StoreFacts } from '../facts.ts';

/** Returns undefined if the WAL has no entry, or is unreadable. The segments before a missing one do not count. */
export function readWalReach(walDir: string): StoreFacts['walReach'] {
  try {
    const { segments } = listSegments(walDir);
    const at = segments.findLastIndex(({ sequence }, i) => segments[i - 1]?.sequence !== sequence - 1);
    const oldest = segments[at];
    const firstIndex = oldest && readFirstIndex(oldest);
    if (!oldest || firstIndex === undefined) return undefined;
    // Only the end of a segment has a time.
    const stats = oldest === segments.at(-1) ? undefined : statSync(oldest.path, { throwIfNoEntry: false });
    return { firstIndex, beganByMs: stats && Math.max(0, Math.ceil(stats.mtimeMs)) };
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

/** The name of the first segment has the index 0, even if the member has begun with a raft snapshot. */
function readFirstIndex(segment: Segment): number | undefined {
  for (const event of new WalReader([segment], { findings() {} }).events())
    if (event.kind === 'entry') return event.index;
  return undefined;
}
