/** Sentences about a recovery that `recover`, `snapshot restore` and `snapshot verify` share. */
import { plural } from '../bytes/text/humanize.ts';
import type { RecoveryBaseKind } from '../recovery/bases.ts';
import { LOSS_KINDS, UNCERTAINTIES } from '../state/losses.ts';
import { countRevisions } from '../state/ranges.ts';
import type { RecoverReport } from './recover.ts';

const BASES: Record<RecoveryBaseKind, (path: string) => string> = {
  backup: (path) => `the backup ${path}`,
  database: (path) => `the database ${path}`,
  'older meta page': (path) => `the previous state of ${path} (older meta page)`,
  'received database': (path) => `the database received from the leader, ${path}`,
  'empty database': () => 'an empty database',
  'salvaged records': () => 'the salvaged records',
};

/** Returns the base with its position. */
export function describeBase({ base: { kind, path, index, revision } }: RecoverReport): string {
  return `${BASES[kind](path)}, at ${index === undefined ? '' : `entry ${index}, `}revision ${revision}`;
}

/** Returns one sentence for each loss and for each group of affected keys. */
export function describeLosses({ losses, affected }: Pick<RecoverReport, 'losses' | 'affected'>): string[] {
  return [
    ...losses.map(({ message }) => message),
    ...affected.map(({ count, doubt }) => `${plural(count, 'key')}: ${UNCERTAINTIES[doubt]}`),
  ];
}

/** Returns sentences on the point at which the recovery stopped, and on the entries that it applied. */
export function describeRecovery(report: RecoverReport): string[] {
  const { until, replay, base, revision } = report;
  const { from = 0, to = 0 } = replay ?? {};
  const entries =
    to === from + 1 ? `entry ${to} of the WAL was` : `entries ${from + 1} to ${to} of the WAL were`;
  const name = BASES[base.kind](base.path);
  const dropped = revision < base.revision ? `, without the revisions after ${revision}` : '';
  return [
    ...(until === undefined ? [] : [`stopped at ${until}`]),
    to > from ? `${entries} applied to ${name}` : `the result is built from ${name}${dropped}`,
    describeVerdict(report),
  ];
}

/** Returns the verdict with its reason, or with the amount of the loss. */
export function describeVerdict({
  verdict,
  revision,
  limits,
  losses,
  affected,
}: Pick<RecoverReport, 'verdict' | 'revision' | 'limits' | 'losses' | 'affected'>): string {
  const head = `${verdict} up to revision ${revision}`;
  if (verdict === 'COMPLETE') return head;
  if (verdict === 'CONSISTENT') return `${head} (later writes may have existed: ${limits.join('; ')})`;
  const revisionCount = countRevisions(
    losses.flatMap((loss) => (loss.kind === 'revisions' ? loss.revisions! : [])),
  );
  const entryCount = countRevisions(losses.flatMap(({ entries = [] }) => entries));
  const keyCount = affected.reduce((sum, { count }) => sum + count, 0);
  const amounts = [
    ...(revisionCount > 0 ? [`${plural(revisionCount, 'revision')} lost`] : []),
    ...(entryCount > 0 ? [`${plural(entryCount, 'WAL entry', 'WAL entries')} lost`] : []),
    ...(keyCount > 0 ? [`${plural(keyCount, 'key')} uncertain`] : []),
  ];
  return `${head} (${amounts.join(', ') || LOSS_KINDS[losses[0]!.kind]})`;
}

/** Returns whether `--keep-tail` would avoid every loss. */
export function lacksOnlyTail({ losses }: Pick<RecoverReport, 'losses'>): boolean {
  return losses.length > 0 && losses.every(({ kind }) => kind === 'uncommitted');
}
