/** Prepares a bare host as the only node of a restored kubeadm cluster: its name, address, files and configuration. */
import { isIP, isIPv6 } from 'node:net';
import { hostname } from 'node:os';
import { join, posix, relative } from 'node:path';
import { isDirectory, isFile } from '../../../base/fs/directory.ts';
import { option } from '../../../base/text/shell.ts';
import type { Context } from '../../../context.ts';
import { INCLUDED_DIRECTORY } from '../../../format/archive/entry-name.ts';
import { MEMBER_DIRECTORY } from '../../../format/datadir.ts';
import { textAt } from '../../../format/kube/members.ts';
import { PKI_DIRECTORY, PKI_FILES } from '../../../host/api-server-files.ts';
import { isBareHost, openRoot } from '../../../host/find.ts';
import { listInterfaces } from '../../../host/machine.ts';
import { KUBELET_KUBECONFIG, type NewNode, planNewNode } from '../../../host/new-node.ts';
import type { Root } from '../../../host/root.ts';
import { OutputFile } from '../../../output/file.ts';
import type { Step } from '../../../base/text/step.ts';
import { readSmallFile } from '../../../base/fs/small-file.ts';
import { decodeEncryptionConfiguration } from '../../../check/keyring-file.ts';
import { type KubeadmCluster, listPathFlags, readKubeadmCluster } from './kubeadm-cluster.ts';
import type { RestoreRequest } from '../request.ts';
import type { RestoreResult } from '../result.ts';

const API_PORT = 6443;
const PEER_PORT = 2380;
const DATA_DIRECTORY = '/var/lib/etcd';
const API_VERSION = 'kubeadm.k8s.io/v1beta4';

interface Identity {
  name: string;
  address: string;
}

/**
 * Writes the configuration for `kubeadm init` beside the members, and returns the steps. Returns undefined unless this host
 * is bare, the data is of kubeadm, and the options ask for no cluster of several hosts.
 */
export async function prepareNewNode(
  result: RestoreResult,
  options: RestoreRequest,
  context: Context,
): Promise<Step[] | undefined> {
  const { target, initialCluster } = options;
  const isForOthers = initialCluster !== undefined && result.members.length > 1;
  if (!('allMembers' in target) || result.dryRun || isForOthers) return undefined;
  const root = openRoot(options.root);
  if (!isBareHost(root)) return undefined;
  const restoredDir = result.members[0]!.dataDir!;
  const keysPath = result.includedPaths.find(
    (path) => decodeEncryptionConfiguration(readSmallFile(path)) !== undefined,
  );
  const cluster = await readKubeadmCluster(restoredDir, keysPath, context);
  if (!cluster) return undefined;

  const { name, address } = chooseIdentity(result, cluster, { root, isGiven: initialCluster !== undefined });
  const { port, ...endpoints } = planEndpoints(cluster, address);
  const dataDir = textAt(cluster.settings, 'etcd.local.dataDir') || DATA_DIRECTORY;
  const configFile = join(target.allMembers, `kubeadm-${result.clusterId!.slice(0, 8)}.yaml`);
  const config = formatConfig(cluster, {
    name,
    address,
    port,
    dataDir,
    isMoved: endpoints.lostEndpoint !== undefined,
  });
  await new OutputFile(configFile, { inputs: [] }, context).writeText(config);
  return planNewNode({
    ...endpoints,
    ...planFiles(result, cluster, { root, from: join(target.allMembers, INCLUDED_DIRECTORY), keysPath }),
    name,
    peerUrl: `https://${withPort(address, PEER_PORT)}`,
    server: withPort(address, port),
    version: textAt(cluster.settings, 'kubernetesVersion') || undefined,
    oldNames: (cluster.nodes.length > 0 ? cluster.nodes : result.trimmedMembers)
      .map((node) => node.name)
      .filter(Boolean),
    configFile,
    restoredDir,
    dataDir: root.resolve(dataDir),
    hasData: isDirectory(root.resolve(join(dataDir, MEMBER_DIRECTORY))),
    isJoined: isFile(root.resolve(KUBELET_KUBECONFIG)),
    restoreFlags: options.acceptLoss ? [option('accept-loss')] : [],
  });
}

const withPort = (address: string, port: number): string =>
  `${isIPv6(address) ? `[${address}]` : address}:${port}`;

function parseEndpoint(text: string): { host: string; port: number } {
  const url = URL.parse(`etcd://${text.replace(/^\w+:\/\//, '')}`);
  return { host: url?.hostname.replaceAll(/[[\]]/g, '') ?? '', port: Number(url?.port) || API_PORT };
}

const listOldAddresses = ({ nodes }: KubeadmCluster): string[] =>
  nodes
    .flatMap(({ server, addresses }) => [parseEndpoint(server).host, ...addresses])
    .filter((text) => isIP(text));

