/** The verdict of `verify` in words, for the text and the HTML report. */
import { basename } from 'node:path';
import type { Finding } from '../errors.ts';
import { isDirectoryKind } from '../datadir/paths.ts';
import { VERSIONS } from '../store/versions.ts';
import type { VerifyReport } from './report.ts';

const isMemberKind = ({ kind }: Pick<VerifyReport, 'kind'>): boolean =>
  kind !== 'unknown' && isDirectoryKind(kind);

/** etcd reads every page of its tree at its start, and bbolt asserts that each has its own id. */
const stopsBolt = ({ code, where }: Finding): boolean =>
  code === 'bolt.page.id' && (where.page ?? 0) > 1 && basename(where.file ?? '') === 'db';

/** Returns the facts that limit the use of an undamaged input. */
export function listVerdictLimits({ verdict, kind, facts, origin, next }: VerifyReport): string[] {
  if (verdict !== 'GOOD' && verdict !== 'GOOD with notes') return [];
  const isMember = isMemberKind({ kind });
  const alarms = (facts.alarms ?? []).map((alarm) =>
    alarm === 'NOSPACE'
      ? `read-only${isMember ? '' : ' after a restore'} (NOSPACE)`
      : `alarm ${alarm} is active`,
  );
  return [
    ...alarms,
    ...(origin?.isLossy ? ['it comes from a partial recovery'] : []),
    ...(origin?.isNewer ? ['its origin record needs a newer etcdkit'] : []),
    ...(next.step?.kind === 'do-not-start' ? ['etcd cannot start from it'] : []),
    ...(next.step?.kind === 'check-all-layers' ? ['only partly checked'] : []),
  ];
}

/** Returns the verdict with its consequence, such as `GOOD, but read-only after a restore (NOSPACE)`. */
export function describeVerifyVerdict(report: VerifyReport): string {
  const { verdict, starts, facts } = report;
  const limits = listVerdictLimits(report);
  if (limits.length > 0) return `GOOD, but ${limits.join(', and ')}`;
  if (verdict === 'GOOD with notes') return 'GOOD';
  const alarms = facts.alarms?.map((name) => `, alarm ${name} is active`).join('') ?? '';
  const cannotStart =
    verdict === 'DAMAGED' &&
    VERSIONS.every((known) => starts.some(({ version, obstacle }) => version === known && obstacle));
  const panics = verdict === 'DAMAGED' && isMemberKind(report) && report.findings.some(stopsBolt);
  const effect = cannotStart
    ? ', etcd cannot start from it'
    : panics
      ? ', etcd will probably panic at its start'
      : '';
  return `${verdict}${effect}${alarms}`;
}
