/** One installation of etcd. Every path in it is a path on this machine, so it includes the root and any volume. */
import { statSync } from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { isFile, isThere } from '../base/fs/directory.ts';
import type { Owner } from '../base/fs/disk.ts';
import { identityIfVisible, isSameFile } from '../base/fs/open-file-holders.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../format/datadir.ts';
import { memberDatabasePath, STRAY_NAMES } from '../datadir/paths.ts';
import type { MinorVersion } from '../store/versions.ts';
import type { ContainerEngine } from './docker.ts';
import { type Account, linkAt, listVisibleNames, type Root } from './root.ts';
import type { ServeFlag } from './settings/flags.ts';
import { type EtcdSettings, settingText } from './settings/launch.ts';

export type HostKind = 'kubeadm' | 'k3s' | 'rke2' | 'systemd' | ContainerEngine | 'process' | 'distribution';

/** A directory of the host, and the path at which etcd sees it. */
export interface Mount {
  inside: string;
  outside: string;
  isReadOnly?: boolean;
  /** Set for the root of a container, which ends with that container. */
  isEphemeral?: boolean;
  /** Directories that hold the files which `outside` lacks. */
  lowerLayers?: readonly string[];
}

/** The network of a container that does not use that of the host. */
export interface ContainerNetwork {
  /** The names of its networks in the engine. */
  names: string[];
  addresses: string[];
  /** The address on this machine for each host in its URLs. It is empty for a stopped container. */
  connectTo: ReadonlyMap<string, string>;
  /** False if it runs, but on no bridge of this machine. */
  isReachable: boolean;
}

/** The TLS files of a client of this etcd. */
export interface ClientFiles {
  /** Set if the API server uses the files. Other files are for operators. */
  isApiServer?: boolean;
  caFile: string | undefined;
  certFile: string;
  keyFile: string;
}

/** A fault of the files from which the kubelet starts etcd. */
export type ManifestFault =
  | { kind: 'invalid'; reason: string }
  | { kind: 'missing' }
  /** `isCertain` is false if the name of the file suggests an old copy. */
  | { kind: 'moved'; isCertain: boolean }
  /** `isCertain` is false if another manifest may have the current data. `dataDirs` has the directory of each other one. */
  | { kind: 'doubled'; others: string[]; dataDirs: string[]; isCertain: boolean };

/** The drop-in that keeps a unit from starting. */
export const HOLD_DROP_IN = 'etcdkit-stop.conf';
/** The place for the manifests of stopped pods, unless the disk is full. */
export const PARKING_DIRECTORY = '/etc/kubernetes/stopped';
/** The static pods besides etcd, whose caches must not outlast a restore. */
export const CONTROL_PLANE = ['kube-apiserver.yaml', 'kube-controller-manager.yaml', 'kube-scheduler.yaml'];

/** Returns the name under which the kubelet and systemd ignore a file. A rename in its directory needs no free block. */
export const hiddenPathOf = (path: string): string => join(dirname(path), `.${basename(path)}.stopped`);

/** Undoes {@link hiddenPathOf}. Any other path stays as it is. */
export const shownPathOf = (path: string): string => path.replace(/(?<=^|\/)\.([^/]+)\.stopped$/, '$1');

/** The means by which etcd is stopped and started. `service.ts` builds the commands. */
export type ServiceControl =
  /** `dropIn` is the path of {@link HOLD_DROP_IN}, if it exists. `hiddenLinks` would start the unit at a boot. */
  | { kind: 'unit'; unit: string; dropIn?: string | undefined; hiddenLinks?: string[] | undefined }
  /** The unit of RKE2 leaves the pod of etcd running. `rancherDir` is RKE2's setting `data-dir`. */
  | { kind: 'rke2'; unit: string; rancherDir: string; dropIn?: string | undefined }
  /** The kubelet runs etcd while its manifest is at `manifest`. During a stop, it is at `parkedPath`. */
  | {
      kind: 'pod';
      manifest: string;
      parkedPath: string;
      isParked: boolean;
      hasDirectory: boolean;
      /** The parked manifests of the control plane. */
      heldManifests?: string[] | undefined;
      /** The parked manifests that have a successor. */
      outdatedManifests?: string[] | undefined;
    }
  /** `policy` is the current restart policy. `isStopped` is false for a container that has failed. `engine` defaults to Docker. */
  | {
      kind: 'container';
      engine?: ContainerEngine | undefined;
      name: string;
      policy: string;
      isStopped: boolean;
    };

