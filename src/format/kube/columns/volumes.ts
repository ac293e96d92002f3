/** The columns of volumes, claims and storage classes. */
import type { JsonObject } from '../../proto/json-ids.ts';
import { textAt, textsAt } from '../members.ts';
import {
  AGE_COLUMN,
  computedColumn,
  isTerminating,
  NAME_COLUMN,
  readMark,
  type TableColumn,
  textColumn,
  wideColumns,
} from './cells.ts';

const UNSET = '<unset>';
const ACCESS_MODES = {
  ReadWriteOnce: 'RWO',
  ReadOnlyMany: 'ROX',
  ReadWriteMany: 'RWX',
  ReadWriteOncePod: 'RWOP',
};
const DEFAULT_CLASS_MARKS = [
  'storageclass.kubernetes.io/is-default-class',
  'storageclass.beta.kubernetes.io/is-default-class',
];

function modesColumn(path: string): TableColumn {
  return computedColumn('Access Modes', (object) => {
    const modes = Object.entries(ACCESS_MODES).filter(([mode]) => textsAt(object, path).includes(mode));
    return modes.map(([, short]) => short).join(',');
  });
}

/** Returns a column that is empty until the claim names a volume. */
function ifBound(column: TableColumn): TableColumn {
  return { ...column, read: (claim, nowMs) => textAt(claim, 'spec.volumeName') && column.read(claim, nowMs) };
}

const STATUS_COLUMN = computedColumn('Status', (object) =>
  isTerminating(object) ? 'Terminating' : textAt(object, 'status.phase'),
);

const CLASS_COLUMNS = [
  computedColumn(
    'StorageClass',
    (object) =>
      readMark(object, 'annotations', 'volume.beta.kubernetes.io/storage-class') ??
      textAt(object, 'spec.storageClassName'),
  ),
  textColumn('VolumeAttributesClass', 'spec.volumeAttributesClassName', UNSET),
];

const LAST_COLUMNS = [AGE_COLUMN, ...wideColumns(textColumn('VolumeMode', 'spec.volumeMode', UNSET))];

function describeClaim(volume: JsonObject): string {
  const name = textAt(volume, 'spec.claimRef.name');
  return name && `${textAt(volume, 'spec.claimRef.namespace')}/${name}`;
}

function describeClassName(storageClass: JsonObject): string {
  const isDefault = DEFAULT_CLASS_MARKS.some(
    (mark) => readMark(storageClass, 'annotations', mark) === 'true',
  );
  return textAt(storageClass, 'metadata.name') + (isDefault ? ' (default)' : '');
}

/** The columns by the qualified name of the resource. */
export const VOLUME_COLUMNS: Readonly<Record<string, readonly TableColumn[]>> = {
  persistentvolumeclaims: [
    NAME_COLUMN,
    STATUS_COLUMN,
    textColumn('Volume', 'spec.volumeName'),
    ifBound(textColumn('Capacity', 'status.capacity.storage', '0')),
    ifBound(modesColumn('status.accessModes')),
    ...CLASS_COLUMNS,
    ...LAST_COLUMNS,
  ],
  persistentvolumes: [
    NAME_COLUMN,
    textColumn('Capacity', 'spec.capacity.storage', '0'),
    modesColumn('spec.accessModes'),
    textColumn('Reclaim Policy', 'spec.persistentVolumeReclaimPolicy'),
    STATUS_COLUMN,
    computedColumn('Claim', describeClaim),
    ...CLASS_COLUMNS,
    textColumn('Reason', 'status.reason'),
    ...LAST_COLUMNS,
  ],
  'storageclasses.storage.k8s.io': [
    { ...NAME_COLUMN, read: describeClassName },
    textColumn('Provisioner', 'provisioner'),
    textColumn('ReclaimPolicy', 'reclaimPolicy', 'Delete'),
    textColumn('VolumeBindingMode', 'volumeBindingMode', 'Immediate'),
    computedColumn('AllowVolumeExpansion', ({ allowVolumeExpansion }) => allowVolumeExpansion === true),
    AGE_COLUMN,
  ],
};
