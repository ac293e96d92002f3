/** The procedure that takes a whole cluster to another etcd version offline. */
import { option, sh } from '../base/text/shell.ts';
import { restoreCommand } from './advice.ts';

/** Returns the steps as a hint, one per line. It names no directory, because the local member may lag behind. */
export function rebuildSteps(version: string): string {
  return [
    'stop all members, find the newest with etcdkit compare, and restore all from it:',
    '  etcdkit recover NEWEST --keep-tail -o stopped.db',
    `  ${sh`${restoreCommand('stopped.db', ['NEWEST'])} ${option('target-version', version)}`}`,
  ].join('\n');
}
