/** The columns of Services and Ingresses. */
import type { JsonObject } from '../../proto/json-ids.ts';
import { countAt, itemsAt, textAt, textsAt } from '../members.ts';
import {
  AGE_COLUMN,
  computedColumn,
  joinFirst,
  labelsColumn,
  NAME_COLUMN,
  NONE,
  type TableColumn,
  textColumn,
  wideColumns,
} from './cells.ts';

const HOSTS_SHOWN = 3;

function listBalancers(object: JsonObject): string[] {
  const points = itemsAt(object, 'status.loadBalancer.ingress');
  const addresses = points.map((point) => textAt(point, 'ip') || textAt(point, 'hostname'));
  return [...new Set(addresses.filter((address) => address !== ''))].sort();
}

function describeExternalAddresses(service: JsonObject): string {
  const type = textAt(service, 'spec.type');
  const own = textsAt(service, 'spec.externalIPs');
  if (type === 'ExternalName') return textAt(service, 'spec.externalName');
  if (type === 'LoadBalancer') return [...listBalancers(service), ...own].join(',') || '<pending>';
  return own.join(',') || NONE;
}

function describePort(port: JsonObject): string {
  const nodePort = countAt(port, 'nodePort');
  return `${countAt(port, 'port')}${nodePort > 0 ? `:${nodePort}` : ''}/${textAt(port, 'protocol')}`;
}

function describeHosts(ingress: JsonObject): string {
  const hosts = itemsAt(ingress, 'spec.rules').flatMap((rule) => textAt(rule, 'host') || []);
  return joinFirst(hosts, HOSTS_SHOWN, ',') || '*';
}

/** The columns by the qualified name of the resource. */
export const NETWORK_COLUMNS: Readonly<Record<string, readonly TableColumn[]>> = {
  'ingresses.networking.k8s.io': [
    NAME_COLUMN,
    textColumn('Class', 'spec.ingressClassName', NONE),
    computedColumn('Hosts', describeHosts),
    computedColumn('Address', (ingress) => listBalancers(ingress).join(',')),
    computedColumn('Ports', (ingress) => (itemsAt(ingress, 'spec.tls').length > 0 ? '80, 443' : '80')),
    AGE_COLUMN,
  ],
  services: [
    NAME_COLUMN,
    textColumn('Type', 'spec.type'),
    textColumn('Cluster-IP', 'spec.clusterIP', NONE),
    computedColumn('External-IP', describeExternalAddresses),
    computedColumn(
      'Port(s)',
      (service) => itemsAt(service, 'spec.ports').map(describePort).join(',') || NONE,
    ),
    AGE_COLUMN,
    ...wideColumns(labelsColumn('Selector', 'spec.selector')),
  ],
};
