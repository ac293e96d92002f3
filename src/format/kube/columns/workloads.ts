/** The columns of the resources that run Pods. */
import type { JsonObject } from '../../proto/json-ids.ts';
import { countAt, itemsAt, textAt, valueAt } from '../members.ts';
import {
  AGE_COLUMN,
  computedColumn,
  countColumn,
  formatAge,
  formatLabelSelector,
  hasCondition,
  isTerminating,
  joinFirst,
  labelsColumn,
  NAME_COLUMN,
  NONE,
  type TableColumn,
  textColumn,
  UNKNOWN,
  wideColumns,
} from './cells.ts';

/** Returns the wide columns for the `template` and the `selector` below a path. */
function templateColumns(path: string): TableColumn[] {
  const join = (object: JsonObject, field: string): string =>
    itemsAt(object, `${path}.template.spec.containers`)
      .map((container) => textAt(container, field))
      .join(',');
  return wideColumns(
    computedColumn('Containers', (object) => join(object, 'name')),
    computedColumn('Images', (object) => join(object, 'image')),
    computedColumn('Selector', (object) => formatLabelSelector(valueAt(object, `${path}.selector`))),
  );
}

const CONTAINER_COLUMNS = templateColumns('spec').slice(0, -1);

const READY_COLUMN = computedColumn(
  'Ready',
  (object) => `${countAt(object, 'status.readyReplicas')}/${countAt(object, 'spec.replicas')}`,
);

const REPLICA_COLUMNS = [
  NAME_COLUMN,
  countColumn('Desired', 'spec.replicas'),
  countColumn('Current', 'status.replicas'),
  countColumn('Ready', 'status.readyReplicas'),
  AGE_COLUMN,
];

function describeJob(job: JsonObject): string {
  const findFirst = (...types: string[]): string | undefined => types.find((type) => hasCondition(job, type));
  const ending = findFirst('Complete', 'Failed') ?? (isTerminating(job) ? 'Terminating' : undefined);
  return ending ?? findFirst('Suspended', 'FailureTarget', 'SuccessCriteriaMet') ?? 'Running';
}

function describeCompletions(job: JsonObject): string {
  const succeeded = countAt(job, 'status.succeeded');
  if (valueAt(job, 'spec.completions') !== undefined)
    return `${succeeded}/${countAt(job, 'spec.completions')}`;
  const parallelism = countAt(job, 'spec.parallelism');
  return `${succeeded}/1${parallelism > 1 ? ` of ${parallelism}` : ''}`;
}

function describeDuration(job: JsonObject, nowMs: number): string {
  const start = textAt(job, 'status.startTime');
  return start && formatAge(start, Date.parse(textAt(job, 'status.completionTime')) || nowMs);
}

function describeLastSchedule(cronJob: JsonObject, nowMs: number): string {
  const time = textAt(cronJob, 'status.lastScheduleTime');
  return time === '' ? NONE : formatAge(time, nowMs);
}

/** Returns the current and the target value of one metric of an autoscaler in `autoscaling/v2`. */
function describeMetric(metric: JsonObject, status: JsonObject | undefined): string {
  const source = textAt(metric, 'type').replace(/^./, (letter) => letter.toLowerCase());
  const target = valueAt(metric, `${source}.target`);
  const current = valueAt(status, `${source}.current`);
  const resource = textAt(metric, `${source}.name`);
  const label = resource && `${resource}: `;
  const compare = (field: string): string =>
    `${label}${textAt(current, field) || UNKNOWN}/${textAt(target, field)}`;
  if (textAt(target, 'averageValue') !== '')
    return compare('averageValue') + (source === 'external' || source === 'object' ? ' (avg)' : '');
  if (resource === '') return compare('value');
  const isMeasured = valueAt(current, 'averageUtilization') !== undefined;
  const used = isMeasured ? `${countAt(current, 'averageUtilization')}%` : UNKNOWN;
  return `${label}${used}/${countAt(target, 'averageUtilization')}%`;
}

function describeTargets(autoscaler: JsonObject): string {
  if (autoscaler['apiVersion'] !== 'autoscaling/v2') return UNKNOWN;
  const statuses = itemsAt(autoscaler, 'status.currentMetrics');
  const metrics = itemsAt(autoscaler, 'spec.metrics').map((metric, at) =>
    describeMetric(metric, statuses[at]),
  );
  return joinFirst(metrics, 2, ', ') || NONE;
}

/** The columns by the qualified name of the resource. */
export const WORKLOAD_COLUMNS: Readonly<Record<string, readonly TableColumn[]>> = {
  'cronjobs.batch': [
    NAME_COLUMN,
    textColumn('Schedule', 'spec.schedule'),
    textColumn('Timezone', 'spec.timeZone', NONE),
    computedColumn('Suspend', (cronJob) => (valueAt(cronJob, 'spec.suspend') === true ? 'True' : 'False')),
    computedColumn('Active', (cronJob) => itemsAt(cronJob, 'status.active').length),
    computedColumn('Last Schedule', describeLastSchedule),
    AGE_COLUMN,
    ...templateColumns('spec.jobTemplate.spec'),
  ],
  'daemonsets.apps': [
    NAME_COLUMN,
    countColumn('Desired', 'status.desiredNumberScheduled'),
    countColumn('Current', 'status.currentNumberScheduled'),
    countColumn('Ready', 'status.numberReady'),
    countColumn('Up-to-date', 'status.updatedNumberScheduled'),
    countColumn('Available', 'status.numberAvailable'),
    labelsColumn('Node Selector', 'spec.template.spec.nodeSelector'),
    AGE_COLUMN,
    ...templateColumns('spec'),
  ],
  'deployments.apps': [
    NAME_COLUMN,
    READY_COLUMN,
    countColumn('Up-to-date', 'status.updatedReplicas'),
    countColumn('Available', 'status.availableReplicas'),
    AGE_COLUMN,
    ...templateColumns('spec'),
  ],
  'horizontalpodautoscalers.autoscaling': [
    NAME_COLUMN,
    computedColumn('Reference', (autoscaler) =>
      ['kind', 'name'].map((field) => textAt(autoscaler, `spec.scaleTargetRef.${field}`)).join('/'),
    ),
    computedColumn('Targets', describeTargets),
    countColumn('MinPods', 'spec.minReplicas'),
    countColumn('MaxPods', 'spec.maxReplicas'),
    countColumn('Replicas', 'status.currentReplicas'),
    AGE_COLUMN,
  ],
  'jobs.batch': [
    NAME_COLUMN,
    computedColumn('Status', describeJob),
    computedColumn('Completions', describeCompletions),
    computedColumn('Duration', describeDuration),
    AGE_COLUMN,
    ...templateColumns('spec'),
  ],
  'replicasets.apps': [...REPLICA_COLUMNS, ...templateColumns('spec')],
  replicationcontrollers: [
    ...REPLICA_COLUMNS,
    ...CONTAINER_COLUMNS,
    ...wideColumns(labelsColumn('Selector', 'spec.selector')),
  ],
  'statefulsets.apps': [NAME_COLUMN, READY_COLUMN, AGE_COLUMN, ...CONTAINER_COLUMNS],
};
