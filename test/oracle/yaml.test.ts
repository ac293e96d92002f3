/** Confirms the samples for the YAML parser with the configuration file of real etcd. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { scratch } from '../support/scratch.ts';
import { ACCEPTED_YAML, REJECTED_YAML } from '../support/yaml-samples.ts';
import { skipReason } from './cache.ts';
import { runTool } from './tools.ts';

const skip = skipReason('3.6');

/** Returns the output of etcd. It exits at the first line, which it validates only after it has parsed the file. */
async function outputFor(t: TestContext, text: string): Promise<string> {
  const file = join(scratch(t), 'etcd.yml');
  writeFileSync(file, `heartbeat-interval: 5000\n${text}`);
  return (await runTool('3.6', 'etcd', ['--config-file', file])).stderr;
}

test('etcd parses the accepted samples', { skip }, async (t) => {
  for (const [text] of ACCEPTED_YAML) assert.match(await outputFor(t, text), /5 times as --heartbeat/, text);
});

test('etcd exits at the rejected samples', { skip }, async (t) => {
  for (const [text] of REJECTED_YAML) assert.match(await outputFor(t, text), /yaml: /, text);
});
