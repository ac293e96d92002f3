/**
 * The steps that bring a kubeadm cluster back on a bare host, after the loss of all nodes of its control plane.
 *
 * The data is in place before `kubeadm init`, which therefore labels and taints the node in the restored cluster. An empty
 * cluster never serves under the old CA, where it would tell the workers that they have no pods. No command runs on another host.
 */
import { joinWithAnd } from '../base/text/humanize.ts';
import { argument, option, sh, type ShellText, withOperands } from '../base/text/shell.ts';
import { step, type Step } from '../base/text/step.ts';

const CONDITION = 'only if all nodes of the control plane are gone for good';
const RESTORE = sh`etcdkit restore BACKUP --all-members out`;
const PROBE_SECONDS = 5;
export const KUBELET_KUBECONFIG = '/etc/kubernetes/kubelet.conf';

/** The beginning of the steps, for a command that has no backup. */
export const NEW_NODE_HINT = [
  'if this host is to replace a node of kubeadm, and another node of the control plane is left, run etcdkit doctor there',
  step(
    `${CONDITION}, restore a backup here, with --identity FILE if it is encrypted, and follow the printed steps`,
    RESTORE,
  ),
];

/** The node that replaces a lost control plane. */
export interface NewNode {
  name: string;
  peerUrl: string;
  /** The address and port of its API server. */
  server: string;
  /** The version of Kubernetes, if the cluster's settings are readable. */
  version: string | undefined;
  /** The endpoint that the cluster keeps, such as that of a load balancer. */
  keptEndpoint: string | undefined;
  /** The address and port that the clients know, if the cluster cannot keep them. */
  lostEndpoint: string | undefined;
  /** Names of the nodes of the control plane in the backup. */
  oldNames: readonly string[];
  /** The configuration for `kubeadm init`. */
  configFile: string;
  /** The directory of a restored member. */
  restoredDir: string;
  dataDir: string;
  /** Whether `dataDir` has a member already. */
  hasData: boolean;
  /** Whether this host has joined a cluster, as a worker has. */
  isJoined: boolean;
  /** The options that the first restore has needed too. */
  restoreFlags: readonly ShellText[];
  /** The files to copy, relative to both folders. */
  files: { from: string; to: string; names: readonly string[] };
  /** Paths of the files that neither the backup nor this host has. */
  missingPaths: readonly string[];
  /** Path of the encryption configuration on this host, if the data needs one. */
  encryptionFile: string | undefined;
}

const when = (condition: unknown, make: () => Step): Step[] => (condition ? [make()] : []);

export function planNewNode(node: NewNode): Step[] {
  const { name, peerUrl, server, dataDir, keptEndpoint, lostEndpoint } = node;
  if (node.hasData)
    return [
      step(`${dataDir} has a member, which may be newer: restore from it, or move it away and restore again`),
    ];
  if (node.isJoined)
    return [
      step(
        `this host is a node of a cluster, according to ${KUBELET_KUBECONFIG}: restore on the host of a member, or on a new host if all are gone for good; kubeadm reset makes this one new`,
      ),
    ];
  const old = node.oldNames.length > 0 ? ` (${joinWithAnd(node.oldNames)})` : '';
  const deadNames = node.oldNames.filter((oldName) => oldName !== name);
  const kubectl = sh`kubectl --kubeconfig /etc/kubernetes/admin.conf ${option('server', `https://${server}`)}`;
  const target = [
    option('data-dir', dataDir),
    option('name', name),
    option('initial-cluster', `${name}=${peerUrl}`),
  ];
  return [
    step(
      `go on ${CONDITION}${old}, and on one host only, or there will be two clusters; if a node is left, run etcdkit doctor there instead`,
      ...(keptEndpoint === undefined ? [] : [ifSilent(keptEndpoint, sh`true`)]),
    ),
    step(
      `install kubeadm, the kubelet and kubectl of ${node.version ?? "the cluster's version"} on this host, which becomes the node ${name} at ${server}; for another name or address, restore to another directory with --initial-cluster NAME=https://ADDRESS:2380`,
      // A host that only has the backup, such as a bastion, must get neither the CAs nor the data.
      sh`hash kubeadm kubelet kubectl`,
    ),
    ...planFiles(node),
    step(
      'put the data in place, with this node as its only member',
      sh`etcdkit restore ${[argument(node.restoredDir), target, node.restoreFlags]} > /dev/null`,
    ),
    planStart(node),
    ...when(deadNames.length > 0, () =>
      step(
        `delete the dead ${deadNames.length > 1 ? 'nodes' : 'node'} ${joinWithAnd(deadNames)}`,
        sh`${kubectl} delete node ${withOperands(deadNames, '')}`,
      ),
    ),
    ...when(lostEndpoint, () =>
      step(
        `replace ${lostEndpoint} with ${server} in each kubeconfig, in ${KUBELET_KUBECONFIG} of each worker, and in the ConfigMap kube-proxy; then restart the kubelets and kube-proxy`,
      ),
    ),
    step('delete the output of this restore, which holds all secrets; further nodes join with kubeadm join'),
  ];
}

function planFiles({
  files,
  missingPaths,
  encryptionFile,
  restoredDir,
  version,
  configFile,
}: NewNode): Step[] {
  const read = sh`etcdkit k8s get ${argument(restoredDir)} configmap kubeadm-config -n kube-system --encryption-config FILE`;
  return [
    ...when(files.names.length > 0, () =>
      step(
        'put the CAs and keys in place; kubeadm issues the other certificates again',
        sh`(cd ${argument(files.from)} && cp --parents --backup=numbered ${files.names.map(argument)} ${argument(files.to)})`,
      ),
    ),
    ...when(missingPaths.length > 0, () =>
      step(
        `the backup lacks ${joinWithAnd(missingPaths)}: put a copy of each in place; kubeadm replaces a missing CA or key, and then rejects the old nodes, kubeconfigs and tokens`,
      ),
    ),
    ...when(version === undefined, () =>
      step(
        `the cluster's settings are unreadable: append its ClusterConfiguration to ${configFile}, after a line ---, and let its endpoint lead to this host alone`,
        read,
      ),
    ),
    ...when(encryptionFile, () =>
      step(
        'check that the API server can decrypt the objects',
        sh`etcdkit verify ${argument(restoredDir)} ${option('encryption-config', encryptionFile)}`,
      ),
    ),
  ];
}

/** kubeadm writes through the endpoint, so it would change a cluster that still serves there. Without data, it founds one. */
function planStart({ keptEndpoint, configFile, dataDir }: NewNode): Step {
  const text = 'start the control plane; this also labels and taints the node';
  const init = sh`test -d ${argument(`${dataDir}/member`)} && kubeadm init ${option('config', configFile)}`;
  if (keptEndpoint === undefined) return step(text, init);
  return step(`let ${keptEndpoint} lead to this host alone, and ${text}`, ifSilent(keptEndpoint, init));
}

/** Returns a command that fails if an API server answers at the endpoint, and otherwise runs `command`. */
function ifSilent(endpoint: string, command: ShellText): ShellText {
  const probe = sh`curl -gks -m ${PROBE_SECONDS} --noproxy '*' -o /dev/null ${argument(`https://${endpoint}/livez`)}`;
  return sh`hash curl && if ${probe}; then echo 'an API server still answers at the endpoint' >&2; false; else ${command}; fi`;
}
