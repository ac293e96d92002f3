/** The columns of Pods. Their status is the most urgent state of any container, and otherwise the phase. */
import type { JsonObject } from '../../proto/json-ids.ts';
import { countAt, itemsAt, textAt, valueAt } from '../members.ts';
import {
  AGE_COLUMN,
  computedColumn,
  findCondition,
  formatAge,
  hasCondition,
  isTerminating,
  NAME_COLUMN,
  NONE,
  type TableColumn,
  textColumn,
  wideColumns,
} from './cells.ts';

/** Returns the names of the init containers that keep running. */
function listSidecars(pod: JsonObject): string[] {
  const sidecars = itemsAt(pod, 'spec.initContainers').filter(
    ({ restartPolicy }) => restartPolicy === 'Always',
  );
  return sidecars.map((container) => textAt(container, 'name'));
}

const hasEnded = (status: JsonObject): boolean => valueAt(status, 'state.terminated') !== undefined;
const hasSucceeded = (status: JsonObject): boolean =>
  hasEnded(status) && countAt(status, 'state.terminated.exitCode') === 0;
const isServing = (status: JsonObject): boolean =>
  status['ready'] === true && valueAt(status, 'state.running') !== undefined;

/** The statuses of the containers that a Pod has reached. */
interface Startup {
  /** The init containers, up to and including the first that is not done. */
  reached: JsonObject[];
  /** The sidecars among them. */
  sidecars: JsonObject[];
  /** Whether the last of `reached` is not done. */
  isBlocked: boolean;
  /** The ordinary containers. Undefined until the Pod is initialized. */
  main: JsonObject[] | undefined;
}

function readStartup(pod: JsonObject): Startup {
  const names = new Set(listSidecars(pod));
  const isSidecar = (status: JsonObject): boolean => names.has(textAt(status, 'name'));
  const isDone = (status: JsonObject): boolean =>
    hasSucceeded(status) || (isSidecar(status) && status['started'] === true);
  const statuses = itemsAt(pod, 'status.initContainerStatuses');
  const blockedAt = statuses.findIndex((status) => !isDone(status));
  const isBlocked = blockedAt >= 0;
  const reached = isBlocked ? statuses.slice(0, blockedAt + 1) : statuses;
  const isInitialized = !isBlocked || hasCondition(pod, 'Initialized');
  const main = isInitialized ? itemsAt(pod, 'status.containerStatuses') : undefined;
  return { reached, sidecars: reached.filter(isSidecar), isBlocked, main };
}

/** Returns why a container has ended or waits, or the empty string. */
function describeContainer(status: JsonObject): string {
  if (!hasEnded(status)) return textAt(status, 'state.waiting.reason');
  const ending = valueAt(status, 'state.terminated');
  const signal = countAt(ending, 'signal');
  return (
    textAt(ending, 'reason') ||
    (signal === 0 ? `ExitCode:${countAt(ending, 'exitCode')}` : `Signal:${signal}`)
  );
}

function describeInitialization(pod: JsonObject, reached: readonly JsonObject[]): string {
  const reason = describeContainer(reached.at(-1)!);
  if (reason !== '' && reason !== 'PodInitializing') return `Init:${reason}`;
  return `Init:${reached.length - 1}/${itemsAt(pod, 'spec.initContainers').length}`;
}

function describeStatus(pod: JsonObject): string {
  const phase = textAt(pod, 'status.phase');
  const reason = textAt(pod, 'status.reason');
  if (isTerminating(pod) && reason === 'NodeLost') return 'Unknown';
  if (isTerminating(pod) && phase !== 'Succeeded' && phase !== 'Failed') return 'Terminating';
  const { reached, isBlocked, main = [] } = readStartup(pod);
  const problem = main.map(describeContainer).find((text) => text !== '');
  if (problem === 'Completed' && main.some(isServing))
    return hasCondition(pod, 'Ready') ? 'Running' : 'NotReady';
  if (problem !== undefined) return problem;
  if (isBlocked) return describeInitialization(pod, reached);
  const isGated = findCondition(pod, 'PodScheduled')?.['reason'] === 'SchedulingGated';
  return isGated ? 'SchedulingGated' : reason || phase;
}

function describeReadiness(pod: JsonObject): string {
  const { sidecars, main = [] } = readStartup(pod);
  const readySidecars = sidecars.filter(
    (status) => status['started'] && status['ready'] && !hasSucceeded(status),
  );
  const totalCount = itemsAt(pod, 'spec.containers').length + listSidecars(pod).length;
  return `${readySidecars.length + main.filter(isServing).length}/${totalCount}`;
}

function describeRestarts(pod: JsonObject, nowMs: number): string {
  const { reached, sidecars, main } = readStartup(pod);
  const counted = main ? [...sidecars, ...main] : reached;
  const count = counted.reduce((sum, status) => sum + countAt(status, 'restartCount'), 0);
  const times = counted.map((status) => textAt(status, 'lastState.terminated.finishedAt'));
  const lastTime = times.sort().at(-1);
  return count > 0 && lastTime ? `${count} (${formatAge(lastTime, nowMs)} ago)` : String(count);
}

function describeGates(pod: JsonObject): string {
  const gates = itemsAt(pod, 'spec.readinessGates');
  // The first condition of a type counts.
  const conditions = itemsAt(pod, 'status.conditions').toReversed();
  const statuses = new Map(conditions.map(({ type, status }) => [type, status]));
  const passed = gates.filter((gate) => statuses.get(textAt(gate, 'conditionType')) === 'True');
  return gates.length === 0 ? NONE : `${passed.length}/${gates.length}`;
}

export const POD_COLUMNS: readonly TableColumn[] = [
  NAME_COLUMN,
  computedColumn('Ready', describeReadiness),
  computedColumn('Status', describeStatus),
  computedColumn('Restarts', describeRestarts),
  AGE_COLUMN,
  ...wideColumns(
    textColumn('IP', 'status.podIP', NONE),
    textColumn('Node', 'spec.nodeName', NONE),
    textColumn('Nominated Node', 'status.nominatedNodeName', NONE),
    computedColumn('Readiness Gates', describeGates),
  ),
];
