/** The verdict of `verify` in words, for the text and the HTML report. */
import { basename } from 'node:path';
import type { Finding } from '../errors.ts';
import { isDirectoryKind } from '../datadir/paths.ts';
import { describePart } from '../store/schema/origin.ts';
import { VERSIONS } from '../store/versions.ts';
import type { VerifyReport } from './report.ts';

const isMemberKind = ({ kind }: Pick<VerifyReport, 'kind'>): boolean =>
  kind !== 'unknown' && isDirectoryKind(kind);

/** etcd reads every page of its tree at its start, and bbolt asserts that each has its own id. */
const stopsBolt = ({ code, where }: Finding): boolean =>
  code === 'bolt.page.id' && (where.page ?? 0) > 1 && basename(where.file ?? '') === 'db';

const isGood = ({ verdict }: VerifyReport): boolean => verdict === 'GOOD' || verdict === 'GOOD with notes';

/** Returns the limits of an undamaged input that ask for an action. */
export function listVerifyWarnings(report: VerifyReport): string[] {
  if (!isGood(report)) return [];
  const { kind, facts, origin, next } = report;
  const isMember = isMemberKind({ kind });
  const alarms = (facts.alarms ?? []).map((alarm) =>
    alarm === 'NOSPACE'
      ? `read-only${isMember ? '' : ' after a restore'} (NOSPACE)`
      : `alarm ${alarm} is active`,
  );
  return [
    ...alarms,
    ...(origin?.isLossy ? ['it comes from a partial recovery'] : []),
    ...(origin?.prefix === undefined ? [] : [`it ${describePart(origin.prefix)}`]),
    ...(origin?.prefix !== undefined && origin.doubt !== undefined ? [origin.doubt] : []),
    ...(origin?.isNewer ? ['its origin record needs a newer etcdkit'] : []),
    ...(next.step?.kind === 'do-not-start' ? ['etcd cannot start from it'] : []),
  ];
}

/** Returns the facts that limit the use of an undamaged input. */
export function listVerdictLimits(report: VerifyReport): string[] {
  const isPartial = isGood(report) && report.next.step?.kind === 'check-all-layers';
  return [...listVerifyWarnings(report), ...(isPartial ? ['only partly checked'] : [])];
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
