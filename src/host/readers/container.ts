/** Reads etcd from the containers of Docker and podman, whether they run or not. */
import { BlockList, isIPv4 } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { posix } from 'node:path';
import { isFile } from '../../base/fs/directory.ts';
import { isLockedByOther } from '../../base/fs/lock.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { memberDatabasePath } from '../../datadir/paths.ts';
import { parseVersion } from '../../store/versions.ts';
import {
  type DockerContainer,
  type DockerEndpoint,
  type DockerVolume,
  type ContainerEngine,
  CONTAINER_ENGINES,
  inspectContainers,
  inspectVolumes,
} from '../docker.ts';
import {
  type ContainerNetwork,
  dataDirOf,
  etcdDataDirOf,
  type Host,
  listDataDirs,
  localPathIn,
  type Mount,
  mountOf,
  type ProcessView,
  type ServiceControl,
  savedPolicyPath,
  stopRecordPath,
  unmountedPaths,
} from '../host.ts';
import type { Account, Root } from '../root.ts';
import { type EtcdSettings, type Launch, readLaunch, startsMember } from '../settings/launch.ts';
import { findContainerProcess, type ProcessLaunch, readProcessLaunch } from './process.ts';
import { findEtcdCommand, isEtcdProgram, launcherOfUnit, listEnabledUnits } from './unit.ts';

/** This unit starts even a stopped container if its restart policy is `always`. */
const PODMAN_RESTART_UNIT = 'podman-restart.service';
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
  engine: ContainerEngine;
  containers: readonly DockerContainer[];
  /** The launch of the running member in a container, by the id of that container. */
  running: ReadonlyMap<string, ProcessLaunch | undefined>;
  volumes: readonly DockerVolume[];
  interfaces: ReadonlyArray<Pick<NetworkInterfaceInfo, 'address' | 'cidr'>>;
}

/** `isInUse` is false for a stopped container that nothing would start, such as the rest of a `docker run`. */
type ContainerHost = Host & { isInUse: boolean };

interface ContainerLaunch extends Launch {
  workingDirectory?: string;
  isBitnami?: boolean;
  /** The origin of the settings, if the engine does not show them: the process, a volume with data, or nothing. */
  origin?: 'process' | 'volume' | 'unknown';
}

type EngineState = DockerState & { root: Root };

/** Returns the containers that start a member. An engine knows nothing about the files below another root. */
export function readContainers(root: Root): ContainerHost[] {
  const interfaces = Object.values(networkInterfaces()).flatMap((list = []) => list);
  return (root.path === '/' ? CONTAINER_ENGINES : []).flatMap((engine) => {
    const containers = inspectContainers(engine);
    const names = containers.flatMap(({ Mounts }) => Mounts.flatMap(({ Name }) => Name ?? []));
    const running = new Map(
      containers.map(({ Id, State }) => {
        const pid = State.Pid === 0 ? undefined : findContainerProcess(Id);
        return [Id, pid === undefined ? undefined : readProcessLaunch(pid)];
      }),
    );
    const volumes = inspectVolumes(engine, [...new Set(names)]);
    return containerHostsOf({ engine, containers, running, volumes, interfaces }, root);
  });
}

export function containerHostsOf(state: DockerState, root: Root): ContainerHost[] {
  return state.containers
    .flatMap((container) => {
      const launch = launchOf(container, { ...state, root });
      return launch ? hostOf(container, launch, { ...state, root }) : [];
    })
    .sort((a, b) => a.source.localeCompare(b.source));
}

/** Returns whether a container only shares the volume of another etcd, as a job for backups does. */
export function isSidecar(host: Host, all: readonly Host[]): boolean {
  const { dataOnlyHint, log } = host;
  if (dataOnlyHint === undefined || !log || !('containerId' in log)) return false;
  const dataDir = dataDirOf(host);
  const isOwner = (other: Host): boolean => other.dataOnlyHint === undefined && dataDirOf(other) === dataDir;
  if (all.some(isOwner)) return true;
  // Its script may have started etcd since the engine was asked.
  return isLockedByOther(memberDatabasePath(`${dataDir}/member`)) && !findContainerProcess(log.containerId);
}

