/** Real etcd 3.6 and our CLI must print the same errors for invalid flags, variables and configuration files. */
// @needs etcd
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildConfig } from '../../src/commands/serve/config.ts';
import { isServeFlag, SERVE_FLAG_NAMES, SERVE_FLAGS } from '../../src/host/settings/flags.ts';
import { collectSettings } from '../../src/commands/serve/settings.ts';
import { ToolError } from '../../src/errors.ts';
import { planFirstMember } from '../../src/server/start/first-member.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { runTool, skipReason } from './etcd.ts';

const skip = skipReason('3.6');

interface Case {
  flags?: Record<string, string>;
  environment?: Record<string, string>;
  /** Text of a configuration file. */
  file?: string;
}

/** Configurations that cannot start. Each has one error. */
const CASES: Record<string, Case> = {
  'clients without advertised URLs': { flags: { 'listen-client-urls': 'http://127.0.0.1:1' } },
  'a host name to listen on': {
    flags: { 'listen-client-urls': 'http://example.com:1', 'advertise-client-urls': 'http://x:1' },
  },
  'an advertised URL without a host': { flags: { 'advertise-client-urls': 'http://:2379' } },
  'a peer URL without a host': { flags: { 'initial-advertise-peer-urls': 'http://:2380' } },
  'no heartbeat': { flags: { 'heartbeat-interval': '0' } },
  'no election': { flags: { 'election-timeout': '0' } },
  'an election as short as a heartbeat': { flags: { 'heartbeat-interval': '300' } },
  'a long election': { flags: { 'election-timeout': '60000' } },
  'an unknown mode of compaction': { flags: { 'auto-compaction-mode': 'hourly' } },
  'no mode of compaction': { flags: { 'auto-compaction-mode': '' } },
  'an old logger': { flags: { logger: 'capnslog' } },
  'a format of the log': { flags: { 'log-format': 'xml' } },
  'outputs of the log': { flags: { 'log-outputs': 'default,stdout' } },
  'a gate on its own': { flags: { 'feature-gates': 'LeaseCheckpointPersist=true' } },
  'an old name beside the new one': {
    flags: { 'experimental-snapshot-catchup-entries': '5', 'snapshot-catchup-entries': '6' },
  },
  'the election in a file': { file: 'election-timeout: 60000\n' },
  'the mode in a variable': { environment: { ETCD_AUTO_COMPACTION_MODE: 'hourly' } },
  'a name that is not in the cluster': { flags: { 'initial-cluster': 'other=http://localhost:2380' } },
  'URLs that are not those of the cluster': { flags: { 'initial-cluster': 'default=http://localhost:2381' } },
};

/** Returns the error that etcd logs before it exits, or an empty string. */
function errorIn(log: string): string {
  for (const line of log.split('\n').reverse()) {
    const found = /"error":"((?:[^"\\]|\\.)*)"/.exec(line)?.[1];
    if (found !== undefined) return JSON.parse(`"${found}"`) as string;
  }
  return '';
}

async function ourError(given: Case, configFile: string | undefined): Promise<string> {
  const flags = new Map(Object.entries(given.flags ?? {}));
  if (configFile !== undefined) flags.set('config-file', configFile);
  try {
    const { settings, notes } = collectSettings({ flags, environment: given.environment ?? {} });
    const config = buildConfig(settings, { defaultHost: undefined, lockTimeoutMs: 0 }, notes);
    await planFirstMember(config);
    return '';
  } catch (error) {
    assert.ok(error instanceof ToolError, String(error));
    return error.message;
  }
}

for (const [name, given] of Object.entries(CASES)) {
  test(name, { skip }, async (t) => {
    const directory = scratch(t);
    const configFile = given.file === undefined ? undefined : join(directory, 'etcd.yml');
    if (configFile !== undefined) writeFileSync(configFile, given.file!);
    const flags: Record<string, string> = { ...given.flags };
    if (configFile !== undefined) flags['config-file'] = configFile;
    else {
      flags['data-dir'] = join(directory, 'data');
      // Uses arbitrary free ports, because etcd may listen before it rejects the configuration.
      flags['listen-peer-urls'] = 'http://127.0.0.1:0';
      if (flags['listen-client-urls'] === undefined && flags['advertise-client-urls'] === undefined) {
        flags['listen-client-urls'] = 'http://127.0.0.1:0';
        flags['advertise-client-urls'] = 'http://localhost:2379';
      }
    }
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    const result = await runTool('3.6', 'etcd', args, {
      env: { ...given.environment },
      timeoutMs: 30_000,
    });
    const expected = errorIn(`${result.stdout}${result.stderr}`);
    assert.notEqual(expected, '', `etcd said nothing: ${result.stderr.slice(-1000)}`);
    assert.notEqual(result.code, 0);
    assert.equal(await ourError(given, configFile), expected);
  });
}

