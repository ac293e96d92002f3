/** The files with which the API server of a kubeadm host reads a cluster's data: its encryption keys and its CA. */
import { readKeyring } from '../check/keyring-file.ts';
import { type KubeNeeds, listFingerprints } from '../check/kube-needs.ts';
import { ToolError } from '../errors.ts';
import { Keyring } from '../format/kube/encryption.ts';
import { readApiServerPod } from './readers/static-pod.ts';
import type { Root } from './root.ts';

export const PKI_DIRECTORY = '/etc/kubernetes/pki';
/** The files that kubeadm cannot issue again. */
export const PKI_FILES = ['ca', 'front-proxy-ca', 'etcd/ca']
  .flatMap((name) => [`${name}.crt`, `${name}.key`])
  .concat('sa.key', 'sa.pub');
const CA_FILE = `${PKI_DIRECTORY}/ca.crt`;

/** The keys of an API server. */
export interface ApiServerKeys {
  /** Empty if the server has no usable configuration. */
  keyring: Keyring;
  /** The file, or the reason why there is none, as the subject of a sentence. */
  label: string;
}

/** Returns the path on this machine of the API server's EncryptionConfiguration, if it has one. */
export function findEncryptionFile(root: Root): string | undefined {
  return readApiServerPod(root, { acceptsParked: true })?.path('encryption-provider-config');
}

/** Returns undefined if this host has no API server, also among its stopped pods. */
export function readApiServerKeys(root: Root): ApiServerKeys | undefined {
  if (!readApiServerPod(root, { acceptsParked: true })) return undefined;
  const path = findEncryptionFile(root);
  const none = new Keyring({});
  if (path === undefined)
    return { keyring: none, label: 'the API server, which has no --encryption-provider-config,' };
  try {
    return { keyring: readKeyring(path), label: path };
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    return { keyring: none, label: `the API server, which cannot use its keys (${error.message}),` };
  }
}

/** Returns whether the data is of a cluster with another CA than this host. False if either CA is unknown. */
export function hasOtherCa(root: Root, needs: KubeNeeds | null | undefined): boolean {
  const wanted = needs?.caFingerprints ?? [];
  const own = wanted.length > 0 ? listFingerprints(readUnlessDenied(root, CA_FILE)) : [];
  return own.length > 0 && !own.some((fingerprint) => wanted.includes(fingerprint));
}

/** Returns the warning for data that {@link hasOtherCa}. */
export function describeOtherCa(root: Root): string {
  return `the cluster had another CA than ${root.resolve(CA_FILE)}, so its kubeconfigs, nodes and tokens will be rejected; to put the old one back, see "etcdkit runbook all-members-gone"`;
}

function readUnlessDenied(root: Root, path: string): string {
  try {
    return root.read(path) ?? '';
  } catch (error) {
    if (error instanceof ToolError) return '';
    throw error;
  }
}
