/** Verifies the data before an upgrade. With damaged pages, a server of any version crashes or serves wrong data. */
import { verify } from '../../../check/verify.ts';
import { affectedBy, type ErrorCode, type Finding } from '../../../errors.ts';
import type { Context } from '../../../input/context.ts';
import type { UpgradeInput } from './input.ts';

/** Codes of the layer `log` that hold for every target version, besides those that affect the base. */
const DISAGREEMENTS: readonly ErrorCode[] = ['agreement.entry', 'log.tail', 'schema.membership'];

/**
 * Verifies the data and summarizes any damage in a single finding. A running member is not verified, because its files
 * keep changing.
 */
export async function judgeData(
  { input, isRunning }: UpgradeInput,
  { signal, progress }: Context,
): Promise<{ isChecked: boolean; findings: Finding[] }> {
  if (isRunning) return { isChecked: false, findings: [] };
  const report = await verify(input.memberDir ?? input.database, {
    layers: ['file', 'pages', 'content', 'log'],
    walDir: input.walDir,
    databaseCopy: input.database,
    signal,
    progress: progress?.('checking the data'),
  });
  // The other findings about the WAL depend on the target version, so the caller reports them.
  const [first, ...rest] = report.findings.filter(
    ({ severity, layer, code }) =>
      severity !== 'note' &&
      (layer !== 'log' || affectedBy({ code }) === 'base' || DISAGREEMENTS.includes(code)),
  );
  if (!first) return { isChecked: report.verdict !== 'CHANGED WHILE READ', findings: [] };
  const { code, severity, where, message } = first;
  const others = rest.length > 0 ? `, and ${rest.length} more` : '';
  return { isChecked: true, findings: [{ code, severity, where, message: `${message}${others}` }] };
}
