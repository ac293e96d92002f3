/** Names what an object lacks after its manifest was applied, because the API server treats it as a new object. */
import { itemsAt, membersOf, textAt, textsAt } from '../../format/kube/members.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import type { StoredObject } from '../../inspect/kube/objects.ts';

/** A part of an object that does not come back with its manifest. */
export interface LostPart {
  /** The key in etcd. */
  key: string;
  /** `addresses` are assigned anew, and `tokens` stay invalid. The `owners` and the `status` are dropped. */
  part: 'addresses' | 'tokens' | 'owners' | 'status';
  /** The old addresses, the owners, or the fields of the status. */
  oldValues: string[];
}

/** The consequence of each difference, for the operator. */
export const DIFFERENCE_TEXTS: Readonly<Record<LostPart['part'], string>> = {
  addresses: 'a Service gets new addresses, unless you put its clusterIP into the manifest',
  tokens:
    'the old tokens of a ServiceAccount stay invalid, so restart the Pods and renew the logins that use them',
  owners: 'an object loses its owners, so it is no longer deleted with them',
  status: 'a custom resource loses its status, unless a controller rebuilds that',
};

export function listDifferences(
  object: JsonObject,
  { key, place: { kind } }: Pick<StoredObject, 'key' | 'place'>,
): LostPart[] {
  const isToken = kind === 'Secret' && object['type'] === 'kubernetes.io/service-account-token';
  const owners = itemsAt(object, 'metadata.ownerReferences');
  const candidates: LostPart[] = [
    { key, part: 'addresses', oldValues: kind === 'Service' ? listAddresses(object) : [] },
    {
      key,
      part: 'owners',
      oldValues: owners.map((owner) => `${textAt(owner, 'kind')}/${textAt(owner, 'name')}`),
    },
    // The cluster has a controller for the status of each built-in kind.
    { key, part: 'status', oldValues: kind === undefined ? Object.keys(membersOf(object['status'])) : [] },
  ];
  const differences = candidates.filter(({ oldValues }) => oldValues.length > 0);
  if (isToken || kind === 'ServiceAccount') differences.push({ key, part: 'tokens', oldValues: [] });
  return differences;
}

function listAddresses(service: JsonObject): string[] {
  const internal = [textAt(service, 'spec.clusterIP'), ...textsAt(service, 'spec.clusterIPs')];
  const external = itemsAt(service, 'status.loadBalancer.ingress').map(
    (ingress) => textAt(ingress, 'ip') || textAt(ingress, 'hostname'),
  );
  return [...new Set([...internal, ...external])].filter((address) => address !== '' && address !== 'None');
}
