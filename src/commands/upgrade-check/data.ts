/** Verifies the data before an upgrade. With damaged pages, a server of any version crashes or serves wrong data. */
import { join } from 'node:path';
import { onDispose } from '../../base/closing.ts';
import { TemporaryDirectory } from '../../base/fs/temporary-directory.ts';
import { andMore } from '../../base/text/humanize.ts';
import { assertAccessible } from '../../check/outcome.ts';
import type { VerifyReport } from '../../check/report.ts';
import { verify } from '../../check/verify.ts';
import { type ErrorCode, type Finding, ToolError } from '../../errors.ts';
import { parseId } from '../../format/ids.ts';
import type { AlarmMember } from '../../format/proto/rpcpb.ts';
import { changedWhileRead } from '../../store/database.ts';
import type { Context } from '../../context.ts';
import type { UpgradeInput } from '../../inspect/upgrade-input.ts';
import { hinted, hintSteps } from '../../base/text/step.ts';
import type { MemberAccess } from '../../host/member-endpoint.ts';
import { captureDatabase } from '../../output/capture/capture.ts';

/** Codes of the findings that the caller judges for the target version. */
const JUDGED_BY_TARGET: readonly ErrorCode[] = ['log.start', 'schema.version'];

interface DataVerdict {
  /** One finding that summarizes the damage, or none. */
  findings: Finding[];
  /** A note with the reason why the data was not checked. */
  unchecked?: Finding;
  starts?: VerifyReport['starts'];
  alarms?: AlarmMember[];
}

/** Verifies the data. Throws if a file of a stopped member cannot be read. */
export async function judgeData(
  read: UpgradeInput,
  access: MemberAccess,
  context: Context,
): Promise<DataVerdict> {
  if (!read.isRunning) return await judgeStopped(read, context);
  try {
    return { findings: summarize(await verifyRunning(read, access, context)) };
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    return leftUnchecked(error);
  }
}

async function verifyRunning(
  { input }: UpgradeInput,
  access: MemberAccess,
  context: Context,
): Promise<VerifyReport['findings']> {
  const { signal, progress } = context;
  const directory = new TemporaryDirectory('copy');
  using _ = onDispose(() => directory.remove());
  const target = join(directory.path, 'db');
  await captureDatabase({ ...input, access }, target, context);
  const report = await verify(target, { signal, progress: progress?.('checking the data') });
  assertAccessible(report);
  context.names.add(target, input.database);
  return report.findings;
}

async function judgeStopped(
  { input, member }: UpgradeInput,
  { signal, progress }: Context,
): Promise<DataVerdict> {
  const report = await verify(input.memberDir ?? input.database, {
    walDir: input.walDir,
    databaseCopy: input.database,
    signal,
    progress: progress?.('checking the data'),
  });
  assertAccessible(report);
  if (report.verdict === 'CHANGED WHILE READ')
    return leftUnchecked(changedWhileRead({ source: { name: input.database } }));
  const isWalReported = member instanceof ToolError;
  const findings = summarize(report.findings.filter(({ layer }) => !(isWalReported && layer === 'WAL')));
  if (findings.length > 0) return { findings };
  const alarms = report.alarms.map(({ memberId, alarm }) => ({ memberId: parseId(memberId)!, alarm }));
  return { findings, starts: report.starts, alarms };
}

function leftUnchecked(error: ToolError): DataVerdict {
  const { code, message } = error;
  const hint = hinted(error.hint ? hintSteps(error) : 'stop etcd, and check again');
  return {
    findings: [],
    unchecked: {
      code,
      severity: 'note',
      where: {},
      message: `the pages were not checked: ${message}`,
      ...hint,
    },
  };
}

function summarize(findings: readonly Finding[]): Finding[] {
  const [first, ...rest] = findings.filter(
    ({ severity, code }) => severity !== 'note' && !JUDGED_BY_TARGET.includes(code),
  );
  if (!first) return [];
  const { code, severity, where, message } = first;
  return [{ code, severity, where, message: `${message}${andMore(rest.length, 'finding')}` }];
}
