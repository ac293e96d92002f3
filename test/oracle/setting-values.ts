/** Unusual values for every setting, and whether real etcd starts with them on the data of a member. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { SERVE_FLAG_NAMES, SERVE_FLAGS, type ServeFlag } from '../../src/host/settings/flags.ts';
import { isKnownTo } from '../../src/host/settings/known-flags.ts';
import { HANG_MS } from '../support/tier.ts';
import { etcdProgram, peerUrlOf, type Ports } from './server.ts';
import { toolEnvironment } from './tools.ts';
import type { Target } from './upgrade-verdict.ts';

export const FORMS = ['flags', 'file'] as const;
export type Form = (typeof FORMS)[number];
export type Values = Partial<Record<ServeFlag, unknown>>;

const BY_KIND = {
  flags: {
    boolean: ['true'],
    integer: ['-1', '0', '4294967296'],
    duration: ['-1s', '0s'],
    text: ['', 'x'],
    list: ['', 'x'],
  },
  file: {
    boolean: [true, 'true', null],
    integer: [-1, 0, '1'],
    duration: [-1, 0, '1s'],
    text: ['', 'x', 1, true],
    list: ['', 'x', [], ['x']],
  },
};

/** These depend on the files, the ports or the limits of the machine, or change the data. */
const UNTRIED = /-file$|-dir$|^listen-(?:client|peer)-urls$|^version$|^force-new-cluster$|mlock$/;

/** Values and combinations that the kind of a setting does not suggest. */
export const SPECIAL: readonly Values[] = [
  ...['not-yet', 'write-only', 'write-only-skip-check', 'write-only-drop-data', 'gone'].map((one) => ({
    'v2-deprecation': one,
  })),
  ...['39', '200'].map((one) => ({ 'max-request-bytes': one })),
  ...['exit', 'proxy'].map((one) => ({ 'discovery-fallback': one })),
  ...['array', 'map'].map((one) => ({ 'backend-bbolt-freelist-type': one })),
  ...['INFO', 'Info', 'warning'].map((one) => ({ 'log-level': one })),
  // A negative duration is left out: etcd panics at it only in some starts.
  ...['-1', '1d', '1.5', '30m', '+1'].map((one) => ({ 'auto-compaction-retention': one })),
  ...['1e9', '8_000_000', '0x1000000', '08000000', '8GB', '99999999999999999999'].map((one) => ({
    'quota-backend-bytes': one,
  })),
  ...['CompactHashCheck', 'CompactHashCheck=yes', 'CompactHashCheck=1,', 'AllAlpha=true'].map((one) => ({
    'feature-gates': one,
  })),
  ...['jwt', 'simple,ttl', 'simple,ttl=1m', 'jwt,sign-method=RS256'].map((one) => ({ 'auth-token': one })),
  ...['https://example.org', 'https://example.org/a,*'].map((one) => ({ cors: one })),
  ...[
    'http://:1',
    'http://127.0.0.1',
    'http://127.0.0.1:1/',
    'unix:///x',
    'http://a:1, http://b:1',
    'http://a:1,',
  ].map((one) => ({ 'advertise-client-urls': one })),
  { 'listen-metrics-urls': 'http://example.org:1' },
  { 'listen-client-http-urls': 'http://127.0.0.1:99999' },
  { 'cipher-suites': ['TLS_X'] },
  { 'cipher-suites': ['TLS_AES_128_GCM_SHA256'], 'tls-min-version': 'TLS1.3' },
  { 'auto-compaction-mode': 'revision', 'auto-compaction-retention': '1h' },
  { 'auto-compaction-mode': '', 'auto-compaction-retention': '1' },
  { 'enable-log-rotation': true, 'log-outputs': ['stderr'] },
  { 'enable-log-rotation': true, 'log-outputs': ['a.log'] },
  { 'enable-log-rotation': true, 'log-outputs': ['a.log', 'b.log'] },
  { 'enable-log-rotation': true, 'log-outputs': ['a.log'], 'log-rotation-config-json': '{' },
  { 'log-outputs': ['default', 'stderr'] },
  { 'enable-v2': true, 'v2-deprecation': 'write-only' },
  {
    'experimental-enable-distributed-tracing': true,
    'experimental-distributed-tracing-sampling-rate': 1_000_001,
  },
  { 'enable-distributed-tracing': true, 'distributed-tracing-sampling-rate': -1 },
  { 'experimental-compact-hash-check-time': 0 },
];

/** Returns the unusual values of each setting that a version knows. */
export function valuesByKind(version: Target, form: Form): Values[] {
  return SERVE_FLAG_NAMES.filter((name) => isKnownTo(version, name) && !UNTRIED.test(name)).flatMap((name) =>
    BY_KIND[form][SERVE_FLAGS[name].kind].map((value) => ({ [name]: value })),
  );
}

export interface Place {
  directory: string;
  ports: Ports;
}

/** Returns the arguments for a member with these values. It writes their file, if the form has one. */
export function argumentsFor(values: Values, form: Form, { directory, ports }: Place): string[] {
  const all: Values = {
    'data-dir': 'data',
    'listen-client-urls': `http://127.0.0.1:${ports.client}`,
    'advertise-client-urls': `http://127.0.0.1:${ports.client}`,
    'listen-peer-urls': peerUrlOf(ports),
    'initial-advertise-peer-urls': peerUrlOf(ports),
    'initial-cluster': `default=${peerUrlOf(ports)}`,
    'heartbeat-interval': 2,
    'election-timeout': 10,
    'unsafe-no-fsync': true,
    ...values,
  };
  if (form === 'flags') return Object.entries(all).map(([name, value]) => `--${name}=${String(value)}`);
  const file = join(directory, 'etcd.yml');
  writeFileSync(file, JSON.stringify(all));
  return [`--config-file=${file}`];
}

/** Starts etcd in the directory. Returns its output if it fails, or undefined once it serves. */
export async function failureOf(
  version: Target,
  args: string[],
  { directory, ports }: Place,
): Promise<string | undefined> {
  const program = etcdProgram(version);
  const child = spawn(program.file, [...program.args, ...args], {
    cwd: directory,
    env: toolEnvironment({}),
    timeout: HANG_MS,
    killSignal: 'SIGKILL',
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  // With a tiny limit on requests, etcd neither serves nor exits.
  child.stderr.on('data', () => output.includes('request is too large') && child.kill('SIGKILL'));
  const closed = once(child, 'close');
  let serves = false;
  while (!serves && child.exitCode === null && child.signalCode === null) {
    await delay(10);
    serves = await fetch(`http://127.0.0.1:${ports.client}/version`, { method: 'HEAD' }).then(
      () => true,
      () => false,
    );
  }
  child.kill('SIGKILL');
  await closed;
  return serves ? undefined : output;
}
