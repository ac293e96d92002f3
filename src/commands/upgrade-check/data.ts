/** Verifies the data before an upgrade. With damaged pages, a server of any version crashes or serves wrong data. */
import { andMore } from '../../base/text/humanize.ts';
import { assertAccessible } from '../../check/outcome.ts';
import type { VerifyReport } from '../../check/report.ts';
import { verify } from '../../check/verify.ts';
import { type ErrorCode, type Finding, ToolError } from '../../errors.ts';
import { parseId } from '../../format/ids.ts';
import type { AlarmMember } from '../../format/proto/rpcpb.ts';
import type { Context } from '../../context.ts';
import type { UpgradeInput } from './input.ts';

/** Codes of the findings that the caller judges for the target version. */
const JUDGED_BY_TARGET: readonly ErrorCode[] = ['log.start', 'schema.version'];

/**
 * Verifies the data and summarizes any damage in a single finding. A running member is not verified, because its files
 * keep changing. Throws if a file cannot be read.
 */
export async function judgeData(
  { input, isRunning, member }: UpgradeInput,
  { signal, progress }: Context,
): Promise<{
  isChecked: boolean;
  findings: Finding[];
  starts?: VerifyReport['starts'];
  alarms?: AlarmMember[];
}> {
  if (isRunning) return { isChecked: false, findings: [] };
  const report = await verify(input.memberDir ?? input.database, {
    walDir: input.walDir,
    databaseCopy: input.database,
    signal,
    progress: progress?.('checking the data'),
  });
  assertAccessible(report);
  const isWalReported = member instanceof ToolError;
  const [first, ...rest] = report.findings.filter(
    ({ severity, layer, code }) =>
      severity !== 'note' && !JUDGED_BY_TARGET.includes(code) && !(isWalReported && layer === 'WAL'),
  );
  const { verdict, starts } = report;
  const alarms = report.alarms.map(({ memberId, alarm }) => ({ memberId: parseId(memberId)!, alarm }));
  if (!first) return { isChecked: verdict !== 'CHANGED WHILE READ', findings: [], starts, alarms };
  const { code, severity, where, message } = first;
  const others = andMore(rest.length, 'finding');
  return { isChecked: true, findings: [{ code, severity, where, message: `${message}${others}` }] };
}
