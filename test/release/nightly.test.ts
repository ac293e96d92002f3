// Runs the commands of the manifests in packaging/nightly in the image, and checks their metrics and the alert rules with
// promtool.
// @needs etcd
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  rmSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { parse, stringify } from 'yaml';
import { followGauges } from '../../src/commands/backup/print.ts';
import { metricsText } from '../../src/ui/print/metrics.ts';
import { BIN } from '../cli/program.ts';
import { backupName } from '../support/backup-names.ts';
import { debianPackages } from '../oracle/debian.ts';
import { startAlone } from '../oracle/etcd.ts';
import { write } from '../oracle/followed-cluster.ts';
import { changeValue, HOUR_MS, writeBackup } from '../support/backup-series.ts';
import { startBackupSource } from '../support/backup-source.ts';
import { runCommand } from '../support/command.ts';
import { steadyFolder } from '../support/piece-folder.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { unwrapped } from '../support/text.ts';
import { until } from '../support/wait.ts';
import { IMAGE_USER, type Mount, type Outcome, runInImage, runInRoot, unpackedImage } from './image.ts';

const MANIFESTS = join(projectRoot(), 'packaging', 'nightly');
const manifest = (name: string): string => readFileSync(join(MANIFESTS, name), 'utf8');
/** Expands the variable of a CronJob or a service to its default. */
function withDestination(text: string): string {
  const [, destination = ''] = /DESTINATION(?:=|\s+value: )(\/\S+)/.exec(text) ?? [];
  return text.replaceAll(/\$[({]DESTINATION[)}]/g, destination);
}
const podOf = (name: string) => parse(withDestination(manifest(name))).spec.jobTemplate.spec.template.spec;
const EXPORTED = '/var/lib/node_exporter/textfile_collector';
const unitWithMetrics = (name: string): string =>
  withDestination(manifest(name))
    .replaceAll('\\\n', '')
    .replaceAll('${METRICS}', EXPORTED)
    .replaceAll(/ \$\w+_FLAGS/g, '');
const POD = podOf('cronjob.yaml');
const [CONTAINER] = POD.containers;

/** Host directories for the volumes of the CronJob. */
type Volumes = Record<'backups' | 'metrics' | 'tmp', string>;

function volumesOf(t: TestContext): Volumes {
  const folder = scratch(t);
  const volumes = {
    backups: join(folder, 'backups'),
    metrics: join(folder, 'metrics'),
    tmp: join(folder, 'tmp'),
  };
  for (const path of Object.values(volumes)) {
    mkdirSync(path);
    chownSync(path, IMAGE_USER, IMAGE_USER);
  }
  return volumes;
}

/** Runs the container of the CronJob with its arguments, mounts and user. */
function runJob(volumes: Volumes, { runAsUser, runAsGroup } = CONTAINER.securityContext): Promise<Outcome> {
  const mounts: Mount[] = [];
  for (const { name, mountPath, readOnly = false } of CONTAINER.volumeMounts)
    mounts.push({ source: volumes[name as keyof Volumes], target: mountPath, isReadOnly: readOnly });
  const { root, config } = unpackedImage();
  return runInRoot(root, { ...config, User: `${runAsUser}:${runAsGroup}` }, CONTAINER.args, mounts);
}

function promtool(args: readonly string[], input = ''): void {
  const program = join(debianPackages('prometheus', ['prometheus']), 'usr', 'bin', 'promtool');
  const { error, status, stdout, stderr } = spawnSync(program, args, { input, encoding: 'utf8' });
  assert.ifError(error);
  assert.equal(status, 0, stdout + stderr);
}

/** Returns the metrics that the job wrote, after promtool has accepted them. */
function metricsIn({ metrics }: Volumes, name = 'etcdkit.prom'): string {
  assert.deepEqual(readdirSync(metrics), [name]);
  const path = join(metrics, name);
  assert.equal(statSync(path).mode & 0o777, 0o644);
  const text = readFileSync(path, 'utf8');
  promtool(['check', 'metrics'], text);
  return text;
}

