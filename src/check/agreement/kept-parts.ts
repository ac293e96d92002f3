/**
 * Checks the records of puts with `ignore_value` or `ignore_lease`. The entry lacks the part that it keeps,
 * but the previous record of the key has it. Memory and time are only spent if the WAL has such a put.
 */
import { crc32c } from '../../base/hash/crc32c.ts';
import { fromLatin1, latin1, showBytes } from '../../base/bytes/order.ts';
import type { RequestOp } from '../../format/proto/rpcpb.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import type { AlignmentInput } from './alignment.ts';
import type { Subject } from './subject.ts';
import { flatten, decodeV3Request, toWriteOp } from './writes.ts';

/** The parts of a record that a put can keep. The value is represented by its checksum. */
interface Parts {
  value: number;
  lease: bigint;
}

/** A record that differs in one part from the previous record of its key. */
interface Change {
  part: keyof Parts;
  revision: number;
}

export class KeptParts {
  /** The `latin1` keys of the puts that keep a part, each with its last record so far. */
  readonly #records = new Map<string, (Parts & { version: number }) | undefined>();

  /** Takes note of a write of the WAL. */
  add(op: RequestOp): void {
    for (const { requestPut: put } of flatten(op))
      if (put?.ignoreValue || put?.ignoreLease) this.#records.set(latin1(put.key), undefined);
  }

  /** Reports each key whose value or lease changes above revision `after`, although no put has written the new one. */
  async check(subject: Subject, { wal, entries }: AlignmentInput, after: number): Promise<void> {
    const { file, sink, pacer } = subject;
    const changes = await this.#findChanges(subject, after);
    for (const entry of changes.size > 0 ? wal.entries(entries) : []) {
      const op = toWriteOp(decodeV3Request(entry));
      for (const { requestPut: put } of op ? flatten(op) : []) {
        const ofKey = put && changes.get(latin1(put.key));
        if (ofKey && !put.ignoreValue) ofKey.delete(`value ${crc32c(put.value)}`);
        if (ofKey && !put.ignoreLease) ofKey.delete(`lease ${put.lease}`);
      }
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
    for (const [key, [first]] of changes) {
      if (!first) continue;
      const [, { part, revision }] = first;
      const message = `the ${part} of key ${showBytes(fromLatin1(key))} changes at revision ${revision}, although its entry keeps it`;
      sink({ code: 'agreement.content', severity: 'lossy', where: { file, key }, message });
    }
  }

  /** Returns the changes of each key, by their part and its new content. */
  async #findChanges({ rows, pacer }: Subject, after: number): Promise<Map<string, Map<string, Change>>> {
    const changes = new Map<string, Map<string, Change>>();
    if (this.#records.size === 0) return changes;
    await eachRecord(rows, { pacer }, (record, { value: bytes }) => {
      const key = record.isEmpty ? '' : latin1(bytes.subarray(record.keyStart, record.keyEnd));
      if (!this.#records.has(key) || record.isTombstone) return;
      const { main: revision, version, lease } = record;
      const current = { value: crc32c(bytes.subarray(record.valueStart, record.valueEnd)), lease, version };
      const previous = this.#records.get(key);
      this.#records.set(key, current);
      if (revision <= after || previous?.version !== version - 1) return;
      for (const part of ['value', 'lease'] as const) {
        if (current[part] === previous[part]) continue;
        changes.getOrInsert(key, new Map()).set(`${part} ${current[part]}`, { part, revision });
      }
    });
    return changes;
  }
}
