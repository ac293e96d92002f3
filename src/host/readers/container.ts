/** Reads etcd from the containers of Docker, whether they run or not. */
import { BlockList, isIPv4 } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { posix } from 'node:path';
import { isFile } from '../../base/fs/directory.ts';
import { parseVersion } from '../../store/versions.ts';
import {
  type DockerContainer,
  type DockerEndpoint,
  type DockerVolume,
  inspectContainers,
  inspectVolumes,
} from '../docker.ts';
import {
  type ContainerNetwork,
  etcdDataDirOf,
  type Host,
  localPathIn,
  type Mount,
  mountOf,
  type ProcessView,
  type Service,
  stopRecordPath,
  unmountedPaths,
} from '../host.ts';
import type { Account, Root } from '../root.ts';
import { type EtcdSettings, type Launch, readLaunch, startsMember } from '../settings/launch.ts';
import { isEtcdProgram, launcherOfUnit } from './unit.ts';

/** The exit codes after `docker stop`. */
const STOP_CODES = [0, 137, 143];
const SHELL_WITH_ETCD = /(?:^|[\s;&(/])etcd(?:\s+-|\s*$)/;

const BITNAMI_SCRIPTS = '/opt/bitnami/scripts/etcd/';
const BITNAMI_CONFIG = '/opt/bitnami/etcd/conf/etcd.yaml';
/** The variables that the scripts of Bitnami's image set unless they have a value. */
const BITNAMI_DEFAULTS = {
  ETCD_DATA_DIR: '/bitnami/etcd/data',
  ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:2379',
  ETCD_ADVERTISE_CLIENT_URLS: 'http://127.0.0.1:2379',
};

/** The observations from which the installations are derived. */
export interface DockerState {
  containers: readonly DockerContainer[];
  volumes: readonly DockerVolume[];
  interfaces: ReadonlyArray<Pick<NetworkInterfaceInfo, 'address' | 'cidr'>>;
}

/** `isInUse` is false for a stopped container that nothing would start, such as the rest of a `docker run`. */
type ContainerHost = Host & { isInUse: boolean };

type ContainerLaunch = Launch & { isBitnami?: boolean; unresolved?: string };

/** Returns the containers that start a member. The engine knows nothing about the files below another root. */
export function readContainers(root: Root): ContainerHost[] {
  const containers = root.path === '/' ? inspectContainers() : [];
  const names = containers.filter(launchOf).flatMap(({ Mounts }) => Mounts.flatMap(({ Name }) => Name ?? []));
  const interfaces = Object.values(networkInterfaces()).flatMap((list = []) => list);
  return containerHostsOf({ containers, volumes: inspectVolumes(names), interfaces }, root);
}

export function containerHostsOf(state: DockerState, root: Root): ContainerHost[] {
  return state.containers
    .flatMap((container) => {
      const launch = launchOf(container);
      return launch ? hostOf(container, launch, { ...state, root }) : [];
    })
    .sort((a, b) => a.source.localeCompare(b.source));
}

const nameOf = ({ Name }: DockerContainer): string => Name.slice(1);
const labelOf = ({ Config }: DockerContainer, name: string): string | undefined => Config.Labels?.[name];

/** Returns undefined unless the container starts a member. A container of Kubernetes belongs to its pod. */
function launchOf(container: DockerContainer): ContainerLaunch | undefined {
  const isOneOff = labelOf(container, 'com.docker.compose.oneoff') === 'True';
  if (isOneOff || labelOf(container, 'io.kubernetes.pod.name')) return undefined;
  const words = [container.Path, ...(container.Args ?? [])];
  const pairs = (container.Config.Env ?? []).map((one) => one.split(/=(.*)/s, 2) as [string, string]);
  const environment = Object.fromEntries(pairs);
  const isBitnami = container.Path.startsWith(BITNAMI_SCRIPTS) && words.at(-1) === `${BITNAMI_SCRIPTS}run.sh`;
  if (isBitnami) {
    const given = Object.fromEntries(pairs.filter(([, value]) => value !== ''));
    const hasFile = container.Mounts.some(({ Destination }) => Destination === BITNAMI_CONFIG);
    const args = hasFile ? [`--config-file=${BITNAMI_CONFIG}`] : [];
    return { args, environment: { ...BITNAMI_DEFAULTS, ...given }, isBitnami };
  }
  // An entry point such as tini takes the program as an argument. A later word is an argument of another program.
  const at = words.findIndex(isEtcdProgram);
  if (at === 0 || (at > 0 && /(?:init|tini|entrypoint[\w.-]*|\benv)$/.test(container.Path))) {
    const args = words.slice(at + 1);
    const isQuery = args.some((word) => /^--?(?:version|help|h)$/.test(word));
    return startsMember(args) && !isQuery ? { args, environment } : undefined;
  }
  const isShell = /(?:^|\/)(?:ba|a|da)?sh$/.test(container.Path) && SHELL_WITH_ETCD.test(words.at(-1)!);
  return isShell ? { args: [], environment, unresolved: 'starts etcd through a shell' } : undefined;
}

function hostOf(
  container: DockerContainer,
  launch: ContainerLaunch,
  state: DockerState & { root: Root },
): ContainerHost {
  const { root } = state;
  const { Id, Config, HostConfig, State } = container;
  const { view, transient } = viewOf(container, state);
  const settings = readLaunch(launch, (file) => localPathIn(view, file));
  const release = /:v?(\d+\.\d+\.\d+)[^/]*$/.exec(Config.Image)?.[1] ?? launch.environment['APP_VERSION'];
  const hidden = pathsIn(settings).find((path) => transient.includes(mountOf(view, path)!));
  const host: Host = {
    kind: 'docker',
    root,
    source: nameOf(container),
    settings,
    view,
    version: parseVersion(release ?? ''),
    release,
    account: accountOf(container),
    clients: [],
    service: undefined,
    log: { containerId: Id },
    network: HostConfig.NetworkMode === 'host' ? undefined : networkOf(container, state),
    unresolved:
      launch.unresolved ?? (hidden && State.Pid === 0 ? `shows ${hidden} only while it runs` : undefined),
  };
  const launcher = launcherOfUnit(root);
  const unmanaged = [
    unmountedPaths(host, ['data-dir', 'wal-dir'])[0],
    hidden && `Docker shows ${hidden} only while the container runs`,
    HostConfig.AutoRemove && 'Docker removes its container at a stop',
    labelOf(container, 'com.docker.swarm.task.id') && 'Swarm manages its container',
    launcher?.program.startsWith('docker') && `${launcher.source} manages its container`,
  ].find((reason) => typeof reason === 'string');
  const service = serviceOf(container, launch);
  const isInUse =
    State.Pid > 0 ||
    service.control.policy !== 'no' ||
    isFile(stopRecordPath(root, service.control)) ||
    labelOf(container, 'com.docker.compose.project') !== undefined;
  return { ...host, ...(unmanaged === undefined ? { service } : { unmanaged }), isInUse };
}

/** Returns the paths in the settings, as etcd sees them. */
function pathsIn(settings: EtcdSettings): string[] {
  const named = [...settings.values].flatMap(([name, { text }]) => (/-(?:file|dir)$/.test(name) ? text : []));
  return [etcdDataDirOf(settings), settings.flags.get('config-file') ?? '', ...named].filter(Boolean);
}

/** Returns the files of a container. The `transient` mounts are visible only while it runs. */
function viewOf(
  { Mounts, State, Config, GraphDriver }: DockerContainer,
  { volumes, root }: DockerState & { root: Root },
): { view: ProcessView; transient: Mount[] } {
  const { UpperDir, LowerDir } = GraphDriver?.Data ?? {};
  const processRoot = `/proc/${State.Pid}/root`;
  const own: Mount =
    State.Pid === 0 && UpperDir !== undefined
      ? { inside: '/', outside: UpperDir, lowerLayers: LowerDir?.split(':') ?? [], isEphemeral: true }
      : { inside: '/', outside: processRoot, isEphemeral: true };
  const transient = State.Pid === 0 && UpperDir === undefined ? [own] : [];
  const mounts = Mounts.filter(({ Type }) => Type !== 'tmpfs').map(({ Name, Source, Destination, RW }) => {
    const { Driver = 'local', Options } = volumes.find((volume) => volume.Name === Name) ?? {};
    const device = /(?:^|,)r?bind(?:,|$)/.test(Options?.o ?? '') ? Options!.device : undefined;
    const mount = { inside: posix.resolve('/', Destination), outside: device ?? Source, isReadOnly: !RW };
    if (Driver !== 'local' || (Options?.device && !device)) transient.push(mount);
    return mount;
  });
  return { view: { root, workingDirectory: Config.WorkingDir || '/', mounts: [...mounts, own] }, transient };
}

/** Returns undefined for a user that only the image knows by its name, and if the engine remaps the ids. */
function accountOf({ Config, HostConfig, HostsPath }: DockerContainer): Account | undefined {
  const [user = '', group = '0'] = Config.User.replaceAll(/\broot\b/g, '0').split(':');
  const [uid, ...gids] = [user, group, ...(HostConfig.GroupAdd ?? [])].map(Number);
  const isRemapped = /\/\d+\.\d+\/containers\//.test(HostsPath);
  return [uid, ...gids].every(Number.isInteger) && !isRemapped ? { uid: uid!, gids } : undefined;
}

function serviceOf(
  container: DockerContainer,
  { isBitnami }: ContainerLaunch,
): Service & { control: { kind: 'container' } } {
  const { State, HostConfig } = container;
  const { Name, MaximumRetryCount } = HostConfig.RestartPolicy;
  return {
    control: {
      kind: 'container',
      name: nameOf(container),
      policy: `${Name || 'no'}${MaximumRetryCount > 0 ? `:${MaximumRetryCount}` : ''}`,
      isStopped: ['created', 'exited'].includes(State.Status) && STOP_CODES.includes(State.ExitCode),
    },
    override: isBitnami ? "the entry point of Bitnami's image" : undefined,
    files: [],
  };
}

const endpointsOf = ({ NetworkSettings }: DockerContainer): Array<[string, DockerEndpoint]> =>
  Object.entries(NetworkSettings.Networks ?? {});

/**
 * Returns the addresses behind the names that a container uses. Its published ports are avoided, because another
 * project can have the same names and the same ids. An address counts only on a bridge of this machine.
 */
function networkOf(own: DockerContainer, { containers, interfaces }: DockerState): ContainerNetwork {
  const subnets = new BlockList();
  for (const { address, cidr } of interfaces)
    if (isIPv4(address) && cidr) subnets.addSubnet(address, Number(cidr.split('/')[1]));
  const addressesOf = ({ IPAddress, IPAMConfig }: DockerEndpoint): string[] =>
    [IPAddress, IPAMConfig?.IPv4Address ?? ''].filter(Boolean);
  const names = endpointsOf(own).map(([name]) => name);
  const extraHosts = (own.HostConfig.ExtraHosts ?? []).map(
    (one) => one.split(/[:=](.*)/, 2) as [string, string],
  );
  const connectTo = new Map(extraHosts.filter(([, address]) => isIPv4(address)));
  // Several containers can have one alias. A running one comes last, and wins.
  for (const container of containers.toSorted((a, b) => a.State.Pid - b.State.Pid))
    for (const [name, endpoint] of endpointsOf(container)) {
      const address = container.State.Pid === 0 ? '' : endpoint.IPAddress;
      if (!names.includes(name) || (container.State.Pid > 0 && !subnets.check(address))) continue;
      const aliases = [nameOf(container), container.Config.Hostname, endpoint.Aliases, endpoint.DNSNames];
      for (const alias of [...aliases.flatMap((one) => one ?? []), ...addressesOf(endpoint)])
        connectTo.set(alias.toLowerCase(), address);
    }
  const addresses = endpointsOf(own).flatMap(([, endpoint]) => addressesOf(endpoint));
  const address = own.State.Pid === 0 ? '' : addresses.find((one) => connectTo.has(one));
  // After nsenter, the loopback of this process is that of the container.
  const isInside = interfaces.some((one) => one.address === address);
  for (const name of isInside ? [] : ['localhost', '127.0.0.1', '::1']) connectTo.set(name, address ?? '');
  return { names, addresses, connectTo, isReachable: address !== undefined };
}
