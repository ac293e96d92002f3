// Runs the steps that empty a server of k3s or RKE2 in a shell, with a systemctl that only records its calls.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { shellQuote } from '../../../../src/base/text/shell.ts';
import { restoreOnHost } from '../../../../src/commands/restore/restore.ts';
import { plainContext } from '../../../../src/context.ts';
import { findHost } from '../../../../src/host/find.ts';
import { rancherControl } from '../../../../src/host/readers/rancher.ts';
import { Root } from '../../../../src/host/root.ts';
import { stopCommands } from '../../../../src/host/service.ts';
import { settingText } from '../../../../src/host/settings/launch.ts';
import { restore } from '../../../../src/index.ts';
import { buildDatabase, put, sealed } from '../../../store/database-builder.ts';
import { hostTree } from '../../../support/host-trees.ts';
import { needsLinux } from '../../../support/needs.ts';
import { blocksIn, readPage } from '../../../support/pages.ts';
import { projectRoot } from '../../../support/project.ts';

const JOINING = 'server: https://a:6443\ntoken: secret\n';
const BACKUP = sealed(
  buildDatabase({ records: [put(2, `/bootstrap/${hash('sha256', 'secret').slice(0, 12)}`)] }),
);
const ETCDKIT = [process.execPath, join(projectRoot(), 'bin', 'etcdkit.js')].map(shellQuote).join(' ');

