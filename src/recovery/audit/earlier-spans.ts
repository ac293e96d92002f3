/** Compares the source with the entries before a gap in its WAL. `verify` compares only those after the last gap. */
import { fromLatin1 } from '../../bytes/memory/order.ts';
import { alignmentInputOf, compareContent } from '../../check/agreement/content.ts';
import type { Subject } from '../../check/agreement/subject.ts';
import { type Finding, ignoreDamage } from '../../errors.ts';
import { isCertainSpan } from '../../member/effective-wal.ts';
import { findAnchors } from '../../state/rebuild/anchors.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import type { AuditCase } from './case.ts';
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
      const found = await findWrongRevision({
        file: one.name,
        rows,
        schema,
        wal: one.wal.around(anchor.index),
        pacer,
      }).catch(ignoreDamage);
      if (!found) continue;
      const message = `any key may be wrong: ${source.witness!.name} contradicts ${one.name}: ${found.message}`;
      losses.push({ kind: 'values', message });
      if (found.where.key !== undefined) keys.push({ key: fromLatin1(found.where.key), doubt: 'conflict' });
    }
}

/** Compares the revisions above the compaction. The other rows have no history, so they can show the effects of later entries. */
async function findWrongRevision(compared: Omit<Subject, 'sink'>): Promise<Finding | undefined> {
  const findings: Finding[] = [];
  const subject: Subject = { ...compared, sink: (finding) => findings.push(finding) };
  await compareContent(subject, await alignmentInputOf(subject));
  return findings.find(({ code }) => code === 'agreement.content');
}
