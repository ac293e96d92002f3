/** Formats statistics as `bbolt stats` does (bbolt v1.5 cmd/bbolt/command/command_stats.go), and as entries. */
import type { BucketStats } from '../../../ops/inspect/db/stats.ts';
import type { ReportEntry, Item } from '../../print/report.ts';

/** Computes a percentage as bbolt does: in float32, truncated. */
function percent(part: number, whole: number): number {
  if (whole === 0) return 0;
  return Math.trunc(Math.fround(Math.fround(Math.fround(part) * 100) / Math.fround(whole)));
}

export function statsText(stats: BucketStats): string {
  const used = (part: number, whole: number): string => `${part} (${percent(part, whole)}%)`;
  const sections: readonly (readonly [
    title: string,
    lines: readonly (readonly [string, string | number])[],
  ])[] = [
    [
      'Page count statistics',
      [
        ['Number of logical branch pages', stats.branchPageCount],
        ['Number of physical branch overflow pages', stats.branchOverflowCount],
        ['Number of logical leaf pages', stats.leafPageCount],
        ['Number of physical leaf overflow pages', stats.leafOverflowCount],
      ],
    ],
    [
      'Tree statistics',
      [
        ['Number of keys/value pairs', stats.keyCount],
        ['Number of levels in B+tree', stats.depth],
      ],
    ],
    [
      'Page size utilization',
      [
        ['Bytes allocated for physical branch pages', stats.branchSize],
        ['Bytes actually used for branch data', used(stats.branchUsedSize, stats.branchSize)],
        ['Bytes allocated for physical leaf pages', stats.leafSize],
        ['Bytes actually used for leaf data', used(stats.leafUsedSize, stats.leafSize)],
      ],
    ],
    [
      'Bucket statistics',
      [
        ['Total number of buckets', stats.bucketCount],
        ['Total number on inlined buckets', used(stats.inlineCount, stats.bucketCount)],
        ['Bytes used for inlined buckets', used(stats.inlineUsedSize, stats.leafUsedSize)],
      ],
    ],
  ];
  let text = `Aggregate statistics for ${stats.topCount} buckets\n\n`;
  for (const [title, lines] of sections)
    text += `${title}\n${lines.map(([what, value]) => `\t${what}: ${value}\n`).join('')}`;
  return text;
}

/** Names of the statistics in each output format. The table omits statistics that have no `column`. */
const NAMES: Readonly<Record<keyof BucketStats, Omit<Item, 'value' | 'json'>>> = {
  topCount: { field: 'Top-level buckets' },
  branchPageCount: { field: 'Branch pages', column: 'branches' },
  branchOverflowCount: { field: 'Branch overflow pages' },
  leafPageCount: { field: 'Leaf pages', column: 'leaves' },
  leafOverflowCount: { field: 'Leaf overflow pages', column: 'overflow' },
  keyCount: { field: 'Keys', column: 'keys' },
  depth: { field: 'Levels', column: 'levels' },
  branchSize: { field: 'Branch bytes' },
  branchUsedSize: { field: 'Branch bytes used' },
  leafSize: { field: 'Leaf bytes', column: 'leaf bytes' },
  leafUsedSize: { field: 'Leaf bytes used', column: 'used' },
  bucketCount: { field: 'Buckets', column: 'buckets' },
  inlineCount: { field: 'Inline buckets' },
  inlineUsedSize: { field: 'Inline bytes used' },
};

export function statsEntry(stats: BucketStats): ReportEntry {
  return Object.entries(NAMES).map(([json, names]) => ({
    json,
    value: stats[json as keyof BucketStats],
    ...names,
  }));
}
