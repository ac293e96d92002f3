/** Field selectors, as `kubectl --field-selector` takes them. Source: "Field Selectors" in the Kubernetes documentation. */
import { UsageError } from '../../errors.ts';
import { type JsonObject, stringifyJson } from '../proto/json-ids.ts';
import { countAt, textAt, valueAt } from './members.ts';

type ReadField = (object: JsonObject) => string;

const REFERENCE_FIELDS = ['kind', 'namespace', 'name', 'uid', 'apiVersion', 'resourceVersion', 'fieldPath'];

/** The selectable fields of each resource, besides the name and the namespace. */
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  'certificatesigningrequests.certificates.k8s.io': ['spec.signerName'],
  events: [
    ...REFERENCE_FIELDS.map((name) => `involvedObject.${name}`),
    'reason',
    'reportingComponent',
    'source',
    'type',
  ],
  'jobs.batch': ['status.successful'],
  namespaces: ['status.phase'],
  nodes: ['spec.unschedulable'],
  pods: [
    'spec.hostNetwork',
    'spec.nodeName',
    'spec.restartPolicy',
    'spec.schedulerName',
    'spec.serviceAccountName',
    'status.nominatedNodeName',
    'status.phase',
    'status.podIP',
  ],
  'replicasets.apps': ['status.replicas'],
  replicationcontrollers: ['status.replicas'],
  'resourceslices.resource.k8s.io': ['spec.driver', 'spec.nodeName'],
  secrets: ['type'],
  services: ['spec.clusterIP', 'spec.type'],
};

/** Built-in fields that are not the text at their path. */
const READERS: Readonly<Record<string, ReadField>> = {
  source: (event) => textAt(event, 'source.component') || textAt(event, 'reportingComponent'),
  'spec.hostNetwork': (pod) => String(valueAt(pod, 'spec.hostNetwork') === true),
  'spec.unschedulable': (node) => String(valueAt(node, 'spec.unschedulable') === true),
  'status.replicas': (set) => String(countAt(set, 'status.replicas')),
  'status.successful': (job) => String(countAt(job, 'status.succeeded')),
};

/** A backslash escapes a comma or an equals sign in a value. */
const TERM = /(?:\\.|[^,])+/g;
const REQUIREMENT = /^([^!=]+)(!=|==?)(.*)$/;

interface FieldOwner {
  /** Qualified name of the resource. */
  resource: string;
  /** The fields that the definition of a custom resource adds. */
  customFields: readonly string[];
}

/** Returns a function that tests an object. Throws `usage` for invalid text, and for a field that is not selectable. */
export function parseFieldSelector(text: string, owner: FieldOwner): (object: JsonObject) => boolean {
  const tests = (text.match(TERM) ?? []).map((term) => {
    const [, field, operator, escaped = ''] = REQUIREMENT.exec(term) ?? [];
    if (field === undefined) throw new UsageError('usage', `${JSON.stringify(term)} is not a field selector`);
    const read = chooseReader(field, owner);
    const value = escaped.replaceAll(/\\(.)/g, '$1');
    return (object: JsonObject): boolean => (read(object) === value) === (operator !== '!=');
  });
  return (object) => tests.every((test) => test(object));
}

function chooseReader(field: string, { resource, customFields }: FieldOwner): ReadField {
  const builtIn = Object.hasOwn(FIELDS, resource) ? FIELDS[resource]! : [];
  if (builtIn.includes(field) && READERS[field]) return READERS[field];
  if (!['metadata.name', 'metadata.namespace', ...builtIn, ...customFields].includes(field))
    throw new UsageError('usage', `field label not supported: ${field}`);
  return (object) => {
    const value = valueAt(object, field) ?? '';
    return typeof value === 'string' ? value : stringifyJson(value);
  };
}