/** Asserts which alerts fire if Prometheus scrapes `metrics` for some hours after the check. Samples of `/gone` end sooner. */
function assertAlerts(t: TestContext, metrics: string, expected: readonly string[], hours = 23): void {
  // promtool's clock starts at 0, so all times are shifted by the time of the check.
  const checked = Number(
    /^etcdkit_(?:backup_check|drill|follow)_timestamp_seconds\S* (\d+)$/m.exec(metrics)?.[1],
  );
  // A job that follows renews its time, unless its directory is `/hung`.
  const stepOf = (series: string): number =>
    /^etcdkit_follow_timestamp(?!.*\/hung")/.test(series) ? 300 : 0;
  const inputs = Array.from(metrics.matchAll(/^(etcdkit_.*) (\S+)$/gm), ([, series, value]) => ({
    series,
    values: `${Number(value) - (series!.includes('_timestamp_') ? checked : 0)}+${stepOf(series!)}x${(series!.includes('/gone"') ? 2 : hours) * 12}`,
  }));
  const firing = {
    expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
    eval_time: `${hours * 60}m`,
    exp_samples: expected.map((name) => ({ labels: `{alertname="EtcdBackup${name}"}`, value: 1 })),
  };
  const tests = [{ interval: '5m', input_series: inputs, promql_expr_test: [firing] }];
  const path = join(scratch(t), 'rules-test.yaml');
  writeFileSync(
    path,
    stringify({ rule_files: [join(MANIFESTS, 'alerts.yaml')], evaluation_interval: '30m', tests }),
  );
  promtool(['test', 'rules', path]);
}

/** Kinds of damage by the number of the backup. */
const DAMAGE: Record<number, (bytes: Buffer) => Uint8Array> = {
  3: changeValue,
  11: (bytes) => bytes.subarray(0, 10_000),
  19: () => new Uint8Array(),
  27: (bytes) => bytes.fill(0, 8192, 12_288),
  35: () => Buffer.from('<html>403 Forbidden</html>\n'),
  43: (bytes) => gzipSync(bytes).subarray(0, -100),
};

test('the CronJob finds 6 bad backups among 50, as the non-root user of the image', async (t) => {
  const volumes = volumesOf(t);
  for (let night = 1; night <= 50; night++) {
    // Some of the intact backups are compressed, so the job needs its temporary directory.
    const damage = DAMAGE[night] ?? (night % 10 === 0 ? gzipSync : undefined);
    const spec = { revision: night + 1, ageHours: (50 - night) * 24 + 2, damage };
    writeBackup(join(volumes.backups, `night-${night}.db`), spec);
  }
  writeFileSync(join(volumes.backups, 'night-51.db.part'), 'incomplete');

  const { code, stdout, stderr } = await runJob(volumes);
  assert.equal(stderr, 'skipped /backups/night-51.db.part: temporary file\n');
  const lines = unwrapped(stdout).trimEnd().split('\n');
  // The error page is not data of etcd.
  const summary = '50 backups: 44 good, 5 damaged, 1 unchecked';
  assert.deepEqual([code, lines.length, lines.at(-1)], [3, 51, summary]);
  const damaged = ['43', '27', '19', '11', '3', '35'];
  assert.deepEqual(
    lines.slice(0, 6).map((line) => /^(?:DAMAGED|UNCHECKED) +\/backups\/night-(\d+)\.db /.exec(line)?.[1]),
    damaged,
  );

  const { uid, gid } = statSync(join(volumes.metrics, 'etcdkit.prom'));
  assert.deepEqual([`${uid}:${gid}`, uid], [unpackedImage().config.User, IMAGE_USER]);
  const metrics = metricsIn(volumes);
  assert.match(metrics, /^etcdkit_backups\{directory="\/backups",state="good"\} 44$/m);
  assert.match(metrics, /^etcdkit_backup_newest_good_revision\S* 51$/m);
  assert.deepEqual(metrics.match(/(?<=^etcdkit_backup_failed.*night-)\d+/gm), damaged);
  assertAlerts(t, metrics, ['Damaged', 'NotVerified']);
});

type Backup = Parameters<typeof writeBackup>[1];
const OLDER: Backup = { revision: 5, ageHours: 49 };
const CASES: ReadonlyArray<[name: string, backups: Backup[], code: number, alerts: string[]]> = [
  ['old backups', [OLDER, { revision: 6, ageHours: 27 }], 1, ['TooOld']],
  ['a revision that did not advance', [OLDER, { revision: 5, ageHours: 2 }], 0, ['RevisionStuck']],
  [
    'a damaged newest backup',
    [OLDER, { revision: 6, ageHours: 2, damage: changeValue }],
    3,
    ['Damaged', 'TooOld'],
  ],
  ['an empty directory', [], 1, ['NoneGood', 'NotVerified', 'TooOld']],
];

for (const [name, backups, code, alerts] of CASES) {
  test(`alerts on ${name}`, async (t) => {
    const volumes = volumesOf(t);
    for (const [i, backup] of backups.entries()) writeBackup(join(volumes.backups, `"${i}\\\n.db`), backup);
    assert.equal((await runJob(volumes)).code, code);
    assertAlerts(t, metricsIn(volumes), alerts);
  });
}

test('alerts on one stale folder of a fleet, and on one that disappears', async (t) => {
  const volumes = volumesOf(t);
  for (const [name, ageHours] of Object.entries({ fresh: 2, gone: 2, stale: 30 })) {
    mkdirSync(join(volumes.backups, name));
    writeBackup(join(volumes.backups, name, 'a.db'), { revision: 2, ageHours });
  }
  const { stdout } = await runCommand([
    'verify',
    volumes.backups,
    '--recursive',
    '--max-age=26h',
    '-w',
    'prometheus',
  ]);
  promtool(['check', 'metrics'], stdout);
  assertAlerts(t, stdout, ['TooOld']);
  assertAlerts(t, stdout, ['SeriesGone', 'TooOld'], 25.5);
});

test('alerts on healthy backups only after the check has stopped', async (t) => {
  const volumes = volumesOf(t);
  writeBackup(join(volumes.backups, 'a.db'), OLDER);
  writeBackup(join(volumes.backups, 'b.db'), { revision: 6, ageHours: 25 });
  assert.equal((await runJob(volumes)).code, 0);
  const metrics = metricsIn(volumes);
  assertAlerts(t, metrics, []);
  assertAlerts(t, metrics, ['CheckStale'], 27);
  assertAlerts(t, '', ['CheckAbsent'], 2);
});

test('backups that only root can read raise alerts, until the patch for k3s is applied', async (t) => {
  const volumes = volumesOf(t);
  // The time in the name counts for the age.
  const backup = join(volumes.backups, `etcd-snapshot-server-1-${Math.floor(Date.now() / 1000) - 2 * 3600}`);
  writeBackup(backup, { revision: 2, ageHours: 2 });
  chmodSync(backup, 0o600);
  const { code, stdout } = await runJob(volumes);
  assert.match(
    unwrapped(stdout),
    /^UNCHECKED .* permission denied\n1 backup: 0 good, 0 damaged, 1 unchecked\n$/,
  );
  assert.equal(code, 1);
  assertAlerts(t, metricsIn(volumes), ['NoneGood', 'NotVerified', 'TooOld']);

  // A strategic merge patch matches containers and volumes by name.
  const { containers, volumes: patched } = podOf('k3s-patch.yaml');
  assert.deepEqual([containers[0].name, patched[0].name], [CONTAINER.name, POD.volumes[0].name]);
  assert.equal((await runJob(volumes, containers[0].securityContext)).code, 0);
  assertAlerts(t, metricsIn(volumes), []);
});

test('the command of the systemd service writes only to its writable path', async (t) => {
  const unit = unitWithMetrics('etcdkit-verify.service');
  const setting = (name: string): string => new RegExp(`^${name}=(.*)`, 'm').exec(unit)![1]!;
  const [program, ...args] = setting('ExecStart').split(/ +/);
  assert.equal(dirname(args.at(-1)!), `--output=${EXPORTED}`);
  assert.equal(setting('ReadWritePaths'), `-${EXPORTED}`);
  const volumes = volumesOf(t);
  writeBackup(join(volumes.backups, 'a.db'), { revision: 2, ageHours: 2 });
  const mounts = [
    { source: volumes.backups, target: args[2]!, isReadOnly: true },
    { source: volumes.metrics, target: EXPORTED },
  ];
  const { code, stderr } = await runInImage(args, { mounts, entrypoint: [program!] });
  assert.equal(code, 0, stderr);
  assertAlerts(t, metricsIn(volumes), []);
});

test('the jobs that make and check a backup run in the image, and alert if the revision falls', async (t) => {
  const pod = podOf('backup-cronjob.yaml');
  const unit = unitWithMetrics('etcdkit-backup.service');
  const commands: string[][][] = [
    [pod.initContainers[1].args, pod.containers[0].args],
    Array.from(unit.matchAll(/^ExecStart=\S+ (.*)/gm), ([, line]) => line!.split(/ +/)),
  ];
  for (const [backup, check] of commands as Array<[string[], string[]]>) {
    const source = await startBackupSource(t);
    const { backups, metrics, tmp } = volumesOf(t);
    const mounts = [
      { source: backups, target: backup[1]! },
      { source: metrics, target: dirname(backup.at(-1)!.replace('--output=', '')) },
      { source: tmp, target: '/tmp' },
    ];
    const making = [
      ...backup.filter((word) => !/^--(?:endpoints|cacert|cert|key)=/.test(word)),
      `--endpoints=${source.endpoint}`,
    ];
    const read = (): string =>
      readdirSync(metrics)
        .map((name) => readFileSync(join(metrics, name), 'utf8'))
        .join('');
    for (const args of [making, check]) {
      const { code, stderr } = await runInImage(args, { mounts });
      assert.equal(code, 0, stderr);
    }
    promtool(['check', 'metrics'], read());
    assertAlerts(t, read(), []);
    source.revision--;
    assert.equal((await runInImage(making, { mounts })).code, 3);
    assertAlerts(t, read(), ['JobFailed', 'RevisionRegressed']);
  }
});

/** Returns the arguments of a job, from its CronJob and from its service. */
function commandsOf(job: 'drill' | 'list'): string[][] {
  const [, line] = /^ExecStart=\S+ (.*)/m.exec(unitWithMetrics(`etcdkit-${job}.service`))!;
  return [podOf(`${job}-cronjob.yaml`).containers[0].args, line!.split(/ +/)];
}

/** Runs such a command in the image, and returns its exit code and its metrics. Only a drill gets a /tmp. */
async function runOn(volumes: Volumes, args: string[]): Promise<[code: number, metrics: string]> {
  const output = args.at(-1)!.replace('--output=', '');
  const mounts = [
    { source: volumes.backups, target: args.find((word) => word.startsWith('/'))!, isReadOnly: true },
    { source: volumes.metrics, target: dirname(output) },
    ...(args[0] === 'drill' ? [{ source: volumes.tmp, target: '/tmp' }] : []),
  ];
  const { code } = await runInImage(args, { mounts });
  return [code, metricsIn(volumes, basename(output))];
}

test('the weekly drill runs in the image, and alerts if it fails, stops or has never run', async (t) => {
  const DAYS_9 = 9 * 24;
  for (const args of commandsOf('drill')) {
    const volumes = volumesOf(t);
    const backup = join(volumes.backups, 'a.db');
    writeBackup(backup, { revision: 3, ageHours: 2 });
    const [code, passed] = await runOn(volumes, args);
    assert.equal(code, 0);
    assertAlerts(t, passed, ['CheckAbsent'], 7.5 * 24);
    assertAlerts(t, passed, ['CheckAbsent', 'RestoreNotProven'], DAYS_9);
    writeBackup(backup, { revision: 3, ageHours: 2, damage: changeValue });
    const [failedCode, failed] = await runOn(volumes, args);
    assert.equal(failedCode, 3);
    assertAlerts(t, failed, ['CheckAbsent', 'RestoreNotProven']);
  }
  assertAlerts(t, '', ['CheckAbsent', 'DrillAbsent'], DAYS_9);
});

const LISTS: ReadonlyArray<
  [name: string, hoursBySource: Record<string, number>, code: number, alerts: string[]]
> = [
  ['recent', { a: 2, b: 3 }, 0, []],
  ['old', { a: 30 }, 1, ['TooOld']],
  ['recent and old', { a: 2, b: 30 }, 0, ['SeriesSilent']],
  ['no', {}, 1, ['NoneGood', 'TooOld']],
];

for (const [name, hoursBySource, code, alerts] of LISTS)
  test(`the hourly list feeds the alerts for ${name} encrypted backups, without a key`, async (t) => {
    for (const args of commandsOf('list')) {
      const volumes = volumesOf(t);
      for (const [source, hours] of Object.entries(hoursBySource)) {
        const facts = {
          timeMs: Date.now() - hours * HOUR_MS,
          clusterId: 1n,
          source,
          revision: 2,
          keyCount: 1,
        };
        const file = backupName({ ...facts, extension: '.db.gz.age' });
        writeFileSync(join(volumes.backups, file), 'age-encryption.org/v1\n'.padEnd(4096), { mode: 0 });
      }
      const [actual, metrics] = await runOn(volumes, args);
      assert.equal(actual, code);
      assertAlerts(t, metrics, alerts);
    }
  });

test('the service that follows stores pieces, raises no alert, and stops cleanly', async (t) => {
  const unit = unitWithMetrics('etcdkit-follow.service');
  const setting = (name: string): string[] => new RegExp(`^${name}=(.*)`, 'm').exec(unit)![1]!.split(/ +/);
  const root = scratch(t);
  const server = await startAlone('3.6', { dataDir: scratch(t) });
  t.after(() => server.kill());
  await write(server);
  const words = setting('ExecStart').slice(1);
  const args = words.map((word) => word.replace('/var/backups/', '').replace(`${EXPORTED}/`, ''));
  const flags = [`--endpoints=${server.endpoint}`, `--data-dir=${server.dataDir}`, '--interval=100ms'];
  const job = spawn(process.execPath, [BIN, ...args, ...flags], { cwd: root, stdio: 'ignore' });
  t.after(() => job.kill('SIGKILL'));
  const ended = once(job, 'close');
  const path = join(root, 'etcdkit-follow.prom');
  const read = (): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');
  await until(() => job.exitCode !== null || /^etcdkit_backup_job_success\S* 1$/m.test(read()));
  const metrics = read();
  job.kill('SIGTERM');
  const [code] = await ended;
  assert.ok(setting('SuccessExitStatus').includes(String(code)), `exit code ${code}`);
  assert.deepEqual([setting('Restart'), setting('StartLimitIntervalSec')], [['always'], ['0']]);
  assert.match(readdirSync(join(root, 'etcd/pieces')).join(), /\.wal\.zst$/);
  assert.match(readdirSync(join(root, 'etcd')).join(), /-n24d14p3600-.*\.db\.zst/);
  promtool(['check', 'metrics'], metrics);
  assertAlerts(t, metrics, ['CheckAbsent']);
});

for (const [name, directory, over, alerts] of [
  ['a lag of a minute', '/b', { lagMs: 60_000 }, []],
  ['a lag of an hour', '/b', { lagMs: HOUR_MS }, ['FollowLagging']],
  ['logins without encryption', '/b', { lagMs: HOUR_MS, storesPieces: false }, ['FollowWithoutPieces']],
  ['a job that hangs', '/hung', {}, ['FollowSilent']],
  ['a job whose metrics end', '/gone', {}, ['FollowSilent']],
] as const)
  test(`the alerts of the job that follows judge ${name}`, async (t) => {
    const status = { lagMs: 0, storesPieces: true, backup: null, backupAt: null, failure: null, ...over };
    assertAlerts(t, await metricsText(followGauges(status), directory), ['CheckAbsent', ...alerts]);
  });

test('the list of a job that follows alerts on a missing piece', async (t) => {
  const { path, pieces } = await steadyFolder(t, join(scratch(t), 'dest'));
  const list = async (): Promise<string> =>
    (await runCommand(['backup', 'ls', path, '--max-age=26h', '-w', 'prometheus'])).stdout;
  promtool(['check', 'metrics'], await list());
  assertAlerts(t, await list(), []);
  rmSync(pieces[2]!);
  assertAlerts(t, await list(), ['PiecesLost']);
});

test('the CronJob tries etcd again until it answers', async (t) => {
  const [wait] = podOf('backup-cronjob.yaml').initContainers;
  const source = await startBackupSource(t);
  const pauses = scratch(t);
  chownSync(pauses, IMAGE_USER, IMAGE_USER);
  // The pause is replaced: it logs itself, and switches from a dead endpoint to the server.
  const [shell, flag, script, name] = wait.command as string[];
  const prelude = `sleep() { echo >>/tmp/log; ETCDCTL_ENDPOINTS=${source.endpoint}; }; export ETCDCTL_ENDPOINTS=127.0.0.1:0`;
  const entrypoint = [shell!, flag!, `${prelude}; ${script}`, name!];
  const { code, stderr } = await runInImage([], { entrypoint, mounts: [{ source: pauses, target: '/tmp' }] });
  assert.equal(code, 0, stderr);
  assert.equal(readFileSync(join(pauses, 'log'), 'utf8'), '\n');
});

test('no job repeats a backup', () => {
  const { backoffLimit, template } = parse(manifest('backup-cronjob.yaml')).spec.jobTemplate.spec;
  assert.deepEqual([backoffLimit, template.spec.restartPolicy], [0, 'Never']);
  assert.doesNotMatch(manifest('etcdkit-backup.service'), /^Restart/m);
});

test('each job takes its destination from one variable, and can reach S3', () => {
  for (const job of ['backup', 'follow', 'verify', 'list', 'drill']) {
    const unit = manifest(`etcdkit-${job}.service`);
    assert.deepEqual(unit.match(/^.*\/var\/backups.*/gm), ['Environment=DESTINATION=/var/backups/etcd']);
    for (const line of unit.match(/^ExecStart=.*/gm)!) assert.match(line, / \$\{DESTINATION\} /);
    assert.doesNotMatch(unit, /^PrivateNetwork/m);
    if (job === 'follow') continue;

    const cronJob = manifest(job === 'verify' ? 'cronjob.yaml' : `${job}-cronjob.yaml`);
    const { initContainers = [], containers } = parse(cronJob).spec.jobTemplate.spec.template.spec;
    assert.equal(cronJob.match(/name: DESTINATION/g)!.length, 1);
    for (const { args, env, envFrom } of [...initContainers.slice(1), ...containers]) {
      assert.ok(args.includes('$(DESTINATION)'));
      assert.deepEqual(env, [{ name: 'DESTINATION', value: '/backups' }]);
      assert.deepEqual(envFrom, [{ secretRef: { name: 'etcdkit-s3', optional: true } }]);
    }
  }
});

test('both backup jobs keep the same backups, and the CronJob names its source', () => {
  const { args } = podOf('backup-cronjob.yaml').initContainers[1] as { args: string[] };
  const rules = args.filter((word) => word.startsWith('--keep'));
  assert.deepEqual(rules, ['--keep=7', '--keep-daily=14', '--keep-weekly=8', '--keep-monthly=12']);
  assert.deepEqual(manifest('etcdkit-backup.service').match(/--keep\S+/g), rules);
  assert.ok(args.some((word) => word.startsWith('--source=')));
});

test('the manifests require no path of the host but the backups and three TLS files', () => {
  const pathsOf = (name: string): string[] =>
    podOf(name).volumes.flatMap((volume: { hostPath?: { path: string } }) => volume.hostPath?.path ?? []);
  const files = ['ca.crt', 'healthcheck-client.crt', 'healthcheck-client.key'];
  for (const name of ['cronjob.yaml', 'drill-cronjob.yaml', 'list-cronjob.yaml'])
    assert.deepEqual(pathsOf(name), ['/var/backups/etcd']);
  assert.deepEqual(pathsOf('backup-cronjob.yaml'), [
    '/var/backups/etcd',
    ...files.map((name) => `/etc/kubernetes/pki/etcd/${name}`),
  ]);
  for (const name of readdirSync(MANIFESTS).filter((file) => file.endsWith('.service')))
    assert.doesNotMatch(manifest(name), /^(?:EnvironmentFile|ReadWritePaths)=(?:.* )?\//m);
});

test('the guides name every manifest', () => {
  const page = readFileSync(join(projectRoot(), 'docs/guides/backups.md'), 'utf8');
  const linked = page.match(/(?<=\]\(\.\.\/\.\.\/packaging\/nightly\/)[^)]+/g)!;
  const other = readFileSync(join(projectRoot(), 'docs/guides/continuous-backup.md'), 'utf8');
  const named = new Set([...linked, ...other.match(/(?<=packaging\/nightly\/)[\w.-]+/g)!]);
  assert.deepEqual([...named].sort(), readdirSync(MANIFESTS).sort());
});
