// Checks our tables of flags and settings against each etcd's help and its handling of a configuration file.
// @needs etcd
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { judgeConfigFile } from '../../src/host/settings/version-check.ts';
import { OWN_FLAGS, SERVE_FLAG_NAMES, type ServeFlag } from '../../src/host/settings/flags.ts';
import { gatesOf, isKnownTo } from '../../src/host/settings/known-flags.ts';
import { runTool, skipReason } from './etcd.ts';
import type { Target } from './upgrade-verdict.ts';

const VERSIONS: readonly Target[] = ['3.5', '3.6', '3.7'];

let folder = '';
before(() => {
  folder = mkdtempSync(join(tmpdir(), 'etcdkit-settings-'));
});
after(() => rmSync(folder, { recursive: true, force: true }));

async function isDefined(version: Target, name: ServeFlag): Promise<boolean> {
  const { stderr } = await runTool(version, 'etcd', [`--${name}=`, '--version']);
  return !stderr.includes('flag provided but not defined');
}

for (const version of VERSIONS) {
  test(`flags and feature gates of ${version}`, { skip: skipReason(version) }, async () => {
    const { stdout, stderr } = await runTool(version, 'etcd', ['--help']);
    const help = stdout + stderr;
    const inHelp = new Set([...help.matchAll(/^ +--([a-z0-9-]+)/gm)].map((match) => match[1]));
    for (const name of SERVE_FLAG_NAMES.filter((one) => !OWN_FLAGS.includes(one))) {
      const isKnown = isKnownTo(version, name);
      // The help omits a few flags, and lists one or two that were removed.
      if (isKnown !== inHelp.has(name)) assert.equal(isKnown, await isDefined(version, name), name);
    }
    const gates = [...help.matchAll(/^ +([A-Z]\w+)=true\|false/gm)].map((match) => match[1]);
    assert.deepEqual(new Set(gatesOf(version)), new Set(gates));
  });
}

const FILES: readonly { yaml: string; refused: readonly Target[]; passedOver?: readonly Target[] }[] = [
  { yaml: 'enable-v2: true', refused: [], passedOver: ['3.6', '3.7'] },
  { yaml: 'experimental-initial-corrupt-check: true', refused: [], passedOver: ['3.7'] },
  { yaml: 'feature-gates: PriorityRequest=true', refused: ['3.6'], passedOver: ['3.5'] },
  { yaml: 'feature-gates: CompactHashCheck=true', refused: [], passedOver: ['3.5'] },
  {
    yaml: 'feature-gates: CompactHashCheck=true\nexperimental-compact-hash-check-enabled: true',
    refused: ['3.6'],
    passedOver: ['3.5', '3.7'],
  },
  {
    yaml: 'experimental-compaction-batch-limit: 9\ncompaction-batch-limit: 9',
    refused: ['3.6'],
    passedOver: ['3.5', '3.7'],
  },
  {
    yaml: 'experimental-enable-lease-checkpoint-persist: true',
    refused: ['3.5', '3.6'],
    passedOver: ['3.7'],
  },
  { yaml: 'feature-gates: LeaseCheckpointPersist=true', refused: ['3.6', '3.7'], passedOver: ['3.5'] },
  {
    yaml: 'feature-gates: LeaseCheckpointPersist=true,LeaseCheckpoint=true',
    refused: [],
    passedOver: ['3.5'],
  },
  { yaml: "auto-compaction-mode: ''", refused: ['3.6', '3.7'] },
  { yaml: 'logger: capnslog', refused: ['3.5', '3.6', '3.7'] },
];

for (const [at, { yaml, refused, passedOver = [] }] of FILES.entries()) {
  for (const version of VERSIONS) {
    test(`${yaml.replace('\n', ', ')} in ${version}`, { skip: skipReason(version) }, async () => {
      const file = join(folder, `${at}-${version}.yml`);
      // The impossible data directory makes etcd exit even if the rest is valid.
      writeFileSync(file, `${yaml}\ndata-dir: /dev/null/none\n`);
      const { stdout, stderr, code } = await runTool(version, 'etcd', ['--config-file', file]);
      const said = stdout + stderr;
      assert.notEqual(code, 0);
      assert.equal(said.includes('failed to verify flags'), refused.includes(version), said);
      const severities = judgeConfigFile(file, version).findings.map(({ severity }) => severity);
      assert.equal(severities.includes('fatal'), refused.includes(version));
      assert.equal(severities.includes('lossy'), passedOver.includes(version));
    });
  }
}
