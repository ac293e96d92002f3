/** Compares the source with the entries before a gap in its WAL. `verify` compares only those after the last gap. */
import { fromLatin1 } from '../../bytes/memory/order.ts';
import { ignoreDamage } from '../../errors.ts';
import { isCertainSpan } from '../../member/effective-wal.ts';
import { findAnchors } from '../../state/rebuild/anchors.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import { type AuditCase, findContradiction } from './case.ts';
import type { ProvenSource } from './source.ts';

/** Records a loss for a revision that differs from such an entry. The last anchor of a span ties its entries to revisions. */
export async function auditEarlierSpans(audit: AuditCase, source: ProvenSource): Promise<void> {
  const { ownWals, losses, keys, pacer } = audit;
  for (const one of ownWals)
    for (const span of one.wal.spans().filter(isCertainSpan)) {
      if (span.lastIndex >= source.index) continue;
      const entries = span.entries({ after: 0, upTo: span.commit });
      const anchor = (await findAnchors(source.rows, entries, pacer).catch(ignoreDamage))?.at(-1);
      if (!anchor || anchor.revision <= source.compactRevision) continue;
      const term = span.termAt(anchor.index);
      const schema = { ...source.schema, consistentIndex: anchor.index, term };
      const rows = new AtRevision(source.rows, anchor.revision);
      const found = await findContradiction({ ...source, ...anchor, rows, schema, term }, one, pacer);
      // Leases, users and roles have no history, so other findings can be the effects of later entries.
      if (found?.code !== 'agreement.content') continue;
      const message = `any key may be wrong: ${source.witness!.name} contradicts ${one.name}: ${found.message}`;
      losses.push({ kind: 'values', message });
      if (found.where.key !== undefined) keys.push({ key: fromLatin1(found.where.key), doubt: 'conflict' });
    }
}
