import assert from 'node:assert/strict';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { memberInstallCommand } from '../../../src/commands/member/install-command.ts';
import { memberReplaceCommand } from '../../../src/commands/member/replace-command.ts';
import { memberStartCommand } from '../../../src/commands/member/start-command.ts';
import { memberStopCommand } from '../../../src/commands/member/stop-command.ts';
import { memberInstall, type MemberInstallOptions } from '../../../src/index.ts';
import { runCommand } from '../../support/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { needs } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { hostEffects, plantDisk } from '../../support/shared-effects.ts';

const INSTALL = 'member install out/m3.6.etcd --data-dir volume';
const WITH_ETCD = 'oracle/site-commands.ts';
const OLD_DATA = 'doctor/rescue.gate.test.ts';
const REPLACE = 'doctor/replace.gate.test.ts';

/** Writes the restored directory `out/m3.6.etcd`, and the empty directory `volume`. */
async function prepareInstall(directory: string): Promise<void> {
  plantDisk(directory);
  mkdirSync(join(directory, 'volume'));
  await runCommand(['restore', fixture('snap/snap-3.6.db'), '--all-members', 'out'], { directory });
}

/** Only `install --data-dir` runs without a service. The four commands share the code that reads these flags. */
const planEffects = (line: string) =>
  ({
    ...hostEffects(line),
    peer: [`${line} --root disk`, '--peer http://127.0.0.1:0', /no peer is asked/],
    timeout: WITH_ETCD,
    yes: WITH_ETCD,
    'dry-run': REPLACE,
    deadline: 'hosts/scenarios/install.ts',
  }) as const;

const TESTS = [
  ...flagEffectTests(
    memberStopCommand,
    { ...planEffects('member stop'), restored: OLD_DATA },
    { prepare: plantDisk },
  ),
  ...flagEffectTests(memberStartCommand, planEffects('member start'), { prepare: plantDisk }),
  ...flagEffectTests(
    memberReplaceCommand,
    { ...planEffects('member replace'), compare: REPLACE, 'copy-from': REPLACE, standby: REPLACE },
    { prepare: plantDisk },
  ),
];
for (const [title, run] of TESTS) test(title, run);

describe('member install', needs('flock'), () => {
  const effects = {
    ...planEffects('member install out/m3.6.etcd'),
    'data-dir': ['member install out/m3.6.etcd --yes', '--data-dir volume', /^file volume\/member$/m],
    yes: [INSTALL, '--yes', /^file volume\/member$/m],
    'dry-run': [`${INSTALL} --yes`, '--dry-run', /^file volume\/member$/m],
    quiet: [`${INSTALL} --yes`, '--quiet', /Plan to|step |is installed/],
    deadline: [INSTALL, '--deadline 10m', /cannot be combined/],
    gone: [INSTALL, '--gone b', /cannot be combined/],
    'no-lock': ['member install out/m3.6.etcd', '--no-lock', /needs --data-dir/],
    'accept-loss': OLD_DATA,
    'allow-missing-keys': 'hosts/scenarios/lost-host.ts',
    'allow-lower-revision': 'commands/member/install.gate.test.ts',
  } as const;
  for (const [title, run] of flagEffectTests(memberInstallCommand, effects, { prepare: prepareInstall }))
    test(title, run);

  async function setUp(t: TestContext) {
    const directory = scratch(t);
    await prepareInstall(directory);
    const dataDir = join(directory, 'volume');
    const install = (options: MemberInstallOptions) =>
      memberInstall(join(directory, 'out/m3.6.etcd'), { dataDir, ...options });
    return { dataDir, install };
  }

  test('the library changes nothing without a confirmation', async (t) => {
    const { dataDir, install } = await setUp(t);
    await assert.rejects(install({}), { code: 'usage', hint: /yes or onConfirm/ });
    for (const answer of [false, undefined, 'no'])
      await assert.rejects(install({ onConfirm: () => answer as boolean }), { code: 'declined' });
    const { dryRun, changed, steps } = await install({ dryRun: true });
    assert.deepEqual([dryRun, changed, steps.length, readdirSync(dataDir)], [true, false, 3, []]);
  });

  test('the library carries out a plan that a callback has confirmed, and only once', async (t) => {
    const { dataDir, install } = await setUp(t);
    const events: string[] = [];
    const { changed } = await install({
      onConfirm: async ({ name }) => events.push(name) > 0,
      onStep: ({ id }) => events.push(id),
    });
    assert.deepEqual([changed, events], [true, ['m3.6', 'copy', 'move-aside', 'put-in-place']]);
    assert.equal((await install({ yes: true })).changed, false);
    assert.deepEqual(readdirSync(dataDir), ['member']);
  });
});
