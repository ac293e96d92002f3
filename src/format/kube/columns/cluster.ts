/** The columns of Nodes, Events, Namespaces, ConfigMaps and Secrets. */
import type { JsonObject } from '../../proto/json-ids.ts';
import { countAt, itemsAt, membersOf, textAt, valueAt } from '../members.ts';
import {
  AGE_COLUMN,
  computedColumn,
  findCondition,
  formatAge,
  hasCondition,
  NAME_COLUMN,
  NONE,
  readMark,
  type TableColumn,
  textColumn,
  UNKNOWN,
  wideColumns,
} from './cells.ts';

const ROLE_PREFIX = 'node-role.kubernetes.io/';

function describeNode(node: JsonObject): string {
  const readiness = hasCondition(node, 'Ready') ? 'Ready' : 'NotReady';
  const suffix = valueAt(node, 'spec.unschedulable') === true ? ',SchedulingDisabled' : '';
  return (findCondition(node, 'Ready') ? readiness : 'Unknown') + suffix;
}

function describeRoles(node: JsonObject): string {
  const labels = Object.keys(membersOf(valueAt(node, 'metadata.labels')));
  const named = labels
    .filter((label) => label.startsWith(ROLE_PREFIX))
    .map((label) => label.slice(ROLE_PREFIX.length));
  const roles = new Set([...named, readMark(node, 'labels', 'kubernetes.io/role') ?? '']);
  roles.delete('');
  return [...roles].sort().join(',') || NONE;
}

function addressColumn(name: string, type: string): TableColumn {
  return computedColumn(name, (node) => {
    const found = itemsAt(node, 'status.addresses').find((address) => address['type'] === type);
    return textAt(found, 'address') || NONE;
  });
}

/** Returns a column with the age of the first of these times that is set. */
function seenColumn(name: string, ...paths: string[]): TableColumn {
  return computedColumn(name, (event, nowMs) =>
    formatAge(paths.map((path) => textAt(event, path)).find((time) => time !== '') ?? '', nowMs),
  );
}

function describeSubject({ involvedObject }: JsonObject): string {
  const name = textAt(involvedObject, 'name');
  return textAt(involvedObject, 'kind').toLowerCase() + (name && `/${name}`);
}

function describeSource(event: JsonObject): string {
  const component = textAt(event, 'source.component') || textAt(event, 'reportingComponent');
  const host = textAt(event, 'source.host') || textAt(event, 'reportingInstance');
  return component + (host && `, ${host}`);
}

const DATA_COLUMN = computedColumn(
  'Data',
  ({ data, binaryData }) => Object.keys({ ...membersOf(data), ...membersOf(binaryData) }).length,
);

/** The columns by the qualified name of the resource. */
export const CLUSTER_COLUMNS: Readonly<Record<string, readonly TableColumn[]>> = {
  configmaps: [NAME_COLUMN, DATA_COLUMN, AGE_COLUMN],
  events: [
    seenColumn('Last Seen', 'series.lastObservedTime', 'lastTimestamp', 'firstTimestamp', 'eventTime'),
    textColumn('Type', 'type'),
    textColumn('Reason', 'reason'),
    computedColumn('Object', describeSubject),
    ...wideColumns(
      textColumn('Subobject', 'involvedObject.fieldPath'),
      computedColumn('Source', describeSource),
    ),
    computedColumn('Message', (event) => textAt(event, 'message').trim()),
    ...wideColumns(
      seenColumn('First Seen', 'firstTimestamp', 'eventTime'),
      computedColumn('Count', (event) => countAt(event, 'series.count') || countAt(event, 'count') || 1),
      NAME_COLUMN,
    ),
  ],
  namespaces: [NAME_COLUMN, textColumn('Status', 'status.phase'), AGE_COLUMN],
  nodes: [
    NAME_COLUMN,
    computedColumn('Status', describeNode),
    computedColumn('Roles', describeRoles),
    AGE_COLUMN,
    textColumn('Version', 'status.nodeInfo.kubeletVersion'),
    ...wideColumns(
      addressColumn('Internal-IP', 'InternalIP'),
      addressColumn('External-IP', 'ExternalIP'),
      textColumn('OS-Image', 'status.nodeInfo.osImage', UNKNOWN),
      textColumn('Kernel-Version', 'status.nodeInfo.kernelVersion', UNKNOWN),
      textColumn('Container-Runtime', 'status.nodeInfo.containerRuntimeVersion', UNKNOWN),
    ),
  ],
  secrets: [NAME_COLUMN, textColumn('Type', 'type'), DATA_COLUMN, AGE_COLUMN],
};
