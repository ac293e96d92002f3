/** The flags and operands that the `k8s` commands share. */
import type { Flags } from '../../ui/flags.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const SELECTION_FLAGS = {
  kind: { kind: 'text', position: 1, text: 'Select these kinds' },
  name: { kind: 'text', position: 2, text: 'Select the objects with this name' },
  namespace: SHARED_FLAGS.namespace,
  'all-namespaces': {
    kind: 'boolean',
    short: 'A',
    text: 'Select objects in all namespaces, even with --namespace',
  },
  selector: { kind: 'text', short: 'l', text: 'Select objects by their labels, such as app=web,tier!=cache' },
} as const satisfies Flags;

export const SELECTION_HELP =
  'KIND is written as for kubectl: pods, po, deploy,svc, widgets.example.com, all, or with names secret/db,cm/app. Without -n, all namespaces are selected.';

export const MISSING_FROM_FLAG = {
  'missing-from': { kind: 'text', text: 'Select only the objects that this newer backup or member lacks' },
} as const satisfies Flags;

export const REVISION_FLAGS = {
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  backups: SHARED_FLAGS.backups,
} as const satisfies Flags;

export const REGISTRY_FLAGS = {
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;
