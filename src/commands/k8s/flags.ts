/** The flags and operands that the `k8s` commands share. */
import type { Flags } from '../../ui/flags.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const KIND_OPERAND = {
  kind: { kind: 'text', position: 1, text: 'Select these kinds' },
} as const satisfies Flags;

export const REVISION_FLAGS = { rev: SHARED_FLAGS.rev, until: SHARED_FLAGS.until } as const satisfies Flags;

export const REGISTRY_FLAGS = {
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;
