/** Reads what kubeadm has stored about a cluster: its settings, and the nodes of its control plane. */
import { posix } from 'node:path';
import type { Context } from '../../../context.ts';
import { throwDamage, ToolError } from '../../../errors.ts';
import { itemsAt, membersOf, textAt, valueAt } from '../../../format/kube/members.ts';
import { parseGoYaml } from '../../../format/yaml.ts';
import { type KubeObjects, readKubeObjects } from '../../../inspect/kube/objects.ts';

type Value = Parameters<typeof membersOf>[0];

const ROLE_LABELS = ['node-role.kubernetes.io/control-plane', 'node-role.kubernetes.io/master'];
const SERVER_ANNOTATION = 'kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint';
const COMPONENTS = ['apiServer', 'controllerManager', 'scheduler'];

export interface KubeadmCluster {
  /** The text of the ClusterConfiguration. Empty if it is encrypted. */
  clusterText: string;
  /** The same, parsed. */
  settings: Value;
  /** The text of the KubeletConfiguration. Empty if there is none. */
  kubeletText: string;
  nodes: ControlPlaneNode[];
}

interface ControlPlaneNode {
  name: string;
  /** The address and port of its API server. Empty if its pod is unknown. */
  server: string;
  addresses: string[];
}

/** Returns undefined unless the data is that of a cluster whose etcd kubeadm runs. */
export async function readKubeadmCluster(
  path: string,
  encryptionConfig: string | undefined,
  context: Context,
): Promise<KubeadmCluster | undefined> {
  const { notice: _, ...quiet } = context;
  try {
    return await readKubeObjects(path, { encryptionConfig, report: throwDamage }, quiet, (objects) =>
      Promise.resolve(describeCluster(objects)),
    );
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    // The restore has succeeded, whatever its objects or the included keys are.
    return encryptionConfig === undefined ? undefined : await readKubeadmCluster(path, undefined, quiet);
  }
}

function describeCluster(objects: KubeObjects): KubeadmCluster | undefined {
  const read = (path: string): Value => {
    const stored = objects.find(path);
    return stored && objects.decode(stored).object;
  };
  if (!objects.find('configmaps/kube-system/kubeadm-config')) return undefined;
  const clusterText = textAt(read('configmaps/kube-system/kubeadm-config'), 'data.ClusterConfiguration');
  const settings = parseGoYaml(clusterText).value as Value;
  if (valueAt(settings, 'etcd.external')) return undefined;
  const nodes: ControlPlaneNode[] = [];
  for (const stored of objects.live('minions/')) {
    const node = objects.decode(stored).object;
    const labels = membersOf(valueAt(node, 'metadata.labels'));
    if (!ROLE_LABELS.some((label) => label in labels)) continue;
    const { name } = stored.place;
    const annotations = valueAt(read(`pods/kube-system/kube-apiserver-${name}`), 'metadata.annotations');
    const server = membersOf(annotations)[SERVER_ANNOTATION];
    const addresses = itemsAt(node, 'status.addresses').map((entry) => textAt(entry, 'address'));
    nodes.push({ name, server: typeof server === 'string' ? server : '', addresses });
  }
  const kubeletText = textAt(read('configmaps/kube-system/kubelet-config'), 'data.kubelet');
  return { clusterText, settings, kubeletText, nodes };
}

/** Returns the flags of the control plane whose value is a path, with that path on the host. */
export function listPathFlags({ settings }: KubeadmCluster): Array<{ name: string; path: string }> {
  return COMPONENTS.flatMap((component) => {
    const given = valueAt(settings, `${component}.extraArgs`);
    // The flags were a map before v1beta4.
    const flags = Array.isArray(given)
      ? given.map((flag) => [textAt(flag, 'name'), textAt(flag, 'value')] as const)
      : Object.entries(membersOf(given));
    const volumes = itemsAt(settings, `${component}.extraVolumes`)
      .map((volume) => ({
        inside: posix.join(textAt(volume, 'mountPath'), '/'),
        outside: textAt(volume, 'hostPath'),
      }))
      .sort((a, b) => b.inside.length - a.inside.length);
    return flags.flatMap(([name, value]) => {
      if (typeof value !== 'string' || !value.startsWith('/')) return [];
      const volume = volumes.find(({ inside }) => `${value}/`.startsWith(inside));
      const path = volume ? posix.resolve('/', volume.outside, value.slice(volume.inside.length)) : value;
      return { name, path };
    });
  });
}