const STOPS_DIRECTORY = '/var/lib/etcdkit/stopped';

/** Returns the path of the record that a `member` command keeps from a stop until the next start. */
export function stopRecordPath(root: Root, control: ServiceControl): string {
  const name = 'unit' in control ? control.unit : 'name' in control ? control.name : 'etcd';
  return root.resolve(`${STOPS_DIRECTORY}/${control.kind}-${name}.json`);
}

/** Returns the file in which the first version of a stop has the restart policy of a container. */
export const savedPolicyPath = (root: Root, containerId: string): string =>
  root.resolve(`${STOPS_DIRECTORY}/${containerId}`);

export interface Service {
  control: ServiceControl;
  /** A part of the service that can undo or override a change of the settings at each start. */
  override?: string | undefined;
  /** The files that hold flags or variables, in the order in which they apply. */
  files: Array<{ path: string; form: 'manifest' | 'unit' | 'variables' }>;
}

export interface Host {
  kind: HostKind;
  root: Root;
  /** The file that defines etcd, or the name of its container or its distribution. */
  source: string;
  settings: EtcdSettings;
  view: ProcessView;
  /** The version in the tag of an image, or else the program that can report it. */
  version: MinorVersion | { program: string } | undefined;
  /** The release in the tag of an image, such as `3.6.5`. */
  release?: string | undefined;
  /** Undefined if the user of etcd is unknown. */
  account: Account | undefined;
  /** A directory that systemd gives to that user, with its content, if it has another owner. */
  stateDirectory?: string | undefined;
  /** Files that systemd reads as root, and passes to etcd. */
  credentialFiles?: readonly string[];
  clients: ClientFiles[];
  /** Undefined if no known service can stop and start it. */
  service: Service | undefined;
  /** The reason why a container has no `service`. */
  unmanaged?: string | undefined;
  log:
    | { podDirectory: string }
    | { unit: string }
    | { engine: ContainerEngine; containerId: string }
    | undefined;
  /** The service of Compose, its files, and the command that creates its container again. */
  compose?: { service: string; files: string[]; recreate: string } | undefined;
  network?: ContainerNetwork | undefined;
  manifestFault?: ManifestFault | undefined;
  /** A sentence for each configuration file of k3s or RKE2 that does not parse. */
  configFaults?: readonly string[];
  /** Set if the caller has selected this installation, so that printed commands must select it too. */
  isSelected?: boolean;
  /** The reason why only a running process shows the settings, such as `takes NODE from the kubelet`. */
  unresolved?: string | undefined;
  /** Set if etcd does not run, and only its data directory is known. It names the tools that show more. */
  dataOnlyHint?: string | undefined;
}

/** The file system as etcd sees it. */
export interface ProcessView {
  root: Root;
  workingDirectory: string;
  /** If there are none, etcd sees all files of the root. */
  mounts: readonly Mount[];
}

/** Returns the mount that holds a path of etcd. */
export function mountOf({ mounts, workingDirectory }: ProcessView, path: string): Mount | undefined {
  const absolute = `${posix.resolve(workingDirectory, path)}/`;
  const holding = mounts.filter(({ inside }) => absolute.startsWith(posix.join(inside, '/')));
  return holding.sort((a, b) => b.inside.length - a.inside.length)[0];
}

