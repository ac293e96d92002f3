import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { drillGauges } from '../../../src/commands/drill/print.ts';
import { projectRoot } from '../../support/project.ts';

test('the reference lists exactly the metrics of a drill', () => {
  const page = readFileSync(join(projectRoot(), 'docs/reference/metrics.md'), 'utf8');
  const names = drillGauges(undefined).map(([name]) => name);
  assert.deepEqual(page.match(/etcdkit_drill_\w+/g), names);
});
