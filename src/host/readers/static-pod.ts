/** Reads etcd from the static pod of kubeadm. The kubelet loads every file of its directory without a leading dot. */
import { statSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { basename, dirname, join, posix } from 'node:path';
import { entryAt, isDirectory, isFile, isReadDenied, isThere } from '../../base/fs/directory.ts';
import { isLockedByOther } from '../../base/fs/lock.ts';
import { identityIfVisible } from '../../base/fs/open-file-holders.ts';
import { parseGoYaml } from '../../format/yaml.ts';
import { memberDatabasePath } from '../../datadir/paths.ts';
import { parseVersion } from '../../store/versions.ts';
import {
  type ClientFiles,
  CONTROL_PLANE,
  dataDirOf,
  hiddenPathOf,
  type Host,
  localPathIn,
  type ManifestFault,
  PARKING_DIRECTORY,
  type ProcessView,
  type Service,
  shownPathOf,
  writtenMsOf,
} from '../host.ts';
import type { Root } from '../root.ts';
import { type Launch, readLaunch, settingList, settingText, startsMember } from '../settings/launch.ts';
import { checkPod, type Pod, type PodContainer } from './pod-spec.ts';

const KUBERNETES = '/etc/kubernetes';
const MANIFESTS = `${KUBERNETES}/manifests`;
export const POD_MANIFEST_NAME = 'etcd.yaml';
const KUBELET_CONFIG = '/var/lib/kubelet/config.yaml';
const OPENSHIFT_MANIFEST = 'etcd-pod.yaml';
export const PKI = '/etc/kubernetes/pki/etcd';
/** The directories to which operators move the manifest in order to stop etcd. */
const STOP_DIRECTORIES = [KUBERNETES, MANIFESTS, `${KUBERNETES}/tmp`, '/root', '/tmp'];
/** Any folder there can hold it, except those with kubeadm's patches, or with copies that have a successor. */
const STOP_FOLDER = /^(?!kubeadm-|patches$|outdated$)/;
/** The names that a plain move gives the manifest. Any other name suggests a copy. */
const USUAL_NAME = /\/\.?etcd\.yaml(?:\.\d+)?$/;
const WRAPPERS = ['sh', 'bash', 'env', 'nice', 'ionice', 'taskset'];
const API_PORT = 6443;
const MANIFEST_BYTES_MAX = 1 << 20;

/** Returns the directory from which the kubelet loads its pods. A setting that names no directory is ignored. */
function manifestDirectoryOf(root: Root): string {
  const text = isReadDenied(root.resolve(KUBELET_CONFIG)) ? undefined : root.read(KUBELET_CONFIG);
  const path = /^staticPodPath: *["']?(\/[^\s"']+)/m.exec(text ?? '')?.[1];
  return path !== undefined && isDirectory(root.resolve(path)) ? posix.resolve(path) : MANIFESTS;
}

/** Returns the path that the manifest of a running etcd has on the host. */
export const podManifestOf = (root: Root): string => posix.join(manifestDirectoryOf(root), POD_MANIFEST_NAME);

/** Returns the path at which a stop keeps a manifest. It is hidden in place if a stop has found the disk full. */
export function parkedPathOf(root: Root, name: string): string {
  const hidden = root.resolve(hiddenPathOf(posix.join(manifestDirectoryOf(root), name)));
  return identityIfVisible(hidden) ? hidden : root.resolve(`${PARKING_DIRECTORY}/${name}`);
}

/** The container of one program in a manifest. */
export interface PodProgram extends Pick<Host, 'view' | 'account' | 'version' | 'release' | 'unresolved'> {
  launch: Launch;
  podName: string | undefined;
  /** The reason why the kubelet rejects the pod, although its settings are readable. */
  rejection?: string | undefined;
}

/** The kubelet reads a field without a value as one that is not set. */
function withoutNullFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNullFields);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([, one]) => one !== null);
  return Object.fromEntries(fields.map(([name, one]) => [name, withoutNullFields(one)]));
}

