/** The options of `k8s deleted`, and its library function. */
import type { Incident } from './deleted.ts';
import { parseSince } from '../../replay/until-text.ts';
import { callListing } from '../../ui/old-call.ts';
import type { Flags } from '../../ui/flags.ts';
import { OBJECT_OPERANDS, objectsOptions } from './flags.ts';
import type { DamageOptions, OptionsOf } from '../../ui/options.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const K8S_DELETED_FLAGS = {
  since: {
    kind: 'text',
    also: ['Date'],
    text: 'List only deletions since this time, such as 1h or "2026-03-02 09:00"',
  },
  namespace: SHARED_FLAGS.namespace,
  'all-namespaces': SHARED_FLAGS['all-namespaces'],
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

const FLAGS = { ...K8S_DELETED_FLAGS, kind: OBJECT_OPERANDS.kind };

/** The options of {@link k8sDeleted}. */
export type K8sDeletedOptions = OptionsOf<typeof FLAGS> & DamageOptions;

/** Yields the deletions since the last compaction, grouped into incidents, oldest first. Throws like `k8sGet`. */
export function k8sDeleted(input: string, options: K8sDeletedOptions = {}): AsyncIterable<Incident> {
  return callListing({ flags: FLAGS, inputs: [input], options }, async (call, context, { give, sink }) => {
    const { since, kind } = call.flags;
    const sinceMs = since === undefined ? undefined : parseSince(since, context.notice);
    const { findIncidents } = await import('./deleted.ts');
    const { incidents, earlier, compactRevision } = await findIncidents(
      input,
      { ...objectsOptions(call, sink, context), kind, sinceMs },
      context,
    );
    if (earlier)
      context.notice?.(`deletions up to the compaction at revision ${compactRevision} are not listed`);
    for (const incident of incidents) if (!(await give(incident))) return;
  });
}
