/** The `k8s deleted` command. */
import { K8S_DELETED_FLAGS } from './deleted-options.ts';
import { parseSince } from '../../replay/until-text.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeError, writeNotice, writeReport } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { compactionLines, deletedEntries, deletedText } from './deleted-print.ts';
import { objectsOptions } from './flags.ts';

const FLAGS = {
  ...K8S_DELETED_FLAGS,
  verbose: { kind: 'boolean', text: 'List every object, and the command for every incident' },
} as const satisfies Flags;

export const deleted = defineCommand({
  name: 'k8s deleted',
  summary: 'List deleted Kubernetes objects, and the command that brings them back',
  detail:
    'Lists the deletions since the last compaction by time, namespace and kind. The API server compacts every five minutes, so be quick: the input may be the directory of a running member. Events and leases are listed only if they are named as the kind. A time with ~ is that of a write nearby.',
  operands: { usage: '<file|dir> [kind]', min: 1, max: 2, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s deleted /var/lib/etcd --since 1h', 'find what was deleted in the last hour'],
    ['k8s deleted backup.db secrets -n shop --verbose', 'list the deleted secrets of a namespace'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const print = choosePrinter(call);
  const [path = '', kind] = call.operands;
  const { since, verbose: isVerbose } = call.flags;
  const sinceMs = since === undefined ? undefined : parseSince(since, writeNotice);
  const damage = new DamageReport();
  const { findIncidents } = await import('./deleted.ts');
  const report = await findIncidents(
    path,
    { ...objectsOptions(call, damage.sink, { notice: writeNotice }), kind, sinceMs },
    await call.context(),
  );
  const isFiltered = kind !== undefined || call.flags.namespace !== undefined;
  if (formatOf(call) === 'simple') writeReport(deletedText(report, { sinceMs, isVerbose, isFiltered }));
  else {
    print({ entries: deletedEntries(report), isList: true });
    writeError(compactionLines(report));
  }
  return damage.finish(path);
}