for (const [kind, unit] of [
  ['k3s', 'k3s'],
  ['rke2', 'rke2-server'],
] as const) {
  const server = `var/lib/rancher/${kind}/server`;
  const config = `etc/rancher/${kind}/config.yaml`;
  const unitFile = `etc/systemd/system/${unit}.service`;
  const prefix = kind.toUpperCase();
  const withFlags = (flags: string): Record<string, string> => ({
    [unitFile]: `[Service]\nEnvironmentFile=-/env\nExecStart=/usr/local/bin/${kind} \\\n server \\\n ${flags}\n`,
  });
  const serverWith = (t: TestContext, files: Record<string, string>): string =>
    hostTree(t, {
      ...withFlags(''),
      [config]: JOINING,
      [`${server}/token`]: 'secret',
      [`${server}/db/etcd/config`]: `name: a\ndata-dir: /${server}/db/etcd\ninitial-cluster-state: existing\n`,
      'b.db': BACKUP,
      ...files,
    });

  const SETTINGS: ReadonlyArray<[title: string, files: Record<string, string>, joins: boolean]> = [
    ['a server and a token in the file', {}, true],
    ['both in a drop-in', { [config]: 'cluster-init: false', [`${config}.d/a.yml`]: JOINING }, true],
    [
      'both in variables',
      { [config]: '', env: `${prefix}_URL=https://a:6443\n${prefix}_TOKEN=secret` },
      true,
    ],
    ['no server', { [config]: 'token: secret' }, false],
    ['no token', { [config]: 'server: https://a:6443' }, false],
    ['a missing token file', { [config]: `${JOINING}token-file: /gone` }, false],
    ['cluster-init in the unit', withFlags("'--cluster-init'"), false],
    [
      'cluster-init in a variable of the command',
      { ...withFlags('$MORE'), env: 'MORE=--debug --cluster-init' },
      false,
    ],
    ['cluster-init in a drop-in', { [`${config}.d/a.YAML`]: 'cluster-init: true' }, false],
    ['cluster-init in its variable', { env: `${prefix}_CLUSTER_INIT=1` }, false],
    ['cluster-init turned off in its variable', { env: `${prefix}_CLUSTER_INIT=false` }, true],
    ['a reset in its variable', { env: `${prefix}_CLUSTER_RESET=true` }, false],
    ['a reset', { [config]: `${JOINING}cluster-reset: true` }, false],
    ['another datastore', { [config]: `${JOINING}datastore-endpoint: mysql://a` }, false],
    ['a drop-in that empties the server', { [`${config}.d/a.yaml`]: 'server:' }, false],
    ['a flag that empties the server', withFlags('--server='), false],
    ['a drop-in that does not parse', { [`${config}.d/a.yaml`]: 'a: b: c' }, false],
    [
      'a variable that names another file',
      { ...withFlags(`-c /${config}`), env: `${prefix}_CONFIG_FILE=/other` },
      false,
    ],
    [
      'a drop-in of the unit that starts a script',
      { [`${unitFile}.d/a.conf`]: '[Service]\nExecStart=\nExecStart=/bin/wrap server' },
      false,
    ],
    ['no unit', { [unitFile]: '' }, false],
  ];
  for (const [title, files, joins] of SETTINGS)
    test(`${kind} with ${title} is ${joins ? '' : 'not '}known to join`, (t) => {
      const { settings } = findHost({ root: serverWith(t, files) });
      assert.equal(settingText(settings, 'initial-cluster-state'), joins ? 'existing' : 'new');
    });

  const printedCommands = async (root: string): Promise<string[]> => {
    const { steps } = await restore(join(root, 'b.db'), { root, allMembers: join(root, 'out') });
    return steps.flatMap(({ commands }) => commands);
  };
  const blocks = blocksIn(readPage('docs/guides/runbooks/hosts.md'), 'sh');
  const functions = blocks.filter((block) => block.includes('join_member()')).join('');
  const ROUTES: Record<string, (root: string) => Promise<string> | string> = {
    'the last step of restore': async (root) => (await printedCommands(root)).at(-1)!,
    join_member: () =>
      `KIND=${kind} UNIT=${unit} RANCHER_DIR=$PWD/var/lib/rancher/${kind}\n${functions}join_member`,
  };

  /** Returns the calls of systemctl, and whether the server still has its data. */
  function paste(root: string, script: string, stubs = ''): { calls: string[]; hasData: boolean } {
    const prelude = `systemctl() { echo "$1"; }; rke2-killall.sh() { :; }; etcdkit() { ${ETCDKIT} "$@" --root .; }`;
    const { stdout } = spawnSync('bash', ['--norc', '-c', [prelude, stubs, script].join('\n')], {
      cwd: root,
      encoding: 'utf8',
    });
    return { calls: stdout.split('\n').filter(Boolean), hasData: existsSync(join(root, server, 'db')) };
  }

  for (const [route, scriptOf] of Object.entries(ROUTES))
    test(
      `${kind}: ${route} empties a server only if its loaded settings join`,
      needsLinux('bash'),
      async (t) => {
        const refused = { calls: ['daemon-reload'], hasData: true };
        const first = serverWith(t, { ...withFlags('--cluster-init'), [config]: 'token: secret' });
        assert.deepEqual(paste(first, await scriptOf(first)), refused);

        const other = serverWith(t, {});
        const script = await scriptOf(other);
        assert.deepEqual(paste(other, script, 'etcdkit() { return 127; }'), refused);
        assert.deepEqual(
          paste(other, script, 'systemctl() { echo "$1"; [ "$1" != daemon-reload ]; }'),
          refused,
        );
        const { calls, hasData } = paste(other, script, 'set -o pipefail');
        assert.deepEqual([[...new Set(calls)], hasData], [['daemon-reload', 'stop', 'start'], false]);
      },
    );

  /** A server in `/data`, beside an old copy in the default directory. */
  const movedServer = (t: TestContext, files: Record<string, string>): string =>
    serverWith(t, {
      'data/server/token': 'secret',
      'data/server/db/etcd/config': 'name: a\ndata-dir: /data/server/db/etcd\n',
      ...files,
    });
  const other = `${prefix}_DATA_DIR=/other`;
  const MOVES: ReadonlyArray<[title: string, files: Record<string, string>, needsFlag: boolean]> = [
    ['the variable', { env: `${prefix}_DATA_DIR='/data'` }, true],
    ['the file, before the variable', { env: other, [config]: `${JOINING}data-dir: /data/` }, false],
    ['the flag, before the variable', { env: other, ...withFlags('-d /data') }, true],
  ];
  for (const [title, files, needsFlag] of MOVES)
    test(`${kind} takes its directory from ${title}`, async (t) => {
      const root = movedServer(t, files);
      assert.equal(findHost({ root }).source, join(root, 'data/server/db/etcd/config'));
      const commands = (await printedCommands(root)).join('\n');
      assert.equal(commands.includes(' --data-dir=/data '), needsFlag);
      assert.ok(commands.includes(`mv ${root}/data/server/db `));
      assert.doesNotMatch(commands, /var\/lib\/rancher/);
    });

  test(`${kind} is not reset in the directory that the shell exports`, async (t) => {
    const root = serverWith(t, {});
    const context = plainContext({ environment: { [`${prefix}_DATA_DIR`]: '/other' } });
    const target = { allMembers: join(root, 'out') };
    const { steps } = await restoreOnHost(join(root, 'b.db'), { root, target }, context);
    assert.ok(steps.some(({ commands }) => commands[0]?.includes(` --data-dir=/var/lib/rancher/${kind} `)));
  });

  test(`${kind} without etcd is recognised in a moved directory`, (t) => {
    const root = hostTree(t, {
      ...withFlags(''),
      env: `${prefix}_DATA_DIR=/data`,
      'data/server/db/state.db': '',
    });
    assert.throws(() => findHost({ root }), { message: new RegExp(`this host runs ${kind}`, 'i') });
  });

  if (kind === 'rke2')
    test('every rke2-killall.sh gets the directory of RKE2', needsLinux('bash'), async (t) => {
      const root = movedServer(t, { [config]: `${JOINING}data-dir: /data` });
      const control = rancherControl(new Root(root), kind);
      assert.deepEqual(findHost({ root }).service?.control, control);
      const printed = (await printedCommands(root)).filter((command) => command.includes('killall'));
      const scripts = [
        ...printed,
        stopCommands(control).join(' && '),
        `KIND=rke2 RANCHER_DIR=/data\n${functions}stop_etcd`,
      ];
      const stubs = 'systemctl() { :; }; mv() { :; }; rke2-killall.sh() { printenv RKE2_DATA_DIR; }';
      assert.deepEqual(
        scripts.map((script) => paste(root, script, stubs).calls),
        [['/data'], ['/data'], ['/data'], ['/data']],
      );
    });

  test(`${kind} starts only after a successful reset, and a reload`, needsLinux('bash'), async (t) => {
    const root = serverWith(t, {});
    const reset = (await printedCommands(root)).find((command) => command.includes('--cluster-reset'))!;
    assert.deepEqual(paste(root, reset, `${kind}() { false; }`).calls, []);
    assert.deepEqual(paste(root, reset, `${kind}() { :; }`).calls, ['daemon-reload', 'start']);
  });
}

test('every start in the runbooks reloads the unit first', () => {
  const starts = readPage('docs/guides/runbooks/hosts.md').match(/.*systemctl start.*/g)!;
  assert.deepEqual(
    starts.filter((line) => !line.includes('systemctl daemon-reload && systemctl start')),
    [],
  );
});
