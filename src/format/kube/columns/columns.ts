/**
 * Chooses the columns that `kubectl get` shows for a resource. They are those of kube-apiserver 1.34, and
 * test/oracle/kubectl.test.ts compares the two.
 */
import { type JsonObject, type JsonValue, stringifyJson } from '../../proto/json-ids.ts';
import { compileJsonPath } from '../json-path.ts';
import { countAt, textAt } from '../members.ts';
import { AGE_COLUMN, type TableCell, formatAge, NAME_COLUMN, type TableColumn } from './cells.ts';
import { CLUSTER_COLUMNS } from './cluster.ts';
import { NETWORK_COLUMNS } from './network.ts';
import { POD_COLUMNS } from './pods.ts';
import { VOLUME_COLUMNS } from './volumes.ts';
import { WORKLOAD_COLUMNS } from './workloads.ts';

const BUILT_IN_COLUMNS = new Map(
  Object.entries({
    pods: POD_COLUMNS,
    ...WORKLOAD_COLUMNS,
    ...NETWORK_COLUMNS,
    ...VOLUME_COLUMNS,
    ...CLUSTER_COLUMNS,
  }),
);

/** Converts a value to the cell of a printer column, by the type of the column. A value of another type is left out. */
const CELL_TYPES = new Map<string, (value: JsonValue, nowMs: number) => TableCell>([
  ['string', (value) => (typeof value === 'string' ? value : stringifyJson(value))],
  ['integer', (value) => (isNumeric(value) ? Math.trunc(Number(value)) : null)],
  ['number', (value) => (isNumeric(value) ? Number(value) : null)],
  ['boolean', (value) => (typeof value === 'boolean' ? value : null)],
  ['date', (value, nowMs) => (typeof value === 'string' ? formatAge(value, nowMs) : null)],
]);

const isNumeric = (value: JsonValue): boolean => typeof value === 'number' || typeof value === 'bigint';

/** Returns the columns for a qualified name. `printerColumns` are the `additionalPrinterColumns` of a definition. */
export function chooseColumns(
  resource: string,
  printerColumns: readonly JsonObject[],
): readonly TableColumn[] {
  if (printerColumns.length > 0) return [NAME_COLUMN, ...printerColumns.map(toColumn)];
  return BUILT_IN_COLUMNS.get(resource) ?? [NAME_COLUMN, AGE_COLUMN];
}

function toColumn(definition: JsonObject): TableColumn {
  const type = textAt(definition, 'type');
  const find = compileJsonPath(textAt(definition, 'jsonPath'));
  return {
    name: textAt(definition, 'name'),
    type,
    isWide: countAt(definition, 'priority') > 0,
    read(object, nowMs) {
      const value = find(object) ?? null;
      return value === null ? null : (CELL_TYPES.get(type)?.(value, nowMs) ?? null);
    },
  };
}
