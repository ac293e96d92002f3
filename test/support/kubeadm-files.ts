/** The files of a kubeadm host's API server, for `hostTree`. */

export const ENCRYPTION_FILE = '/etc/kubernetes/enc/keys.yaml';

/** Returns the manifest, and the encryption configuration if there is one. The pod sees that under another path. */
export function apiServerFiles(config: string | undefined, folder = 'manifests'): Record<string, string> {
  const container = {
    name: 'kube-apiserver',
    image: 'kube-apiserver:v1.34.0',
    command: [
      'kube-apiserver',
      ...(config === undefined ? [] : ['--encryption-provider-config=/enc/keys.yaml']),
    ],
    volumeMounts: [{ name: 'enc', mountPath: '/enc' }],
  };
  const spec = {
    containers: [container],
    volumes: [{ name: 'enc', hostPath: { path: '/etc/kubernetes/enc' } }],
  };
  return {
    [`etc/kubernetes/${folder}/kube-apiserver.yaml`]: JSON.stringify({ apiVersion: 'v1', kind: 'Pod', spec }),
    ...(config !== undefined && { [ENCRYPTION_FILE.slice(1)]: config }),
  };
}