test('our flags match those of etcd 3.6, apart from our own additions', { skip }, async () => {
  const { stdout, stderr } = await runTool('3.6', 'etcd', ['--help'], { timeoutMs: 30_000 });
  const theirs = [...`${stdout}${stderr}`.matchAll(/^ {2}--([a-z0-9-]+)/gm)].map((match) => match[1]!);
  assert.ok(theirs.length > 100);
  assert.deepEqual(
    theirs.filter((name) => !isServeFlag(name)),
    [],
  );
  const defaults = [...`${stdout}${stderr}`.matchAll(/^ {2}--([a-z0-9-]+) '([^']*)'$/gm)];
  for (const [, name = '', value = ''] of defaults) {
    if (!isServeFlag(name) || SERVE_FLAGS[name].treatment.kind !== 'used') continue;
    // Skips defaults that are a constant's name in etcd's source or that depend on another flag.
    if (['math.MaxUint32', '${name}.etcd', ''].includes(value)) continue;
    assert.equal(SERVE_FLAGS[name].default ?? 'false', value, name);
  }
});

/** Old names for which only our server warns. etcd 3.7 has removed them too. */
const SILENT_IN_ETCD = [
  'experimental-peer-skip-client-san-verification',
  'experimental-initial-corrupt-check',
  'experimental-enable-lease-checkpoint',
  'experimental-enable-lease-checkpoint-persist',
  'experimental-stop-grpc-service-on-defrag',
];

test('deprecated flags log the warnings of etcd 3.6', { skip }, async (t) => {
  const flags = new Map([
    ['max-snapshots', '3'],
    ['v2-deprecation', 'write-only'],
  ]);
  const samples = { text: 'x', list: 'x', boolean: 'false', integer: '0', duration: '7s' };
  for (const name of SERVE_FLAG_NAMES) {
    const { kind, treatment } = SERVE_FLAGS[name];
    if (treatment.kind === 'alias') flags.set(name, samples[kind]);
    if (treatment.kind === 'gate') flags.set(name, 'true');
  }
  // Only etcd 3.5 has this flag.
  flags.delete('experimental-max-learners');
  // etcd logs nothing if its configuration is invalid, so the start fails later, at the data directory.
  const file = join(scratch(t), 'file');
  writeFileSync(file, '');
  const args = [...flags].map(([name, value]) => `--${name}=${value}`);
  const { stderr } = await runTool('3.6', 'etcd', [...args, `--data-dir=${file}`]);
  const theirs = [...stderr.matchAll(/"level":"warn".*"msg":"(--\S+ is deprecated[^"]*)"/g)].map(
    ([, text]) => text!,
  );
  const ours = collectSettings({ flags, environment: {} })
    .notes.filter(({ level }) => level === 'warn')
    .map(({ message }) => message)
    .filter((message) => !SILENT_IN_ETCD.some((name) => message.startsWith(`--${name} `)));
  assert.equal(ours.length, flags.size - SILENT_IN_ETCD.length);
  assert.deepEqual(ours.toSorted(), theirs.toSorted());
});

for (const version of ['3.5', '3.6', '3.7'] as const) {
  test(`--v2-deprecation takes the stages of etcd ${version}`, { skip: skipReason(version) }, async () => {
    for (const stage of [
      'not-yet',
      'write-only',
      'write-only-skip-check',
      'write-only-drop-data',
      'gone',
      'x',
    ]) {
      const { code } = await runTool(version, 'etcd', [`--v2-deprecation=${stage}`, '--version']);
      const flags = new Map(Object.entries({ emulate: version, 'v2-deprecation': stage }));
      const collect = (): unknown => collectSettings({ flags, environment: {} });
      if (code === 0) assert.doesNotThrow(collect, stage);
      else assert.throws(collect, { code: 'usage', message: new RegExp(`^invalid value "${stage}"`) });
    }
  });

  test(`named etcd, prints the version like etcd ${version}`, { skip: skipReason(version) }, async (t) => {
    const link = join(scratch(t), 'etcd');
    symlinkSync(join(projectRoot(), 'bin', 'etcdkit.js'), link);
    const flag = version === '3.5' ? '-version' : '--version';
    const args = version === '3.6' ? [flag] : [flag, `--emulate=${version}`];
    const env = { ETCD_CONFIG_FILE: 'absent.yml' };
    const ours = execFileSync(process.execPath, [link, ...args], { encoding: 'utf8', env });
    const { stdout } = await runTool(version, 'etcd', [flag], { env });
    const withoutBuild = (text: string): string => text.replace(/^(Git SHA|Go Version): .+$/gm, '$1');
    assert.equal(withoutBuild(ours), withoutBuild(stdout));
  });
}
