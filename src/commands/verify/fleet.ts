/** `verify --recursive`: verifies each folder of backups below the inputs on its own, or those of one shard. */
import { createHash } from 'node:crypto';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { UsageError } from '../../errors.ts';
import type { BackupList } from '../../input/backup-list.ts';
import { walkSeries } from '../../input/series-walk.ts';
import { flagText } from '../../ui/flags.ts';
import { toSeriesRow } from './print-summary.ts';
import type { SkippedEntry, VerifyResult } from './result.ts';
import type { VerifiedSeries } from './series-row.ts';

/** The options of `verify` for the backups of many clusters. */
export interface FleetOptions {
  /** Checks each folder with backups below the inputs on its own. The result is in `fleet`. */
  recursive?: boolean | undefined;
  /** With `recursive`, the part of the folders to check, as `I/N`. I counts from 0. */
  shard?: string | undefined;
  /** With `recursive`, receives each folder as soon as it is checked. */
  onSeries?: ((series: VerifiedSeries) => void | Promise<void>) | undefined;
}

interface FleetRun extends FleetOptions {
  exclude?: readonly string[] | undefined;
  newest?: number | undefined;
  maxAge?: number | undefined;
  verify(list: BackupList): Promise<VerifyResult>;
}

const FAILURES_WORST_FIRST = ['damaged', 'missing', 'unchecked', 'changed', 'foreign', 'too-old'] as const;

/** Verifies one folder at a time. Throws `usage` for an invalid shard. */
export async function verifyFleet(
  roots: readonly string[],
  options: FleetRun,
  context: Context,
): Promise<VerifyResult> {
  const { exclude, newest, maxAge = null, shard = null } = options;
  const { index, count } = readShard(options);
  const pacer = new Pacer({ signal: context.signal });
  const series: VerifiedSeries[] = [];
  const skipped: SkippedEntry[] = [];
  const onSkipped = (entry: SkippedEntry): void => void skipped.push(entry);
  let foundCount = 0;
  for (const root of new Set(roots)) {
    for await (const found of walkSeries(root, { exclude, newest, isNightly: true, onSkipped }, context)) {
      await pacer.yieldIfDue();
      foundCount++;
      // An obstacle may hide folders of any shard, and another shard may not meet it.
      if (!found.isObstacle && shardOf(found.name, count) !== index) continue;
      const list = await found.list();
      const row = toSeriesRow(list.path, await options.verify(list));
      series.push(row);
      await options.onSeries?.(row);
    }
  }
  return {
    verdict: FAILURES_WORST_FIRST.find((worst) => series.some(({ verdict }) => verdict === worst)) ?? 'good',
    checkedAt: new Date().toISOString(),
    inputs: [],
    pieceFolders: [],
    folders: [...roots],
    skipped,
    newest: null,
    newestGood: null,
    advanced: null,
    maxAgeMs: maxAge,
    tooOld: series.some(({ tooOld }) => tooOld),
    warnings: series.flatMap(({ warnings }) => warnings),
    fleet: { shard, foundCount, series },
  };
}

/** Returns the shard of a folder. The pods of one Job can run different releases, so this must never change. */
function shardOf(name: string, count: number): number {
  return createHash('sha256').update(name).digest().readUInt32BE(0) % count;
}

function readShard({ recursive, shard = '0/1' }: FleetOptions): { index: number; count: number } {
  if (!recursive) throw new UsageError('usage', `${flagText('shard')} requires ${flagText('recursive')}`);
  const [, index = NaN, count = NaN] = (/^(\d{1,9})\/(\d{1,9})$/.exec(shard) ?? []).map(Number);
  if (index < count) return { index, count };
  throw new UsageError(
    'usage',
    `${flagText('shard')} takes I/N with I from 0 to N-1, such as 0/4, not ${JSON.stringify(shard)}`,
  );
}