/** Returns the path on this machine for a path of etcd. */
export function localPathIn(view: ProcessView, path: string): string {
  const absolute = posix.resolve(view.workingDirectory, path);
  const mount = mountOf(view, path);
  if (!mount) return view.root.resolve(absolute);
  const paths = [mount.outside, ...(mount.lowerLayers ?? [])].map((directory) =>
    view.root.resolve(posix.join(directory, posix.relative(mount.inside, absolute))),
  );
  return (paths.length > 1 && paths.find(identityIfVisible)) || paths[0]!;
}

/** Returns the path on this machine of a setting, or undefined if it is not set. */
export function settingPath({ settings, view }: Host, name: ServeFlag): string | undefined {
  const path = settingText(settings, name);
  return path === '' ? undefined : localPathIn(view, path);
}

/** Returns the data directory as etcd sees it. */
export const etcdDataDirOf = (settings: EtcdSettings): string =>
  settingText(settings, 'data-dir') || `${settingText(settings, 'name')}.etcd`;

export const dataDirOf = ({ view, settings }: Host): string => localPathIn(view, etcdDataDirOf(settings));

/** Returns the data directories at a folder of etcd, or else directly in it, as etcd sees them. */
export function listDataDirs(view: ProcessView, folder: string): string[] {
  const hasMember = (path: string): boolean =>
    listVisibleNames(localPathIn(view, posix.join(path, MEMBER_DIRECTORY))).includes(SNAP_DIRECTORY);
  if (hasMember(folder)) return [folder];
  return listVisibleNames(localPathIn(view, folder))
    .map((name) => posix.join(folder, name))
    .filter(hasMember);
}

/** Returns the time of the last write to the database in a data directory, or 0 if none is visible. */
export function writtenMsOf(dataDir: string): number {
  const database = memberDatabasePath(join(dataDir, MEMBER_DIRECTORY));
  return identityIfVisible(database) ? statSync(database).mtimeMs : 0;
}

export function hostWalDirOf(host: Host): string {
  return settingPath(host, 'wal-dir') ?? join(dataDirOf(host), MEMBER_DIRECTORY, WAL_DIRECTORY);
}

/** The place of a member's data. */
export interface DataPlace {
  dataDir: string;
  /** Set if the WAL has a directory of its own. */
  walDir?: string | undefined;
}

export const dataPlaceOf = (host: Host): DataPlace => ({
  dataDir: dataDirOf(host),
  walDir: settingPath(host, 'wal-dir'),
});

/** The files in which the scripts of an image such as Bitnami's remember a member, relative to the data directory. */
const IMAGE_FILES = ['member_id', 'new_member_envs', 'member_removal.log', '../member_removal.log'];

/** Returns all paths that belong to one member. Its directories are listed even if they are missing. */
export function listMemberPaths({ dataDir, walDir }: DataPlace): string[] {
  const imageFiles = IMAGE_FILES.map((name) => join(dataDir, name));
  const strays = STRAY_NAMES.map((name) => join(dataDir, name));
  const directories = [join(dataDir, MEMBER_DIRECTORY), ...(walDir === undefined ? [] : [walDir])];
  return [...directories, ...imageFiles.filter(isFile), ...strays.filter(isThere)];
}

/** Returns the owner of etcd's files, unless that is root or unknown. */
export const ownerOf = ({ account }: Host): Owner | undefined =>
  account?.uid ? { uid: account.uid, gid: account.gids[0]! } : undefined;

/** Returns the value of `--installation` that selects an etcd. A stop moves a manifest, but not the data. */
export const selectorOf = (host: Pick<Host, 'kind' | 'source'> & { dataDir: string }): string =>
  runsInContainer(host) ? host.source : host.dataDir;

/** Returns why the `member` commands cannot stop and start this etcd. */
export function describeUnmanaged(host: Host): string | undefined {
  if (!host.service) return host.unmanaged ?? 'no known service starts it';
  return isRancher(host) ? `${host.kind} manages its own members` : undefined;
}

