/** The `compare` command. */
import type { ExitStatus } from '../../ui/exit.ts';
import { defineOperation } from '../../ui/operation.ts';
import { compareText, comparisonRows } from './print.ts';
import type { CompareResult } from './result.ts';

const EXIT_STATUSES: Readonly<Record<CompareResult['verdict'], ExitStatus>> = {
  same: 'good',
  different: 'different',
  complete: 'good',
  undecided: 'failed',
  damaged: 'damage',
};

export const compareCommand = defineOperation({
  name: 'compare',
  summary: 'Compare members of a cluster and recommend one to keep',
  detail: [
    'Accepts data directories of stopped members, databases and backups. Verifies each input and hashes it at the highest common revision. If the hashes differ, reports the first divergent revision and its keys.',
    'Members also differ if their revisions, leases, users or roles do not fit their entries, or if they have committed different entries. If members differ, one is recommended only by a majority, and only if their WALs share a request. One directory alone passes only if no majority can have written without it.',
    'Then ranks the members: undamaged first, then those that agree with the majority, then by the most up-to-date WAL, as in a raft election. Between two histories, only damage counts.',
    'Exits with 0 if all are undamaged and agree, 1 if their data differs or has no common revision, 2 on failure, 3 on damage and 5 for an unknown etcd version.',
  ],
  operands: { usage: '<dir|file>...', min: 1, max: Infinity, areInputs: true, upstream: 'own' },
  flags: {},
  isComparison: true,
  examples: [
    ['compare a.etcd b.etcd c.etcd', 'compare three members after quorum loss'],
    ['compare /backups/a.db /backups/b.db -w json', 'compare backups of two members and print JSON'],
  ],
  load: async () => (await import('./compare.ts')).compareInputs,
  inputs: ({ operands }) => [operands],
  text: compareText,
  entries: comparisonRows,
  status: ({ verdict }) => EXIT_STATUSES[verdict],
});

/** Compares stopped members or backups, and ranks them. Damage is part of the result. Throws `io.` errors and `kind.unknown`. */
export const compare = compareCommand.call;
