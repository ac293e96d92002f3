/** Builds the advice that `verify` prints as its last line for a backup or a database. */
import { pathArgument } from '../bytes/text/shell.ts';
import { restoreCommand } from './advice.ts';
import type { Findings } from './report.ts';

/** Returns the next step for the operator. A command is suggested only if it would accept the file. */
export function fileAdvice(path: string, kind: 'backup' | 'database', findings: Findings): string {
  const file = pathArgument(path);
  const restore = `${restoreCommand(path)}${kind === 'database' ? ' --skip-hash-check' : ''}`;
  if (findings.damageCount === 0)
    return `${kind === 'database' ? 'has no SHA-256, but ' : ''}can be restored: ${restore}`;
  const isFullyChecked = findings
    .layers()
    .every(({ layer, status }) => layer === 'log' || status === 'checked');
  const otherCount = findings.damageCount - findings.freelistDamageCount;
  if (isFullyChecked && otherCount === 0)
    return `only the freelist is damaged and no key is affected; repair it: etcdkit defrag ${file} -o NEW`;
  const sizeCount = findings.kept.filter(({ code }) => code === 'backup.size').length;
  if (isFullyChecked && kind === 'database' && otherCount === sizeCount)
    return `every key is present, but no SHA-256 confirms the values; fetch the file again, or run: ${restore}`;
  return 'use another backup if you have one';
}