export const runsInContainer = ({ kind }: Pick<Host, 'kind'>): boolean =>
  kind === 'docker' || kind === 'podman';

/** Returns whether `member restore` and the joins work. Both need a service whose list of members can be changed. */
export const hasEditableService = ({ kind }: Pick<Host, 'kind'>): boolean =>
  kind === 'kubeadm' || kind === 'systemd';

/** Returns whether the host's own program manages the membership, the settings and the restore. */
export const isRancher = ({ kind }: Pick<Host, 'kind'>): boolean => kind === 'k3s' || kind === 'rke2';

/** Returns whether only the data directory is known. k3s and RKE2 write the settings again at their next start. */
export const lacksSettings = (host: Host): boolean =>
  host.dataOnlyHint !== undefined || (isRancher(host) && host.settings.fileFault !== undefined);

/** Returns whether a package owns a unit file, so that its next upgrade would undo an edit. */
export const isPackagedUnit = (path: string): boolean => /\/lib\/systemd\/system\//.test(path);

/** Returns the place where the operator changes a setting. */
export function settingsPlace(host: Host): string {
  const { kind, root, service, settings } = host;
  if (isRancher(host)) return `etcd-arg in ${root.resolve(`/etc/rancher/${kind}/config.yaml`)}`;
  if (settings.file !== undefined) return settings.file;
  if (host.compose) return `the service ${host.compose.service} in ${host.compose.files.join(' or ')}`;
  if (runsInContainer(host)) return `the ${kind} run of ${host.source}`;
  if (!service) return 'the command that starts etcd';
  const editable = service.files.map(({ path }) => path).filter((path) => !isPackagedUnit(path));
  return editable.join(' or ') || 'a drop-in of its unit';
}

/** Returns a sentence for each setting whose path lies only in a container. A file may come from its image, but data may not. */
export function unmountedPaths({ view, settings }: Host, names: readonly ServeFlag[]): string[] {
  return names.flatMap((name) => {
    const given = settingText(settings, name);
    const path = name === 'data-dir' ? etcdDataDirOf(settings) : given;
    const mount = mountOf(view, path);
    const isKept = mount && !(mount.isEphemeral && name.endsWith('-dir'));
    if (path === '' || view.mounts.length === 0 || isKept) return [];
    return `--${name} is ${given || `not set, so etcd uses ${path}`}, which is on no volume of the host`;
  });
}

/**
 * Returns a link in the data that leads etcd to another file than this process, as an absolute one does below a root
 * or in a container. `target` is the file of etcd, as a path on this machine.
 */
export function findMisleadingLink({ view, settings }: Host): { path: string; target: string } | undefined {
  const member = join(etcdDataDirOf(settings), MEMBER_DIRECTORY);
  const walDir = settingText(settings, 'wal-dir');
  const ownWal = join(member, WAL_DIRECTORY);
  const snapDir = join(member, SNAP_DIRECTORY);
  const filesIn = (inside: string): string[] =>
    listVisibleNames(localPathIn(view, inside)).map((name) => join(inside, name));
  const files = [snapDir, walDir || ownWal].flatMap(filesIn);
  for (const inside of [member, snapDir, ...(walDir ? [] : [ownWal]), ...files]) {
    const path = join(localPathIn(view, dirname(inside)), basename(inside));
    const text = linkAt(path);
    if (text === undefined) continue;
    const meant = posix.resolve(view.workingDirectory, dirname(inside), text);
    // A link out of the volumes of a pod leads etcd to no file.
    if (view.mounts.length > 0 && !mountOf(view, meant)) continue;
    const target = view.mounts.length > 0 ? localPathIn(view, meant) : view.root.follow(path);
    if ([path, target].some(identityIfVisible) && !isSameFile(path, target)) return { path, target };
  }
  return undefined;
}
