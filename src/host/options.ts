/** Reads the options that select and examine the etcd of a host, and takes connection settings from it. */
import { basename } from 'node:path';
import type { EndpointOptions } from '../client/with-client.ts';
import type { Context } from '../context.ts';
import { ToolError, UsageError } from '../errors.ts';
import { type ConnectionOptions, readConnection } from '../ui/connection-flags.ts';
import type { RunOptions } from '../ui/options.ts';
import type { hostConnectionOf } from './certificates.ts';
import type { MachineFacts } from './machine.ts';
import type { HostOptions } from './find.ts';
import { flagText } from '../ui/flags.ts';
import { step } from '../base/text/step.ts';
import { sh } from '../base/text/shell.ts';

/** The options of a function that writes to a cluster. It uses the host's etcd only on request. */
export interface OptionalHostOptions extends HostOptions {
  /** Takes the endpoint and the TLS files from the etcd of this host. */
  host?: boolean | undefined;
}

type Environment = Context['environment'];

/** Returns the options that select the host. `ETCDKIT_ROOT` supplies a missing root. */
export function readHostOptions({ root, installation }: HostOptions, environment: Environment): HostOptions {
  return { root: root ?? (environment['ETCDKIT_ROOT'] || undefined), installation };
}

/** Rejects the options that select a host, unless `host` is set. */
export function assertHostFlag(options: OptionalHostOptions): void {
  const name = (['root', 'installation'] as const).find((option) => options[option] !== undefined);
  if (name && !options.host) throw new UsageError('usage', `${flagText(name)} needs ${flagText('host')}`);
}

export type HostConnection = ReturnType<typeof hostConnectionOf> & { source: string };

/**
 * Returns the endpoint and the TLS files of the host's etcd. With `needsEndpoint`, it fails unless the endpoint
 * leads to the process of that etcd. Throws `host.` and `io.` errors.
 */
export async function readHostConnection(
  options: HostOptions,
  environment: Environment,
  { needsEndpoint = true } = {},
): Promise<HostConnection> {
  const { findHost } = await import('./find.ts');
  const { hostConnectionOf: connectionOf, readPairFiles } = await import('./certificates.ts');
  const host = findHost(readHostOptions(options, environment), { isClient: true });
  // Its endpoint, such as 127.0.0.1, would lead to the etcd of this machine.
  if (host.root.isForeign)
    throw new UsageError(
      'usage',
      `${host.root.path} holds the files of another machine, so its etcd does not run here`,
      {
        hint: `leave out ${flagText('root')}, and pass ${flagText('endpoints')} with the TLS files`,
      },
    );
  const { findOutdatedProcess, isBridged, readMachine, readRunningHost, withLoadedPorts } =
    await import('./machine.ts');
  const machine = await readMachine(host);
  const { leadsToProcess } = await import('./endpoint.ts');
  const running = host.kind === 'process' ? host : findOutdatedProcess(host, machine);
  const pid = running ? Number(basename(running.source)) : machine?.pid;
  const loaded = withLoadedPorts(host, pid === undefined ? undefined : readRunningHost(pid));
  const connection = connectionOf(loaded, await readPairFiles(loaded));
  const { endpoint } = connection;
  const address = connection.connectTo?.get(URL.parse(endpoint)?.hostname ?? '');
  const leadsToContainer = isBridged(host) && host.network!.addresses.includes(address ?? '');
  if (!needsEndpoint || leadsToContainer || (pid !== undefined && (await leadsToProcess(endpoint, pid))))
    return { ...connection, source: host.source };
  const message = `cannot show that ${endpoint} leads to the etcd of ${host.source}`;
  throw new ToolError('host.unresolved', `${message}: ${describeObstacle(machine, pid)}`, {
    hint: step(
      `pass ${flagText('endpoints')} with an address of that etcd; if it is down, run`,
      sh`etcdkit doctor`,
    ),
  });
}

function describeObstacle(machine: MachineFacts | undefined, pid: number | undefined): string {
  if (pid !== undefined && machine?.sharesNetwork === false)
    return `process ${pid} has a network of its own, which nsenter can enter`;
  const other = machine?.portHolders.find(({ isMember }) => isMember);
  if (other) return `${other.description} has the port of ${other.url}, but not the data`;
  if (pid === undefined) return 'it does not run, or its process is hidden from this user';
  return `process ${pid} does not listen there, or another one does too`;
}

/**
 * Returns the variables of etcdctl that still apply if the host is selected. An endpoint in a variable may be that of
 * another cluster. It is dropped, and so are its TLS files if the host has its own. The output format is dropped too,
 * because the commands that `doctor` prints depend on the default.
 */
export function environmentForHost(environment: Environment, { certFile }: HostConnection): Environment {
  const targets = ['ETCDCTL_ENDPOINTS', 'ETCDCTL_DISCOVERY_SRV'];
  const hasTarget = targets.some((name) => environment[name]);
  const files = hasTarget && certFile !== undefined ? ['ETCDCTL_CACERT', 'ETCDCTL_CERT', 'ETCDCTL_KEY'] : [];
  const dropped = [...targets, ...files, 'ETCDCTL_WRITE_OUT'];
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !dropped.includes(name)));
}

/**
 * Like {@link readConnection}, but takes the missing settings from the host's etcd, and reports that. Returns undefined
 * if there is no endpoint and no such etcd. An option that selects the host comes before `ETCDCTL_ENDPOINTS`.
 */
export async function readConnectionOrHost(
  options: ConnectionOptions & OptionalHostOptions,
  { notice, environment }: Pick<Context, 'notice' | 'environment'>,
): Promise<EndpointOptions | undefined> {
  const { endpoints: listed = [], host } = options;
  const isSelected = host === true || options.root !== undefined || options.installation !== undefined;
  const isAsked = listed.length > 0;
  // An unset variable of a script must not select another cluster.
  if (isAsked && listed.every((url) => url === ''))
    throw new UsageError('usage.arguments', `${flagText('endpoints')} is empty`);
  const asked = readConnection(options, environment);
  if (asked && (isAsked ? !host : !isSelected)) return asked;
  const own = await readHostConnection(options, environment, { needsEndpoint: !isAsked }).catch(
    (error: unknown) => {
      if (isSelected || !(error instanceof ToolError) || error.code !== 'host.none') throw error;
    },
  );
  if (!own) return undefined;
  const login = own.certFile === undefined ? '' : ` with ${own.certFile}`;
  if (!isAsked) notice?.(`using ${own.endpoint}${login}, from ${own.source}`, 'routine');
  const endpoints = isAsked ? listed : [own.endpoint];
  const given = readConnection({ ...options, endpoints }, environmentForHost(environment, own))!;
  const { certFile, keyFile } = given.certFile === undefined && given.keyFile === undefined ? own : given;
  return {
    ...given,
    certFile,
    keyFile,
    caFile: given.caFile ?? own.caFile,
    connectTo: own.connectTo,
    skipsVerify: given.skipsVerify || (!isAsked && own.skipsVerify),
  };
}

/** The options for observing this host and its peers. */
export interface ExamineOptions extends RunOptions, HostOptions {
  /** Peer URLs to ask besides those in the data and the settings. */
  peer?: readonly string[] | undefined;
  /** Milliseconds to wait for each answer of a member: 2 s for `doctor`, otherwise 5 s by default. 0 waits forever. */
  timeout?: number | undefined;
}