/** Returns the container that runs `program`, or the reason why the text has none. The reason quotes no argument. */
export function readPodProgram(text: string, program: string, root: Root): PodProgram | string {
  const { value, fault } = parseGoYaml(text);
  if (fault !== undefined) return fault;
  try {
    const pod = withoutNullFields(value) as Pod | null;
    const runs = ({ command = [], args = [], name }: PodContainer): boolean =>
      basename(command[0] ?? name ?? '') === program && startsMember([...command.slice(1), ...args]);
    const wraps = ({ command: [first = ''] = [], name }: PodContainer): boolean =>
      name === program && WRAPPERS.includes(basename(first));
    // The image of etcd has no entry point, so the arguments can begin with the program.
    const withCommand = (one: PodContainer): PodContainer =>
      !one.command && [program, ...WRAPPERS].includes(basename(String(one.args?.[0])))
        ? { ...one, command: one.args!, args: [] }
        : one;
    const containers = ((pod?.kind === 'Pod' && pod.spec?.containers) || []).map(withCommand);
    const container = containers.find(runs) ?? containers.find(wraps);
    if (!container) return `it has no pod with a container that runs ${program}`;
    if (program === 'etcd' && pod!.apiVersion !== 'v1') return 'its apiVersion is not v1';
    const words = [...(container.command?.slice(1) ?? []), ...(container.args ?? [])];
    if (words.some((word) => typeof word !== 'string')) return 'an argument of its container is not a text';
    const names = new Set(pod!.spec!.volumes?.map(({ name }) => name));
    const dangling = container.volumeMounts?.find(({ name }) => !names.has(name));
    if (dangling) return `the mount at ${dangling.mountPath} names a volume that the pod lacks`;
    const [rejection] = checkPod(pod!);
    return { ...programOf(pod!, container, root), rejection };
  } catch {
    return 'a field of its pod has the wrong type';
  }
}

function programOf({ spec, metadata }: Pod, container: PodContainer, root: Root): PodProgram {
  const { command = [], args = [], env = [], volumeMounts = [], image = '' } = container;
  const environment = Object.fromEntries(env.map(({ name, value }) => [name, String(value ?? '')]));
  const expand = (word: string): string =>
    word.replaceAll(/\$\((\w+)\)/g, (whole, name: string) => environment[name] ?? whole);
  const mounts = volumeMounts.flatMap(({ name, mountPath, subPath = '', readOnly }) => {
    const outside = spec!.volumes?.find((volume) => volume.name === name)?.hostPath?.path;
    return outside === undefined
      ? []
      : {
          inside: posix.resolve('/', mountPath),
          outside: posix.join(outside, subPath),
          ...(readOnly && { isReadOnly: true }),
        };
  });
  const {
    runAsUser = 0,
    runAsGroup = 0,
    supplementalGroups = [],
  } = { ...spec!.securityContext, ...container.securityContext };
  const texts = [...command, ...args, ...Object.values(environment)].join(' ');
  const isUsed = (name: string): boolean => name.startsWith('ETCD_') || texts.includes(`$(${name})`);
  const release = /:v?(\d+\.\d+\.\d+)[^/]*$/.exec(image)?.[1];
  const variable = env.find(({ name, valueFrom }) => valueFrom && isUsed(name));
  return {
    podName: metadata?.name,
    unresolved: WRAPPERS.includes(basename(command[0] ?? ''))
      ? `starts etcd through ${basename(command[0]!)}`
      : variable && `takes ${variable.name} from the kubelet`,
    launch: { args: [...command.slice(1), ...args].map(expand), environment },
    view: { root, workingDirectory: container.workingDir ?? '/', mounts },
    account: { uid: runAsUser, gids: [runAsGroup, ...supplementalGroups] },
    version: parseVersion(release ?? ''),
    release,
  };
}

/** Returns the manifests of etcd in a directory, as paths of the host. */
function manifestsIn(
  root: Root,
  directory: string,
  isWanted: (name: string) => boolean,
  { includesInvalid = false } = {},
): string[] {
  return root
    .list(directory)
    .filter(isWanted)
    .map((name) => posix.join(directory, name))
    .filter((path) => isFile(root.resolve(path)) && statSync(root.resolve(path)).size < MANIFEST_BYTES_MAX)
    .filter((path) => isEtcdManifest(root, path) || (includesInvalid && isMeantForEtcd(root, path)));
}

const isEtcdManifest = (root: Root, path: string): boolean =>
  typeof readPodProgram(root.read(path) ?? '', 'etcd', root) !== 'string';

