/** Compares what restored Kubernetes data needs with the control plane of this host. */
import { describeUnusableKeys, type KubeNeeds } from '../../../check/kube-needs.ts';
import { ToolError } from '../../../errors.ts';
import { describeOtherCa, hasOtherCa, readApiServerKeys } from '../../../host/api-server-files.ts';
import { Root } from '../../../host/root.ts';

/** Returns the warnings. Only the names of the keys are compared; `member install` also tries them. */
export function compareWithHost(needs: KubeNeeds, rootPath: string | undefined): string[] {
  const root = new Root(rootPath);
  return [...listMissingKeys(needs, root), ...(hasOtherCa(root, needs) ? [describeOtherCa(root)] : [])];
}

function listMissingKeys({ encryptionKeys }: KubeNeeds, root: Root): string[] {
  try {
    const own = readApiServerKeys(root);
    if (!own) return [];
    const missing = encryptionKeys.filter(({ provider, name }) => !own.keyring.has(provider, name));
    return describeUnusableKeys(
      missing.map((key) => ({ ...key, status: 'missing' })),
      own.label,
    ).map((sentence) => `${sentence}; add it on every host before you stop a member`);
  } catch (error) {
    // A restore must also work for a user who may not read the manifests.
    if (error instanceof ToolError) return [];
    throw error;
  }
}
