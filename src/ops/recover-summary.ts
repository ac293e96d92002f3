/** Sentences about a recovery that `recover`, `snapshot restore` and `snapshot verify` share. */
import { plural } from '../bytes/text/humanize.ts';
import type { RecoveryBaseKind } from '../recovery/bases.ts';
import { UNCERTAINTIES } from '../state/losses.ts';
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
export function describeLosses({ losses, affected }: RecoverReport): string[] {
  return [
    ...losses.map(({ message }) => message),
    ...affected.map(({ count, doubt }) => `${plural(count, 'key')}: ${UNCERTAINTIES[doubt]}`),
  ];
}

/** Returns sentences on the point at which the recovery stopped, and on the entries that it applied. */
export function describeRecovery({ until, replay, base, revision }: RecoverReport): string[] {
  const { from = 0, to = 0 } = replay ?? {};
  const entries =
    to === from + 1 ? `entry ${to} of the WAL was` : `entries ${from + 1} to ${to} of the WAL were`;
  const name = BASES[base.kind](base.path);
  const dropped = revision < base.revision ? `, without the revisions after ${revision}` : '';
  return [
    ...(until === undefined ? [] : [`stopped at ${until}`]),
    to > from ? `${entries} applied to ${name}` : `the result is built from ${name}${dropped}`,
  ];
}