/** Returns the number of leading parts that two addresses share. */
function countCommonParts(address: string, other: string): number {
  const [parts, otherParts] = [address.split(/[.:]/), other.split(/[.:]/)];
  const at = parts.findIndex((part, index) => part !== otherParts[index]);
  return at < 0 ? parts.length : at;
}

/** Takes what `--initial-cluster` gives, or else the host's name, and its address that is closest to an old one. */
function chooseIdentity(
  { members: [member] }: RestoreResult,
  cluster: KubeadmCluster,
  { root, isGiven }: { root: Root; isGiven: boolean },
): Identity {
  const given = parseEndpoint(member!.peerUrls[0]!).host;
  const old = [given, ...listOldAddresses(cluster)];
  const closeness = (address: string): number =>
    Math.max(...old.map((other) => countCommonParts(address, other)));
  const [closest = '127.0.0.1'] = listInterfaces()
    .filter(({ internal, address }) => !internal && !address.startsWith('fe80'))
    .map(({ address }) => address)
    .sort((a, b) => closeness(b) - closeness(a));
  const own = (root.path === '/' ? undefined : root.read('/etc/hostname')?.trim()) ?? hostname();
  return {
    name: isGiven ? member!.name : own.toLowerCase(),
    address: isGiven && isIP(given) ? given : closest,
  };
}

/** The endpoint of a cluster is lost if it is the address of a dead node. A name or another address can be moved. */
function planEndpoints(
  cluster: KubeadmCluster,
  address: string,
): Pick<NewNode, 'keptEndpoint' | 'lostEndpoint'> & { port: number } {
  const configured = textAt(cluster.settings, 'controlPlaneEndpoint');
  const oldServer = cluster.nodes[0]?.server ?? '';
  const { host, port } = parseEndpoint(configured || oldServer);
  const endpoint = host === '' ? undefined : withPort(host, port);
  if (host === address) return { port, keptEndpoint: undefined, lostEndpoint: undefined };
  if (configured === '' || listOldAddresses(cluster).includes(host))
    return { port, keptEndpoint: undefined, lostEndpoint: endpoint };
  return { port: parseEndpoint(oldServer).port, keptEndpoint: endpoint, lostEndpoint: undefined };
}

/** The addons are in the data already, and kubeadm would overwrite their settings. */
function formatConfig(
  { clusterText, kubeletText, settings }: KubeadmCluster,
  { name, address, port, dataDir, isMoved }: Identity & { port: number; dataDir: string; isMoved: boolean },
): string {
  const init = {
    apiVersion: textAt(settings, 'apiVersion') || API_VERSION,
    kind: 'InitConfiguration',
    localAPIEndpoint: { advertiseAddress: address, bindPort: port },
    nodeRegistration: { name, ignorePreflightErrors: [`DirAvailable-${dataDir.replaceAll('/', '-')}`] },
    skipPhases: ['addon'],
  };
  const initText = Object.entries(init).map(([key, value]) => `${key}: ${JSON.stringify(value)}`);
  const endpoint = `controlPlaneEndpoint: ${JSON.stringify(withPort(address, port))}`;
  const movedText = isMoved ? clusterText.replace(/^controlPlaneEndpoint:.*/m, endpoint) : clusterText;
  const documents = [initText.join('\n'), movedText, kubeletText].filter(Boolean);
  return documents.map((text) => `${text.trimEnd()}\n`).join('---\n');
}

/** Selects the files that kubeadm cannot issue, and those that a flag names. Any other would describe the old node. */
function planFiles(
  { includedPaths, kubernetes }: RestoreResult,
  cluster: KubeadmCluster,
  { root, from, keysPath }: { root: Root; from: string; keysPath: string | undefined },
): Pick<NewNode, 'files' | 'missingPaths' | 'encryptionFile'> {
  const toHostPath = (path: string): string => `/${relative(from, path)}`;
  const included = new Set(includedPaths.map(toHostPath));
  const flags = listPathFlags(cluster);
  const keysFile =
    flags.find(({ name }) => name === 'encryption-provider-config')?.path ??
    (keysPath && toHostPath(keysPath));
  const pki = textAt(cluster.settings, 'certificatesDir') || PKI_DIRECTORY;
  const needed = [...PKI_FILES.map((name) => posix.join(pki, name)), ...(keysFile ? [keysFile] : [])];
  const wanted = new Set([...needed, ...flags.map(({ path }) => path)]);
  const needsKeys = (kubernetes?.encryptionKeys.length ?? 0) > 0;
  return {
    files: {
      from,
      to: root.path,
      names: [...wanted].filter((path) => included.has(path)).map((path) => path.slice(1)),
    },
    missingPaths: needed.filter((path) => !included.has(path) && !isFile(root.resolve(path))),
    encryptionFile: needsKeys && keysFile ? root.resolve(keysFile) : undefined,
  };
}
