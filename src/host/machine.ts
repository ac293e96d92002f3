/** Facts about this machine: the process of etcd, the holders of its ports, the addresses, and the version of the program. */
import { createServer, isIP, isIPv6 } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { basename, join } from 'node:path';
import {
  identityIfVisible,
  isSameFile,
  findLockerPids,
  findWriterPids,
} from '../base/fs/open-file-holders.ts';
import { ToolError } from '../errors.ts';
import { addressOf, isLoopbackUrl } from '../format/urls.ts';
import { memberDatabasePath } from '../datadir/paths.ts';
import { withListenHost } from './certificates.ts';
import { dataDirOf, etcdDataDirOf, type Host, hostWalDirOf, isRancher, lacksSettings } from './host.ts';
import {
  describeProcess,
  findFarSocket,
  hasMemberOpen,
  listOpenFiles,
  listPids,
  listSockets,
  readProcessFile,
  readProcessLink,
  type SocketEnd,
  type TcpSocket,
} from './processes.ts';
import { type InstalledVersion, readProgramVersion } from './program.ts';
import { findContainerProcess, readMemberProcess } from './readers/process.ts';
import { usesServerData } from './readers/rancher.ts';
import { apiServerOf } from './readers/static-pod.ts';
import { linkAt, Root } from './root.ts';
import type { ServeFlag } from './settings/flags.ts';
import { type EtcdSettings, settingList, settingText } from './settings/launch.ts';

/** The flags of the ports that can serve `/health` and `/metrics`, the best one first. */
export const HEALTH_FLAGS = ['listen-metrics-urls', 'listen-client-http-urls', 'listen-client-urls'] as const;
const LISTEN_FLAGS = ['listen-peer-urls', ...HEALTH_FLAGS.toReversed()] as const;
/** A node of Kubernetes can have an address for each service. The addresses of its own interfaces come first. */
const OWN_ADDRESSES_MAX = 8;
const PORT_FLAGS = [...LISTEN_FLAGS, 'advertise-client-urls'] as const;

/** A process other than this etcd. */
export interface Holder {
  /** Undefined if the process is hidden from this one. */
  pid: number | undefined;
  description: string;
  /** Whether it is itself a member of some cluster. */
  isMember: boolean;
}

export interface MachineFacts {
  /** The process of this etcd, if it is visible. */
  pid: number | undefined;
  /** False if this etcd has a network namespace of its own. */
  sharesNetwork: boolean;
  /** The holders of etcd's ports, other than `pid`. */
  portHolders: Array<Holder & { url: string }>;
  /** The visible holders of the database's lock, unless `pid` has it. */
  lockHolders: Holder[];
  /** Listen URLs whose address is on no interface. */
  unboundUrls: string[];
  addresses: string[];
  /** The endpoints of the API server that lead to a client port of this etcd. */
  clientUrls: string[];
  /** Whether the API server has no other endpoint. */
  isOnlyEndpoint: boolean;
  /** All endpoints of the API server, if each is on this machine and has no listener with its scheme. */
  deadClientUrls: string[];
  /** Guessed peer URLs of the processes that are connected to the peer port. */
  callerUrls: string[];
}

export const isUnspecified = (host: string): boolean => ['', '0.0.0.0', '::'].includes(host);

export const listInterfaces = (): NetworkInterfaceInfo[] =>
  Object.values(networkInterfaces()).flatMap((list = []) => list);

/** Returns the URL of a listener once for each address of this machine, which replaces an unspecified one. */
export const urlsOnInterfaces = (listenUrl: string, addresses: readonly string[]): string[] =>
  addresses
    .filter((one) => !one.startsWith('fe80'))
    .slice(0, OWN_ADDRESSES_MAX)
    .map((one) => withListenHost(listenUrl, isIPv6(one) ? `[${one}]` : one));

/** Returns whether this machine reaches the client port of a container through a bridge. */
export const isBridged = ({ network, settings }: Host): boolean =>
  network?.isReachable === true &&
  !settingList(settings, 'listen-client-urls').every((url) => isLoopbackUrl(url) || !tcpEndOf(url));

function tcpEndOf(url: string): SocketEnd | undefined {
  const address = addressOf(url);
  return address.kind === 'tcp'
    ? { ...address, host: address.host === 'localhost' ? '127.0.0.1' : address.host }
    : undefined;
}

const overlaps = (a: SocketEnd, b: SocketEnd | undefined): boolean =>
  a.port === b?.port && (a.host === b.host || isUnspecified(a.host) || isUnspecified(b.host));

const listenersAt = (url: string, sockets: readonly TcpSocket[]): TcpSocket[] =>
  sockets.filter(({ isListening, local }) => isListening && overlaps(local, tcpEndOf(url)));