/** Returns whether a file has the name and the kind of the manifest, even if it does not parse. */
const isMeantForEtcd = (root: Root, path: string): boolean =>
  USUAL_NAME.test(path) && /kind"?: *"?Pod\b/.test(root.read(path) ?? '');

/** Drops the pods with unknown settings beside an etcd with another pod name. They may be helpers, or serve other data. */
function withoutHelpers(root: Root, paths: readonly string[]): string[] {
  const programs = paths.map((path) => readPodProgram(root.read(path)!, 'etcd', root) as PodProgram);
  const names = programs.filter(({ unresolved }) => !unresolved).map(({ podName }) => podName);
  return paths.filter(
    (path, at) => names.length === 0 || path === podManifestOf(root) || names.includes(programs[at]!.podName),
  );
}

/** Returns the static pods that the kubelet runs or cannot read. */
export function readStaticPods(root: Root): Host[] {
  const usual = podManifestOf(root);
  const loaded = withoutHelpers(
    root,
    manifestsIn(root, posix.dirname(usual), (name) => !name.startsWith('.') && name !== OPENSHIFT_MANIFEST),
  );
  if (loaded.length <= 1 || (!loaded.includes(usual) && root.read(usual) !== undefined)) {
    const path = root.read(usual) === undefined ? loaded[0] : usual;
    return path === undefined ? [] : [hostAt(root, path, undefined)];
  }
  // Pods that share neither their name, their peer port nor their data are separate installations.
  const marksOf = (path: string): string[] => {
    const host = hostAt(root, path, undefined);
    const { podName } = readPodProgram(root.read(path)!, 'etcd', root) as PodProgram;
    const port = URL.parse(settingText(host.settings, 'listen-peer-urls').split(',')[0]!)?.port;
    return [`name ${podName}`, `port ${port}`, dataDirOf(host)];
  };
  const marks = loaded.flatMap(marksOf);
  if (new Set(marks).size === marks.length) return loaded.map((path) => hostAt(root, path, undefined));
  // The manifest whose data is in use is the current one, whatever its name.
  const directoryOf = (path: string): string => dataDirOf(hostAt(root, path, undefined));
  const databaseOf = (path: string): string => memberDatabasePath(`${directoryOf(path)}/member`);
  const used = loaded.filter((path) => isLockedByOther(databaseOf(path)));
  const candidates = used.length > 0 ? used : loaded;
  const path = candidates.includes(usual) ? usual : candidates[0]!;
  const others = loaded.filter((one) => one !== path);
  return [
    hostAt(root, path, {
      kind: 'doubled',
      others: others.map((one) => root.resolve(one)),
      dataDirs: others.map(directoryOf),
      // The kubelet can have started an empty member from the wrong manifest, so use proves nothing about other data.
      isCertain: loaded
        .map(databaseOf)
        .every((one) => one === databaseOf(path) || (used.length > 0 && !isThere(one))),
    }),
  ];
}

function listStopDirectories(root: Root): string[] {
  if (process.getuid?.() !== 0) return STOP_DIRECTORIES.filter((directory) => directory !== '/root');
  return STOP_DIRECTORIES.flatMap((directory) => [
    directory,
    ...root.list(directory).flatMap((name) => (STOP_FOLDER.test(name) ? posix.join(directory, name) : [])),
  ]).filter((path) => isDirectory(root.resolve(path)));
}

/**
 * Returns the static pod whose manifest has left its directory, unless the API server uses another etcd. Other manifests,
 * and these disabled units, are returned with it if they may have run last.
 */
