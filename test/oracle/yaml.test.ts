/** Confirms the samples for the YAML parser with the configuration file of real etcd, and reads our manifests in Go. */
// @needs etcd
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { toIndentedJson } from '../../src/format/kube/json.ts';
import { type JsonObject, parseJson } from '../../src/format/proto/json-ids.ts';
import { toYaml } from '../../src/format/yaml.ts';
import { manifestSamples } from '../support/manifest-samples.ts';
import { scratch } from '../support/scratch.ts';
import { ACCEPTED_YAML, REJECTED_YAML } from '../support/yaml-samples.ts';
import { skipReason, sourceFolder } from './cache.ts';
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

test('Go reads the same values from our manifests', { skip: skipReason('3.7') }, async () => {
  const deep = parseJson(`${'{"a":'.repeat(1000)}"\u0085"${'}'.repeat(1000)}`) as JsonObject;
  const objects = [deep, ...(await manifestSamples(10_000))];
  const documents = objects.map(toYaml);
  const lines = execFileSync('go', ['run', '-mod=readonly', '../yaml-to-json/main.go'], {
    cwd: sourceFolder('3.7'),
    env: { ...process.env, GOWORK: 'off' },
    input: JSON.stringify(documents),
    encoding: 'utf8',
    maxBuffer: Infinity,
  }).split('\n');
  for (const [i, object] of objects.entries()) {
    const back = parseJson(lines[i]!) as JsonObject;
    assert.equal(toIndentedJson(back), toIndentedJson(object), JSON.stringify([documents[i], lines[i]]));
  }
});
