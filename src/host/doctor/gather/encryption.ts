/** Checks that the API server of this host can decrypt the Secrets of a member that serves. */
import { describeUnusableKeys } from '../../../check/kube-needs.ts';
import { KeyCounts } from '../../../check/kube-tally.ts';
import { prefixRange } from '../../../client/kv.ts';
import { rangePages } from '../../../client/range-pages.ts';
import { withClient } from '../../../client/with-client.ts';
import type { Context } from '../../../context.ts';
import { REGISTRY_PREFIX, registryRoot } from '../../../format/kube/registry.ts';
import { keyValue } from '../../../format/proto/mvccpb.ts';
import { rangeRequest } from '../../../format/proto/rpcpb.ts';
import { readApiServerKeys } from '../../api-server-files.ts';
import { hostConnectionOf, readPairFiles } from '../../certificates.ts';
import type { DoctorFacts } from '../facts.ts';
import type { Host } from '../../host.ts';
import { readApiServerPod } from '../../readers/static-pod.ts';

/** Adds a warning for each unusable key. It reads through the API, in pages, since the file of a running member changes. */
export async function addUnusableKeys(facts: DoctorFacts, host: Host, { signal }: Context): Promise<void> {
  const pod = readApiServerPod(host.root);
  if (!pod) return;
  const { keyring, label } = readApiServerKeys(host.root)!;
  const counts = new KeyCounts(keyring);
  const secrets = prefixRange(`${registryRoot(pod.flag('etcd-prefix') ?? REGISTRY_PREFIX)}secrets/`);
  const request = { ...rangeRequest.decode(new Uint8Array()), ...secrets, serializable: true };
  await withClient(hostConnectionOf(host, await readPairFiles(host)), signal, async (client) => {
    for await (const { kvs } of rangePages((page) => client.call('Range', page), request))
      for (const { key, value } of kvs.map((bytes) => keyValue.decode(bytes))) counts.add(key, value);
  });
  const proof = describeUnusableKeys(counts.list(), label);
  if (proof.length > 0) facts.local.push({ id: 'encryption-key', level: 'warning', proof });
}
