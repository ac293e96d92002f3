/** Decides where the result of `defrag` goes. */
import { isFile } from '../../bytes/disk/directory.ts';
import { UsageError } from '../../errors.ts';
import type { DefragTarget } from './defrag.ts';

interface TargetFlags {
  output?: string | undefined;
  inPlace?: boolean | undefined;
  dryRun?: boolean | undefined;
}

/** As in etcdutl, a data directory is defragmented in place by default. Throws `usage` for a file without a flag. */
export function defragTargetOf(path: string, { output, inPlace, dryRun }: TargetFlags): DefragTarget {
  if (output !== undefined && !inPlace) return { file: path, output };
  if (output === undefined && (inPlace || dryRun)) return { file: path, inPlace: true };
  if (output === undefined && !isFile(path)) return { dataDir: path };
  throw new UsageError('usage', 'give --output or --in-place for where the result goes');
}
