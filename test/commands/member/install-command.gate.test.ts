import assert from 'node:assert/strict';
import { cpSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { memberInstallCommand } from '../../../src/commands/member/install-command.ts';
import { memberReplaceCommand } from '../../../src/commands/member/replace-command.ts';
import { memberRestoreCommand } from '../../../src/commands/member/restore-command.ts';
import { memberStartCommand } from '../../../src/commands/member/start-command.ts';
import { memberStopCommand } from '../../../src/commands/member/stop-command.ts';
import { memberInstall, type MemberInstallOptions } from '../../../src/index.ts';
import { runCommand } from '../../support/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { flagEffectTests, type SetUp } from '../../support/flag-effects.ts';
import { needs } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { hostEffects, plantDisk } from '../../support/shared-effects.ts';
import { Readable } from 'node:stream';
import { LocalMember } from '../../../src/commands/member/local-member.ts';
import { ToolError } from '../../../src/errors.ts';
import { put } from '../../store/apply/state-machine.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { podHost, stageCluster } from './staged-host.ts';
import { recordService, StagedHost, startMember } from './three-hosts.ts';

const INSTALL = 'member install out/m3.6.etcd --data-dir volume';

/** Writes the restored directory `out/m3.6.etcd`, and the empty directory `volume`. */
async function prepareInstall(directory: string): Promise<void> {
  plantDisk(directory);
  mkdirSync(join(directory, 'volume'));
  await runCommand(['restore', fixture('snap/snap-3.6.db'), '--all-members', 'out'], { directory });
}

/** Returns a set-up in which the commands see this recorded state. */
const staged =
  (state: string): SetUp =>
  async (_, t) => {
    const place = podHost(t);
    await stageCluster(t, state);
    return { place };
  };

/** Also ends the command where it sets its deadline, and shows that. */
const showingDeadline =
  (state: string): SetUp =>
  (directory, t) => {
    showDeadline(t);
    return staged(state)(directory, t);
  };

function showDeadline(t: TestContext): void {
  t.mock.method(LocalMember.prototype, 'setDeadline', (durationMs?: number) => {
    throw new ToolError('member.deadline', `a deadline of ${durationMs} ms`);
  });
}

/** Ends the command at its first look, and shows how long that would wait for each member. */
const showingTimeout: SetUp = (_, t) => {
  t.mock.method(LocalMember.prototype, 'look', function (this: LocalMember) {
    throw new ToolError('member.deadline', `a timeout of ${this.timeoutMs} ms`);
  });
  return { place: podHost(t) };
};

/** Makes standard input a pipe, so that no command asks. */
function withoutTerminal(directory: string, t: TestContext): void {
  t.mock.getter(process, 'stdin', () => Readable.from([]));
  plantDisk(directory);
}

const STOPPED = 'systemd-member-stopped';

/** Returns the rows for the flags that the commands share. */
function planEffects(command: string) {
  const line = `${command} --root $PLACE --timeout 10m`;
  return {
    ...hostEffects(command),
    peer: [`${command} --root disk`, '--peer http://127.0.0.1:0', /no peer is asked/],
    timeout: [line, '--timeout 7s', /a timeout of 7000 ms/, showingTimeout],
    yes: [line, '--yes', /no terminal/, staged(STOPPED)],
    'dry-run': [line, '--dry-run', /no terminal/, staged(STOPPED)],
    deadline: [`${line} --yes`, '--deadline 7s', /a deadline of 7000 ms/, showingDeadline(STOPPED)],
  } as const;
}

/** Ends `member replace` at its first look, and shows whether that was asked for a comparison. */
const showingComparison: SetUp = (_, t) => {
  // oxlint-disable-next-line typescript/unbound-method -- It is called with its own `this`.
  const { look } = LocalMember.prototype;
  t.mock.method(LocalMember.prototype, 'look', async function (this: LocalMember) {
    const { facts } = await look.call(this);
    throw new ToolError('member.deadline', `comparison: ${facts.isCompareAsked}`);
  });
  return { place: podHost(t) };
};

const REPLACE = 'member replace --root $PLACE --timeout 10m --dry-run';

/** Returns a set-up with the first host of three. */
const oneOfThree =
  (change: (member: SimulatedMember, host: StagedHost) => unknown = () => {}): SetUp =>
  async (_, t) => {
    recordService(t);
    const [member, host] = [await startMember(t, 1), new StagedHost(t, 1)];
    await host.setData(member);
    await change(member, host);
    return { place: host.root };
  };

const RESTORE = 'member restore --root $PLACE --gone h2 --gone h3';
const withoutWal = oneOfThree((_, host) => rmSync(join(host.dataDir, 'member/wal'), { recursive: true }));

const TESTS = [
  ...flagEffectTests(
    memberRestoreCommand,
    {
      ...planEffects('member restore'),
      yes: [RESTORE, '--yes', /no terminal/, oneOfThree()],
      'dry-run': [RESTORE, '--dry-run', /no terminal/, oneOfThree()],
      deadline: [
        `${RESTORE} --yes`,
        '--deadline 7s',
        /a deadline of 7000 ms/,
        (directory, t) => (showDeadline(t), oneOfThree()(directory, t)),
      ],
      until: [`${RESTORE} --dry-run`, '--until 5', /--until needs a backup/, oneOfThree()],
      stopped: [`${RESTORE} --dry-run`, '--stopped h3.mistyped', /no receipt/, oneOfThree()],
      gone: ['member restore --root $PLACE --gone h2 --dry-run', '--gone h3', /^exit 0/, oneOfThree()],
      'accept-loss': [`${RESTORE} --dry-run`, '--accept-loss', /^exit 0/, withoutWal],
      async 'allow-missing-keys'(t) {
        const { place } = (await oneOfThree()('', t))!;
        await runCommand(`${RESTORE.replace('$PLACE', place!)} --allow-missing-keys --yes`.split(' '));
        const [record] = globSync(join(place!, 'var/lib/etcdkit/*/*.json'), { exclude: ['**/replaced/*'] });
        assert.equal(JSON.parse(readFileSync(record!, 'utf8')).install.allowsMissingKeys, true);
      },
    },
    { prepare: withoutTerminal },
  ),
  ...flagEffectTests(
    memberStopCommand,
    {
      ...planEffects('member stop'),
      restored: ['member stop --root disk', '--restored absent', /absent has no record of a restore/],
    },
    { prepare: withoutTerminal },
  ),
  ...flagEffectTests(memberStartCommand, planEffects('member start'), { prepare: withoutTerminal }),
  ...flagEffectTests(
    memberReplaceCommand,
    {
      ...planEffects('member replace'),
      compare: [REPLACE, '--compare', /comparison: true/, showingComparison],
      'copy-from': [REPLACE, '--copy-from b', /^exit 0/, staged('diverged')],
      stopped: [REPLACE, '--stopped h3.mistyped', /no receipt/, staged(STOPPED)],
      standby: [REPLACE, '--standby', /give it a vote/, staged(STOPPED)],
    },
    { prepare: withoutTerminal },
  ),
];
for (const [title, run] of TESTS) test(title, run);

/** Adds the member `ahead`, and the restore `rescue`, which lacks its last write. */
const addRescue: SetUp = async (directory, t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a'));
  await runCommand(['restore', await member.directory(), '--all-members', 'rescue'], { directory });
  member.apply(put('later'));
  cpSync(await member.directory(), join(directory, 'ahead'), { recursive: true });
};

const addLowRestore: SetUp = async (directory) => {
  await runCommand('restore backup.db --all-members low --until 18 --bump-revision 0'.split(' '), {
    directory,
  });
};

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
    'accept-loss': [
      'member install rescue/default.etcd --data-dir ahead --yes',
      '--accept-loss',
      /^exit 0/,
      addRescue,
    ],
    'allow-missing-keys': [INSTALL, '--allow-missing-keys', /cannot be combined/],
    'allow-lower-revision': [
      'member install low/m3.6.etcd --data-dir data --yes',
      '--allow-lower-revision',
      /^exit 0/,
      addLowRestore,
    ],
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
