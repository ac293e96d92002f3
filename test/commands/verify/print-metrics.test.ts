import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { summaryGauges } from '../../../src/commands/verify/print-metrics.ts';
import { metricsText } from '../../../src/ui/print/metrics.ts';
import { verify } from '../../../src/commands/verify/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { projectRoot } from '../../support/project.ts';

/** Returns the metrics of two good backups, and of damaged ones with these paths. */
async function formatMetrics(...damaged: string[]): Promise<string> {
  const result = await verify([fixture('snap/snap-3.5.db'), fixture('snap/snap-3.6.db')], { maxAge: 1000 });
  const more = damaged.map((path) => ({ ...result.inputs[0]!, path, verdict: 'damaged' as const }));
  return metricsText(summaryGauges({ ...result, inputs: [...result.inputs, ...more] }), '/b');
}

test('escapes a file name, and prints its series once', async () => {
  const odd = 'a"b\\c\nd';
  assert.deepEqual((await formatMetrics(odd, odd)).match(/^etcdkit_backup_failed.*/gm), [
    String.raw`etcdkit_backup_failed{directory="/b",file="a\"b\\c\\u000ad",state="damaged"} 1`,
  ]);
});

test('the reference lists exactly the metrics that exist', async () => {
  const text = await formatMetrics('c');
  const page = readFileSync(join(projectRoot(), 'docs/reference/metrics.md'), 'utf8');
  assert.deepEqual(
    page.split('## `backup ls`')[0]!.match(/(?<=^\| `)etcdkit_\w+/gm),
    text.match(/(?<=^# TYPE )\w+/gm),
  );
});
