import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { summaryGauges } from '../../../src/commands/verify/print-metrics.ts';
import { metricsText } from '../../../src/ui/print/metrics.ts';
import { type CheckedBackup, summarizeBackups } from '../../../src/commands/verify/backup-summary.ts';
import { projectRoot } from '../../support/project.ts';

function backup(path: string, state: CheckedBackup['state'], revision: number): CheckedBackup {
  const file = { modifiedMs: revision * 1000, sizeBytes: 1, identity: path };
  return { path, state, kind: 'backup', verdict: 'GOOD', revision, problem: undefined, ...file };
}

const metricsOf = (...backups: CheckedBackup[]): string =>
  metricsText(summaryGauges(summarizeBackups(backups, { nowMs: 10_000, maxAgeMs: 1000 })), '/b');

test('escapes a file name, and prints its series once', () => {
  const odd = backup('a"b\\c\nd', 'damaged', 2);
  assert.deepEqual(metricsOf(odd, odd).match(/^etcdkit_backup_failed.*/gm), [
    String.raw`etcdkit_backup_failed{directory="/b",file="a\"b\\c\\u000ad",state="damaged"} 1`,
  ]);
});

test('the reference lists exactly the metrics that exist', () => {
  const text = metricsOf(backup('a', 'good', 2), backup('b', 'good', 3), backup('c', 'damaged', 4));
  const page = readFileSync(join(projectRoot(), 'docs/reference/metrics.md'), 'utf8');
  assert.deepEqual(page.match(/(?<=^\| `)etcdkit_(?!backup_job_)\w+/gm), text.match(/(?<=^# TYPE )\w+/gm));
});
