/**
 * The server under test. It is ours by default, or real etcd if `ETCDKIT_SUBJECT` names a version, which validates the
 * tests themselves. `ETCDKIT_BACKEND` selects our engine.
 */
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { projectRoot } from '../support/project.ts';
import { isFull } from '../support/tier.ts';
import { BUILT_VERSIONS, OracleError, skipReason } from './cache.ts';
import type { Version } from './cache.ts';
import { etcdProgram, startEtcd, startServer } from './server.ts';
import type { EtcdServer, ServerProgram, StartOptions } from './server.ts';
import { etcdctl, succeeded, type ToolResult } from './tools.ts';

const LOG_SHOWN = 3000;
const chosen = process.env['ETCDKIT_SUBJECT'];

/** True unless real etcd replaces our server. */
export const isOurs = chosen === undefined || chosen === '' || chosen === 'ours';

const engine = process.env['ETCDKIT_BACKEND'] ?? '';
const engineFlags = engine === '' ? [] : [`--backend=${engine}`];

/** The `skip` option for tests that share a directory with real etcd. */
export const boltSkip: string | false = isOurs && engine === 'level' && 'needs the bolt engine';

/** The `skip` option for tests that real etcd cannot pass in place of our server. */
export const ownServerSkip: string | false = !isOurs && 'needs our own server';

/** Reports whether a version gets the slow checks that are the same for all versions. Outside of `test:full`, only 3.6 does. */
export const isTestedInFull = (line: string): boolean => isFull || line === '3.6';

function version(): Version {
  if (isOurs) return '3.6';
  const known = BUILT_VERSIONS.find((each) => each === chosen);
  if (known === undefined) throw new OracleError(`ETCDKIT_SUBJECT is ${chosen}, which is not built`);
  return known;
}

/** The `skip` option for all tests of the subject, which also need real 3.6 and its clients. */
export const subjectSkip: string | false = skipReason('3.6');

/** Returns the program under test. If that is real etcd, `line` selects the version that matches the directory. */
export function subjectProgram(line = version()): ServerProgram {
  if (!isOurs) return etcdProgram(line);
  return {
    version: version(),
    label: 'etcdkit serve',
    file: process.execPath,
    args: [join(projectRoot(), 'bin', 'etcdkit.js'), 'serve', ...engineFlags],
    readyText: 'ready to serve client requests',
  };
}

/** Starts the server under test on a directory, as `startEtcd` starts a real one. */
export function startSubject(options: StartOptions, line?: Version): Promise<EtcdServer> {
  return startServer(subjectProgram(line), options);
}

/** Kills a server after the test. If the test failed, prints the end of the server's log. */
export function endAfter(t: TestContext, serverNow: () => EtcdServer | undefined): void {
  t.after(async () => {
    const server = serverNow();
    if (server === undefined) return;
    if (!t.passed) t.diagnostic(`the log of ${server.label} ends:\n${server.log().slice(-LOG_SHOWN)}`);
    await server.kill();
  });
}

/**
 * Starts real etcd 3.6 and the server under test on fresh directories, and stops them after the test. If two ports are
 * given, each serves plaintext health checks on one, because its client URL may be hard to reach.
 */
export async function startBoth(
  t: TestContext,
  folder: string,
  options: Partial<StartOptions> = {},
  healthPorts?: readonly [number, number],
): Promise<{ real: EtcdServer; subject: EtcdServer }> {
  const telling = (port: number | undefined): Partial<StartOptions> => {
    if (port === undefined) return options;
    const healthUrl = `http://127.0.0.1:${port}`;
    return { ...options, healthUrl, args: [`--listen-metrics-urls=${healthUrl}`, ...(options.args ?? [])] };
  };
  const starting = [
    startEtcd('3.6', { ...telling(healthPorts?.[0]), dataDir: join(folder, 'real') }),
    startSubject({ ...telling(healthPorts?.[1]), dataDir: join(folder, 'subject') }),
  ];
  const settled = await Promise.allSettled(starting);
  for (const each of settled) {
    if (each.status === 'fulfilled') endAfter(t, () => each.value);
  }
  const [real, subject] = await Promise.all(starting);
  return { real: real!, subject: subject! };
}

/** Waits until the storage version is set. etcd 3.6 and later may set it seconds after they are ready. */
export async function untilVersioned({ endpoint }: EtcdServer, version: string): Promise<void> {
  if (version !== '3.6' && version !== '3.7') return;
  const status = (): Promise<ToolResult> =>
    succeeded(etcdctl('3.6', ['endpoint', 'status', '-w', 'json'], { endpoint }));
  while (!(await status()).stdout.includes(`"storageVersion":"${version}`)) await delay(100);
}
