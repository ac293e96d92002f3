/** The procedure that takes a whole cluster to another etcd version offline. */
import { pathArgument } from '../bytes/text/shell.ts';
import { restoreCommand } from '../check/advice.ts';

interface Rebuild {
  dataDir: string;
  /** WAL directory, if it is outside the data directory. */
  walDir: string | undefined;
  /** Target version, such as `3.5`. */
  version: string;
}

/** Returns the steps as a hint, one per line. */
export function rebuildSteps({ dataDir, walDir, version }: Rebuild): string {
  const wal = walDir === undefined ? '' : ` --wal-dir ${pathArgument(walDir)}`;
  return [
    'stop all members, find the newest with etcdkit compare, and restore all from it:',
    `  etcdkit recover ${pathArgument(dataDir)}${wal} --keep-tail -o stopped.db`,
    `  ${restoreCommand('stopped.db', [dataDir])} --target-version ${version}`,
  ].join('\n');
}