/** Returns undefined if the system does not list its sockets. */
export async function readMachine(host: Host): Promise<MachineFacts | undefined> {
  const sockets = listSockets();
  if (!sockets) return undefined;
  const urls = LISTEN_FLAGS.flatMap((flag) => settingList(host.settings, flag));
  const databasePath = memberDatabasePath(join(dataDirOf(host), 'member'));
  const database = identityIfVisible(databasePath);
  const writers = database ? findWriterPids(database) : [];
  const hasDeleted = (pid: number): boolean =>
    listOpenFiles(pid).some(({ target }) => target === `${databasePath} (deleted)`);
  // A defragmentation closes the database for a moment.
  const hasOnlyWal = (pid: number): boolean =>
    !hasMemberOpen(pid) &&
    listOpenFiles(pid).some(
      ({ link, target }) =>
        target.endsWith('.wal') && isSameFile(link, join(hostWalDirOf(host), basename(target))),
    );
  const listeners = lacksSettings(host)
    ? sockets.filter(({ isListening }) => isListening)
    : urls.flatMap((url) => listenersAt(url, sockets));
  // etcd listens before it opens its database, and keeps running if that is deleted.
  const listening = listeners
    .flatMap(({ pids }) => pids)
    .filter(
      (one) => writers.includes(one) || hasSameSettings(one, host) || hasDeleted(one) || hasOnlyWal(one),
    )
    .filter((one) => !isStartedByHand(one, host));
  const lockers = database ? findLockerPids(database) : [];
  // With reuse-port, a second etcd listens while it waits for the lock. One that has failed can keep only the lock.
  const pid =
    host.log && 'containerId' in host.log
      ? findContainerProcess(host.log.containerId)
      : (listening.find((one) => lockers.includes(one)) ??
        listening[0] ??
        lockers.find((one) => hasSameSettings(one, host)));
  const isBound = await Promise.all(urls.map(canBind));
  const running = (pid === undefined ? undefined : readRunningHost(pid)) ?? host;
  const addresses = [...listInterfaces().map(({ address }) => address), ...(host.network?.addresses ?? [])];
  // The ports and addresses here say nothing about a process in a network of its own.
  const sharesNetwork = pid === undefined ? !host.network : networkOf(pid) === networkOf(process.pid);
  return {
    pid,
    sharesNetwork,
    portHolders: sharesNetwork ? urls.flatMap((url) => findPortHolders(url, sockets, pid)) : [],
    lockHolders: lockers.some((one) => one === pid) ? [] : lockers.map(holderOf),
    unboundUrls: urls.filter((_, at) => sharesNetwork && !isBound[at]),
    addresses,
    ...sortClientUrls({ ...host, settings: running.settings }, { addresses, sockets }),
    callerUrls: host.network ? [] : callersOf(host, sockets),
  };
}

function findPortHolders(
  url: string,
  sockets: readonly TcpSocket[],
  ownPid: number | undefined,
): MachineFacts['portHolders'] {
  const listeners = listenersAt(url, sockets);
  const isOwn = ({ pids }: TcpSocket): boolean => pids.some((pid) => pid === ownPid);
  const own = listeners.find(isOwn);
  return listeners
    .filter((one) => !isOwn(one) && (!own || one.local.host === own.local.host))
    .flatMap(({ pids }) => (pids.length > 0 ? pids.map(holderOf) : holderOf(undefined)))
    .map((holder) => ({ ...holder, url }));
}

const networkOf = (pid: number): string | undefined => readProcessLink(`/proc/${pid}/ns/net`);

function sortClientUrls(
  { root, settings }: Host,
  { addresses, sockets }: { addresses: readonly string[]; sockets: readonly TcpSocket[] },
): Pick<MachineFacts, 'clientUrls' | 'isOnlyEndpoint' | 'deadClientUrls'> {
  const all = apiServerOf(root)?.servers ?? [];
  const local = all.filter(
    (url) => /^https?:/.test(url) && URL.canParse(url) && addresses.includes(tcpEndOf(url)?.host ?? ''),
  );
  const listenersOf = (url: string): string[] =>
    settingList(settings, 'listen-client-urls').filter((one) => overlaps(tcpEndOf(url)!, tcpEndOf(one)));
  const isDead = (url: string): boolean =>
    listenersOf(url).length > 0
      ? listenersOf(url).every((one) => addressOf(one).isSecure !== addressOf(url).isSecure)
      : listenersAt(url, sockets).length === 0;
  const clientUrls = local.filter((url) => listenersOf(url).length > 0);
  return {
    clientUrls,
    isOnlyEndpoint: all.length > 0 && clientUrls.length === all.length,
    deadClientUrls: local.length === all.length && local.every(isDead) ? all : [],
  };
}