export function readStoppedPod(root: Root, units: readonly Host[]): Host[] {
  const servers = apiServerOf(root)?.servers;
  const isUsed = (host: Host): boolean => {
    const flags = ['listen-client-urls', 'advertise-client-urls'] as const;
    const ownUrls = flags.flatMap((flag) => settingList(host.settings, flag));
    const addresses = Object.values(networkInterfaces()).flatMap((list = []) =>
      list.map(({ address }) => address),
    );
    const names = ['localhost', hostname(), ...addresses, ...ownUrls.map(hostOfUrl)];
    return servers?.some((url) => names.includes(hostOfUrl(url))) ?? true;
  };
  const changedMs = (path: string): number => statSync(root.resolve(path)).ctimeMs;
  const ownerOf = (path: string): number | undefined =>
    entryAt(join(root.resolve(posix.dirname(path)), basename(path)))?.uid;
  const isTrusted = (path: string): boolean => ownerOf(path) === ownerOf(KUBERNETES);
  // Any user can write to /tmp, and the kubelet would run that file as root.
  const moved = (isThere(root.resolve(KUBERNETES)) ? listStopDirectories(root) : [])
    .filter((directory) => STOP_DIRECTORIES.includes(directory) || isTrusted(directory))
    .flatMap((directory) =>
      manifestsIn(root, directory, (name) => name.includes('etcd') && name !== OPENSHIFT_MANIFEST, {
        includesInvalid: true,
      }),
    )
    .filter(isTrusted)
    .sort((a, b) => changedMs(b) - changedMs(a));
  const hosts = moved.map((path) =>
    hostAt(
      root,
      path,
      isEtcdManifest(root, path) ? { kind: 'moved', isCertain: USUAL_NAME.test(path) } : undefined,
    ),
  );
  const parkedPath = parkedPathOf(root, POD_MANIFEST_NAME);
  if (isEtcdManifest(root, parkedPath)) {
    const parked = hostAt(root, parkedPath, { kind: 'moved', isCertain: true });
    const successors = hosts.filter((host) => hasRunSince(host, parked));
    return successors.length > 0 ? selectLastRun(successors) : [parked];
  }
  const isMissing = hosts.length === 0 && servers && isThere(root.resolve(`${PKI}/peer.crt`));
  const pods = (isMissing ? [hostAt(root, podManifestOf(root), { kind: 'missing' })] : hosts).filter(isUsed);
  return pods.length === 0 ? [] : selectLastRun([...pods, ...units]);
}

/** Returns whether a manifest was written after the other one was parked, and its etcd has then run until it was moved. */
function hasRunSince(host: Host, parked: Host): boolean {
  const { mtimeMs, ctimeMs } = statSync(host.source);
  const writtenMs = writtenMsOf(dataDirOf(host));
  const isNewer = mtimeMs > statSync(parked.source).ctimeMs;
  return isNewer && mtimeMs <= writtenMs && writtenMs <= ctimeMs + STOP_MS_MAX;
}

export const hostOfUrl = (url: string): string => URL.parse(url)?.hostname.replaceAll(/[[\]]/g, '') ?? url;

function hostAt(root: Root, path: string, fault: ManifestFault | undefined): Host {
  const read = readPodProgram(root.read(path) ?? '', 'etcd', root);
  const isInvalid = typeof read === 'string';
  const reason = isInvalid ? read : read.rejection;
  const bareView: ProcessView = { root, workingDirectory: '/', mounts: [] };
  const {
    launch = { args: [], environment: {} },
    view = bareView,
    version,
    account,
    release,
    unresolved,
  } = isInvalid ? {} : read;
  const operator = {
    caFile: root.resolve(`${PKI}/ca.crt`),
    certFile: root.resolve(`${PKI}/healthcheck-client.crt`),
    keyFile: root.resolve(`${PKI}/healthcheck-client.key`),
  };
  const host: Host = {
    kind: 'kubeadm',
    root,
    source: root.resolve(path),
    settings: readLaunch(launch, (file) => localPathIn(view, file)),
    view,
    version,
    account,
    release,
    unresolved,
    clients: [...(isFile(operator.certFile) ? [operator] : []), ...(apiServerOf(root)?.clients ?? [])],
    service: undefined,
    log: { podDirectory: root.resolve('/var/log/pods') },
    manifestFault: fault ?? (reason === undefined ? undefined : { kind: 'invalid', reason }),
  };
  return { ...host, service: serviceOf(host) };
}

function serviceOf({ root, source, manifestFault }: Host): Service {
  const isParked = manifestFault?.kind === 'moved';
  const directory = root.resolve(manifestDirectoryOf(root));
  const parked = [POD_MANIFEST_NAME, ...CONTROL_PLANE].map((name) => parkedPathOf(root, name)).filter(isFile);
  const hasSuccessor = (path: string): boolean => {
    const name = basename(shownPathOf(path));
    return name === POD_MANIFEST_NAME ? path !== source : isThere(join(directory, name));
  };
  return {
    control: {
      kind: 'pod',
      manifest: isParked ? join(directory, POD_MANIFEST_NAME) : source,
      parkedPath: isParked ? source : parkedPathOf(root, POD_MANIFEST_NAME),
      isParked,
      hasDirectory: isThere(directory),
      heldManifests: parked.filter((path) => path !== source && !hasSuccessor(path)),
      outdatedManifests: parked.filter(hasSuccessor),
    },
    files: [{ path: source, form: 'manifest' }],
  };
}

