/**
 * Finds the processes of static pods. A process belongs to a pod only if its cgroup names the UID of that pod, or the id
 * of one of its containers. The name of a process never counts.
 */
import { X509Certificate } from 'node:crypto';
import { hostname } from 'node:os';
import { basename, dirname } from 'node:path';
import { isThere } from '../base/fs/directory.ts';
import { parseStored } from '../format/stored-version.ts';
import { parseGoYaml } from '../format/yaml.ts';
import { listPids, readProcessFile } from './processes.ts';
import { podManifestOf } from './readers/static-pod.ts';
import { linkAt, type Root } from './root.ts';

const KUBELET_CERTIFICATE = '/var/lib/kubelet/pki/kubelet-client-current.pem';
const KUBELET_PODS = '/var/lib/kubelet/pods';
const POD_LOGS = '/var/log/pods';
const CONTAINER_LOGS = '/var/log/containers';
const CONTAINERD_TASKS = '/run/containerd/io.containerd.runtime.v2.task/k8s.io';
/** The UID of a static pod is a hash. That of a pod from the API server has dashes. */
const STATIC_UID = /^[\da-f]{32}$/;
const CONTAINER_ID = /^[\da-f]{64}$/;
/** `kubepods/burstable/podUID` with the driver cgroupfs, and `kubepods-burstable-podUID.slice` with systemd. */
const POD_CGROUP = /\bkubepods(?:[/-](?:burstable|besteffort))?[/-]pod([\da-f]{32})(?=\.slice|\/|$)/gm;
/** Without `cgroupsPerQOS`, a pod has no cgroup. That of a container is `ID`, `RUNTIME-ID.scope` or `SLICE:RUNTIME:ID`. */
const CONTAINER_CGROUP = /[/:-]([\da-f]{64})(?=\.scope|\/|$)/gm;

/** A static pod that the kubelet has started, or one of its containers. */
export interface PodTrace {
  uid: string;
  containerId?: string | undefined;
}

interface NamedTrace extends PodTrace {
  /** `NAMESPACE_NAME`. Neither part can have an underscore. */
  fullName: string;
}

/** Returns the name that the kubelet appends to that of each static pod. */
function readNodeName(root: Root): string {
  try {
    return /^CN=system:node:(.+)$/m.exec(new X509Certificate(root.read(KUBELET_CERTIFICATE)!).subject)![1]!;
  } catch {
    return hostname().toLowerCase();
  }
}

function readFullName(root: Root, manifest: string): string[] {
  const pod = parseGoYaml(root.read(manifest) ?? '').value as
    | { metadata?: { name?: string; namespace?: string } }
    | undefined;
  const { name, namespace } = pod?.metadata ?? {};
  return name ? [`${namespace || 'default'}_${name}-${readNodeName(root)}`] : [];
}

/** Parses `NAMESPACE_NAME_UID`, the name of a directory of logs. */
function parseLogDirectory(name: string): NamedTrace {
  const at = name.lastIndexOf('_');
  return { fullName: name.slice(0, at), uid: name.slice(at + 1) };
}

/** Reads the names of the kubelet's logs, which are the same for each runtime. */
function listLogTraces(root: Root): NamedTrace[] {
  const containers = root.list(CONTAINER_LOGS).map((name) => {
    const target = linkAt(`${root.resolve(CONTAINER_LOGS)}/${name}`) ?? '';
    const containerId = basename(name, '.log').split('-').at(-1);
    return { ...parseLogDirectory(target.split('/').at(-3) ?? ''), containerId };
  });
  return [...root.list(POD_LOGS).map(parseLogDirectory), ...containers];
}

/** Reads the bundles of containerd. They remain if an operator has deleted the logs from a full disk. */
function listTaskTraces(root: Root): NamedTrace[] {
  return root.list(CONTAINERD_TASKS).map((containerId) => {
    const bundle = parseStored(root.read(`${CONTAINERD_TASKS}/${containerId}/config.json`) ?? '') as
      | { annotations?: Record<string, string> }
      | undefined;
    const read = (key: string): string => bundle?.annotations?.[`io.kubernetes.cri.sandbox-${key}`] ?? '';
    return { fullName: `${read('namespace')}_${read('name')}`, uid: read('uid'), containerId };
  });
}

/** Returns the pods that the kubelet is still meant to run. */
function listLoadedNames(root: Root): string[] {
  const directory = dirname(podManifestOf(root));
  const names = root.list(directory).filter((name) => !name.startsWith('.'));
  return names.flatMap((name) => readFullName(root, `${directory}/${name}`));
}

/**
 * Returns the pods that the kubelet has started from these parked manifests, also from their earlier versions. A pod
 * that has a further manifest, such as a forgotten copy, is not parked.
 */
export function findPodTraces(root: Root, manifests: readonly string[]): PodTrace[] {
  const loaded = listLoadedNames(root);
  const fullNames = manifests
    .flatMap((path) => readFullName(root, path))
    .filter((name) => !loaded.includes(name));
  return [...listLogTraces(root), ...listTaskTraces(root)]
    .filter(({ fullName, uid }) => fullNames.includes(fullName) && STATIC_UID.test(uid))
    .filter(({ containerId }) => containerId === undefined || CONTAINER_ID.test(containerId));
}

/** Returns whether the kubelet still has the directory of a pod. It deletes that once it has removed the pod. */
export const isKeptByKubelet = (root: Root, { uid }: PodTrace): boolean =>
  isThere(root.resolve(`${KUBELET_PODS}/${uid}`));

/** Returns whether the text of `/proc/PID/cgroup` places a process in one of the pods. */
export function isInPods(cgroups: string, traces: readonly PodTrace[]): boolean {
  const [uids, containerIds] = [POD_CGROUP, CONTAINER_CGROUP].map((pattern) =>
    Array.from(cgroups.matchAll(pattern), ([, id]) => id!),
  );
  return traces.some(
    ({ uid, containerId = '' }) => uids!.includes(uid) || containerIds!.includes(containerId),
  );
}

/** Returns the processes of the pods. The files below another root say nothing about the processes here. */
export function listPodProcesses(root: Root, traces: readonly PodTrace[]): number[] {
  if (root.path !== '/') return [];
  const isRunning = (pid: number): boolean =>
    /^State:\s+[^Z\s]/m.test(readProcessFile(`/proc/${pid}/status`) ?? '');
  return listPids().filter(
    (pid) =>
      pid !== process.pid && isInPods(readProcessFile(`/proc/${pid}/cgroup`) ?? '', traces) && isRunning(pid),
  );
}