/** Returns the settings of a running etcd, or undefined if they are hidden or invalid. */
export function readRunningHost(pid: number): Host | undefined {
  try {
    return readMemberProcess(new Root(), pid);
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

/** Returns the etcd that the host's unit runs, if it has other data or other ports than the files now name. */
export function findOutdatedProcess(host: Host, machine: MachineFacts | undefined): Host | undefined {
  const { root, log } = host;
  if (!machine || machine.pid !== undefined || !log || !('unit' in log)) return undefined;
  // systemd gives each start of a unit an id, and passes it to the process.
  const id = linkAt(`${root.resolve('/run/systemd/units')}/invocation:${log.unit}.service`);
  if (id === undefined) return undefined;
  const isOfUnit = (pid: number): boolean =>
    readProcessFile(`/proc/${pid}/environ`)?.split('\0').includes(`INVOCATION_ID=${id}`) ?? false;
  return listPids()
    .filter((pid) => isOfUnit(pid) && hasMemberOpen(pid) && !hasSameSettings(pid, host))
    .flatMap((pid) => readRunningHost(pid) ?? [])[0];
}

/** Returns the flags of ports that were edited since the start of the running etcd. */
function listUnloadedPorts({ settings }: Host, running: Host): ServeFlag[] {
  const textOf = (of: EtcdSettings, flag: ServeFlag): string => settingList(of, flag).toSorted().join();
  return PORT_FLAGS.filter((flag) => textOf(settings, flag) !== textOf(running.settings, flag));
}

/** Returns the host with the ports of its running etcd, which ignores later edits of its settings. */
export function withLoadedPorts(host: Host, running: Host | undefined): Host {
  const values = new Map(host.settings.values);
  for (const flag of running ? listUnloadedPorts(host, running) : []) {
    const loaded = running!.settings.values.get(flag);
    if (loaded) values.set(flag, loaded);
    else values.delete(flag);
  }
  return { ...host, settings: { ...host.settings, values } };
}

/** Returns whether a process is an etcd with the data directory and the peer port of the host's. */
function hasSameSettings(pid: number, host: Host): boolean {
  if (isRancher(host) && usesServerData(pid, host.source)) return true;
  if (lacksSettings(host)) return false;
  const running = readRunningHost(pid);
  const portsOf = ({ settings }: Host): string => settingText(settings, 'listen-peer-urls');
  if (!running || portsOf(running) !== portsOf(host)) return false;
  // The directory in a container need not be the one that the host has now.
  if (etcdDataDirOf(running.settings) === etcdDataDirOf(host.settings) && host.view.mounts.length > 0)
    return true;
  const [own, other] = [host, running].map((one) => identityIfVisible(dataDirOf(one)));
  return own && other
    ? own.dev === other.dev && own.ino === other.ino
    : dataDirOf(running) === dataDirOf(host);
}

/** Returns whether an etcd lacks the peer port of the pod. The kubelet would have ended one with older settings. */
function isStartedByHand(pid: number, { kind, settings }: Host): boolean {
  const flag = 'listen-peer-urls';
  return (
    kind === 'kubeadm' &&
    settings.values.has(flag) &&
    readRunningHost(pid)?.settings.values.has(flag) === false
  );
}

function holderOf(pid: number | undefined): Holder {
  const isMember =
    pid !== undefined &&
    hasMemberOpen(pid) &&
    (readProcessFile(`/proc/${pid}/maps`) ?? '').includes('/snap/db');
  return { pid, description: describeProcess(pid), isMember };
}

/** Binds any free port of the address. Only the kernel knows all addresses that count as local. */
function canBind(url: string): Promise<boolean> {
  const host = tcpEndOf(url)?.host ?? '';
  if (isIP(host) === 0 || isUnspecified(host)) return Promise.resolve(true);
  return new Promise((resolve) => {
    const server = createServer().listen({ host, port: 0 }, () => server.close(() => resolve(true)));
    server.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code !== 'EADDRNOTAVAIL'));
  });
}

/**
 * A member that has lost its data may know no peer, but its former peers keep calling it. A remote caller is assumed
 * to use the same port. For a local one, its listening ports are known.
 */
function callersOf(host: Host, sockets: readonly TcpSocket[]): string[] {
  const urls = settingList(host.settings, 'listen-peer-urls').flatMap((url) => {
    const own = tcpEndOf(url);
    const inbound = sockets.filter(({ isListening, local }) => !isListening && overlaps(local, own));
    const ends = inbound.flatMap((near) => {
      const far = findFarSocket(near, sockets);
      if (!far) return { host: near.remote.host, port: own!.port };
      return sockets
        .filter(
          (one) => one.isListening && far.pids.some((pid) => one.pids.includes(pid) && hasMemberOpen(pid)),
        )
        .map(({ local }) => local);
    });
    return ends.map(
      (end) => `${url.split(':')[0]}://${isIP(end.host) === 6 ? `[${end.host}]` : end.host}:${end.port}`,
    );
  });
  return [...new Set(urls)];
}

/** Returns the version of the image or of the program, or undefined if it is unknown. */
export async function readHostVersion({
  version,
  release,
  root,
}: Host): Promise<InstalledVersion | undefined> {
  if (!version || !('program' in version)) return version && { ...version, release };
  return await readProgramVersion(root, version.program);
}
