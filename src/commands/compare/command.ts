/** The `compare` command. */
import { UsageError } from '../../errors.ts';
import { compareDocument } from './options.ts';
import { isDirectoryKind } from '../../datadir/paths.ts';
import type { CompareReport } from './compare.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { writeReport } from '../../ui/output.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import { comparisonEntries, compareText } from './print.ts';

export const compare = defineCommand({
  name: 'compare',
  summary: 'Compare members of a cluster and recommend one to keep',
  detail:
    'Accepts data directories of stopped members, databases and backups. Verifies each input and hashes it at the highest common revision. If the hashes differ, reports the first divergent revision and its keys. Members also differ if their revisions, leases, users or roles do not fit their entries, or if they have committed different entries. If members differ, one is recommended only by a majority, and only if their WALs share a request. One directory alone passes only if no majority can have written without it. Then ranks the members: undamaged first, then those that agree with the majority, then by the most up-to-date WAL, as in a raft election. Exits with 0 if all are undamaged and agree, 1 if their data differs or has no common revision, 2 on failure, 3 on damage and 5 for an unknown etcd version.',
  operands: { usage: '<dir|file>...', min: 1, max: Infinity, areInputs: true, upstream: 'own' },
  flags: {},
  isComparison: true,
  examples: [
    ['compare a.etcd b.etcd c.etcd', 'compare three members after quorum loss'],
    ['compare /backups/a.db /backups/b.db -w json', 'compare backups of two members and print JSON'],
  ],
  run,
});

async function run(call: CommandCall): Promise<ExitStatus> {
  const format = formatOf(call);
  const print = choosePrinter(call);
  const { compareMembers } = await import('./compare.ts');
  const report = await compareMembers(call.operands, await call.context());
  if (report.members.length === 1 && !isDirectoryKind(report.members[0]!.kind))
    throw new UsageError('usage.arguments', 'compare needs a second input');
  if (format === 'simple') writeVerdicts(call, compareText(report));
  else if (format === 'json') writeReport(`${encodeJson(compareDocument(report))}\n`);
  else print(comparisonEntries(report));
  return exitStatusOf(report);
}

function exitStatusOf({ members, clusters, agreement, completeness }: CompareReport): ExitStatus {
  if (members.some(({ damageCount }) => damageCount > 0)) return 'damage';
  if (members.length === 1) return completeness?.isComplete ? 'good' : 'failed';
  const isSame = clusters.length === 1 && agreement?.groups.length === 1 && agreement.leftOut.length === 0;
  return isSame ? 'good' : 'different';
}