const nameOf = ({ Name }: DockerContainer): string => Name.replace(/^\//, '');
const labelOf = ({ Config }: DockerContainer, name: string): string | undefined => Config.Labels?.[name];

/** Returns undefined unless the container starts a member. A container of Kubernetes belongs to its pod. */
function launchOf(container: DockerContainer, state: EngineState): ContainerLaunch | undefined {
  const isOneOff = labelOf(container, 'com.docker.compose.oneoff') === 'True';
  if (isOneOff || labelOf(container, 'io.kubernetes.pod.name')) return undefined;
  // podman repeats a program without arguments as its argument.
  const words = [
    container.Path,
    ...(container.Args ?? []).filter((word, at) => at > 0 || word !== container.Path),
  ];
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
  const isDirect = at === 0 || (at > 0 && /(?:init|tini|\benv)$/.test(container.Path));
  const running = state.running.get(container.Id);
  const { command, isPlain } = findEtcdCommand(words);
  if (running && !isDirect && !(isPlain && command.length > 0)) return { ...running, origin: 'process' };
  const isPassedOn = at > 0 && /entrypoint[\w.-]*$/.test(container.Path);
  const [program, ...args] = isDirect || isPassedOn ? words.slice(at) : isPlain ? command : [];
  if (program !== undefined) {
    const isQuery = args.some((word) => /^--?(?:version|help|h)$/.test(word));
    return startsMember(args) && !isQuery ? { args, environment } : undefined;
  }
  const dataDir = findDataInVolumes(container, state);
  if (dataDir !== undefined) return { args: [`--data-dir=${dataDir}`], environment: {}, origin: 'volume' };
  const isShell = /(?:^|\/)(?:ba|a|da)?sh$/.test(container.Path) && SHELL_WITH_ETCD.test(words.at(-1)!);
  return isShell ? { args: [], environment, origin: 'unknown' } : undefined;
}

/** Returns whether a `member` command has stopped the container. */
function isHeld(container: DockerContainer, { root, engine }: EngineState): boolean {
  return [stopRecordPath(root, controlOf(container, engine)), savedPolicyPath(root, container.Id)].some(
    isFile,
  );
}

/** Returns the only data directory that a container can write to, if it mentions etcd, or if etcdkit has stopped it. */
function findDataInVolumes(container: DockerContainer, state: EngineState): string | undefined {
  const { Name, Path, Args, Config, Mounts } = container;
  const isMeant =
    /etcd(?!ctl|utl|kit)/i.test(JSON.stringify([Name, Path, Args, Config.Image, Config.Env, Mounts])) ||
    isHeld(container, state);
  if (!isMeant) return undefined;
  const { view } = viewOf(container, state);
  const found = Mounts.filter(({ RW }) => RW).flatMap(({ Destination }) => listDataDirs(view, Destination));
  return found.length === 1 ? found[0] : undefined;
}

function hostOf(container: DockerContainer, launch: ContainerLaunch, state: EngineState): ContainerHost {
  const { root, engine } = state;
  const { origin, isBitnami, workingDirectory } = launch;
  const { Id, Config, HostConfig, State } = container;
  const { view, transient } = viewOf(container, state, workingDirectory);
  const source = nameOf(container);
  const settings = readLaunch(launch, (file) => localPathIn(view, file));
  const release = /:v?(\d+\.\d+\.\d+)[^/]*$/.exec(Config.Image)?.[1] ?? launch.environment['APP_VERSION'];
  const hidden = pathsIn(settings).find((path) => transient.includes(mountOf(view, path)!));
  const host: Host = {
    kind: engine,
    root,
    source,
    settings,
    view,
    version: parseVersion(release ?? ''),
    release,
    // A script can change the user.
    account: origin ? undefined : accountOf(container),
    clients: [],
    service: undefined,
    log: { engine, containerId: Id },
    compose: composeOf(container, engine),
    dataOnlyHint: origin === 'volume' ? `use ${sh`${argument(engine)} logs ${argument(source)}`}` : undefined,
    network: HostConfig.NetworkMode === 'host' ? undefined : networkOf(container, state),
    unresolved: [
      origin === 'unknown' && 'starts etcd through a shell',
      hidden && State.Pid === 0 && `shows ${hidden} only while it runs`,
    ].find((reason) => typeof reason === 'string'),
  };
  const launcher = launcherOfUnit(root);
  // podman-compose names a unit that need not exist.
  const unit = host.compose ? undefined : labelOf(container, 'PODMAN_SYSTEMD_UNIT');
  const startsAtBoot =
    engine === 'podman' &&
    HostConfig.RestartPolicy.Name === 'always' &&
    listEnabledUnits(root).includes(PODMAN_RESTART_UNIT);
  const unmanaged = [
    unmountedPaths(host, ['data-dir', 'wal-dir'])[0],
    hidden && `${engine} shows ${hidden} only while the container runs`,
    HostConfig.AutoRemove && `${engine} removes its container at a stop`,
    labelOf(container, 'com.docker.swarm.task.id') && 'Swarm manages its container',
    unit && `${unit} manages its container`,
    startsAtBoot && `${PODMAN_RESTART_UNIT} is enabled, and would undo a stop at the next boot`,
    launcher?.program.startsWith(engine) && `${launcher.source} manages its container`,
  ].find((reason) => typeof reason === 'string');
  const override = isBitnami ? "the entry point of Bitnami's image" : origin && 'a script as its entry point';
  const service = { control: controlOf(container, engine), override, files: [] };
  const isInUse =
    State.Pid > 0 ||
    service.control.policy !== 'no' ||
    isHeld(container, state) ||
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
  { volumes, root }: EngineState,
  workingDirectory = Config.WorkingDir || '/',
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
  return { view: { root, workingDirectory, mounts: [...mounts, own] }, transient };
}

/** Returns undefined for a user that only the image knows by its name, and if the engine remaps the ids. */
function accountOf({ Config, HostConfig, HostsPath }: DockerContainer): Account | undefined {
  const [user = '', group = '0'] = Config.User.replaceAll(/\broot\b/g, '0').split(':');
  const [uid, ...gids] = [user, group, ...(HostConfig.GroupAdd ?? [])].map(Number);
  const isRemapped = /\/\d+\.\d+\/containers\//.test(HostsPath);
  return [uid, ...gids].every(Number.isInteger) && !isRemapped ? { uid: uid!, gids } : undefined;
}

function controlOf(
  container: DockerContainer,
  engine: ContainerEngine,
): ServiceControl & { kind: 'container' } {
  const { State, HostConfig } = container;
  const { Name, MaximumRetryCount } = HostConfig.RestartPolicy;
  return {
    kind: 'container',
    engine,
    name: nameOf(container),
    policy: `${Name || 'no'}${MaximumRetryCount > 0 ? `:${MaximumRetryCount}` : ''}`,
    isStopped: ['created', 'exited', 'stopped'].includes(State.Status) && STOP_CODES.includes(State.ExitCode),
  };
}

function composeOf(container: DockerContainer, engine: ContainerEngine): Host['compose'] {
  const [project, service, names, folder = '/', version] = [
    'project',
    'service',
    'project.config_files',
    'project.working_dir',
    'version',
  ].map((name) => labelOf(container, `com.docker.compose.${name}`));
  if (!project || !service || !names) return undefined;
  const files = names.split(',').map((name) => posix.resolve(folder, name));
  const isPlugin = engine === 'docker' && !version?.startsWith('1.');
  const program = isPlugin ? sh`docker compose` : argument(`${engine}-compose`);
  const flags = files.map((file) => sh`-f ${argument(file)}`);
  const recreate = sh`${program} -p ${argument(project)} ${flags} up --no-start ${argument(service)}`;
  return { service, files, recreate };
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