/** Returns a path outside the directory of the manifests at which no file exists. */
export function freePathFor(root: Root, name: string): string {
  for (let number = 1; ; number++) {
    const path = root.resolve(`/etc/kubernetes/${name}${number === 1 ? '' : `.${number}`}`);
    if (!isThere(path)) return path;
  }
}

/** The flags of an API server. */
interface ApiServerPod {
  flag: (name: string) => string | undefined;
  /** Returns the value of a flag as a path on this machine. */
  path: (name: string) => string | undefined;
}

/** Returns undefined if this host has no API server. With `acceptsParked`, one that a `member` command has stopped counts. */
export function readApiServerPod(root: Root, { acceptsParked = false } = {}): ApiServerPod | undefined {
  const name = 'kube-apiserver.yaml';
  const loaded = root.read(`${manifestDirectoryOf(root)}/${name}`);
  const text = loaded ?? (acceptsParked ? root.read(parkedPathOf(root, name)) : undefined);
  const program = readPodProgram(text ?? '', 'kube-apiserver', root);
  if (typeof program === 'string') return undefined;
  const { args } = program.launch;
  const words = args.map((word, at) => (word.includes('=') ? word : `${word}=${args[at + 1] ?? ''}`));
  const flag = (name: string): string | undefined =>
    words.findLast((word) => word.startsWith(`--${name}=`))?.slice(name.length + 3);
  return { flag, path: (name) => (flag(name) ? localPathIn(program.view, flag(name)!) : undefined) };
}

/** Returns the URL of this host's API server and how it reaches etcd, or undefined if there is none. */
export function apiServerOf(
  root: Root,
): { url: string; servers: string[]; clients: ClientFiles[] } | undefined {
  const pod = readApiServerPod(root);
  if (!pod) return undefined;
  const { flag, path } = pod;
  const [caFile, certFile, keyFile] = ['cafile', 'certfile', 'keyfile'].map((name) => path(`etcd-${name}`));
  const servers = flag('etcd-servers')?.split(',') ?? [];
  const address = flag('advertise-address') ?? hostname();
  return {
    url: `https://${isIPv6(address) ? `[${address}]` : address}:${flag('secure-port') ?? API_PORT}`,
    servers,
    clients: certFile && keyFile ? [{ isApiServer: true, caFile, certFile, keyFile }] : [],
  };
}

/** The kubelet stops a pod within this time after its manifest has left. */
export const STOP_MS_MAX = 60_000;

/**
 * Returns the stopped installations that may have run last. `hosts` has the manifests with the newest file first, and then
 * any units. Each kind of evidence names one, and manifests with equal texts count once.
 */
function selectLastRun(hosts: readonly Host[]): Host[] {
  const writtenMs = (host: Host): number => writtenMsOf(dataDirOf(host));
  const textOf = ({ root, source }: Host): string | undefined => root.read(source);
  const usual = hosts.filter(
    (host) =>
      host.manifestFault?.kind === 'moved' &&
      host.manifestFault.isCertain &&
      writtenMs(host) <= statSync(host.source).ctimeMs + STOP_MS_MAX,
  );
  // Most guides move the manifest to /etc/kubernetes.
  const parked = usual.filter(({ root, source }) => dirname(source) === root.resolve(KUBERNETES)).slice(0, 1);
  const newest = hosts[0]!;
  const lastWritten = hosts.reduce((best, host) => (writtenMs(host) > writtenMs(best) ? host : best));
  const named = [...parked, newest];
  if (!named.some((host) => writtenMs(host) === writtenMs(lastWritten))) named.push(lastWritten);
  const originalOf = (host: Host): Host =>
    [...parked, ...usual].find((one) => textOf(one) === textOf(host)) ?? host;
  return [...new Set(named.map(originalOf))];
}
