/** Reports the damage that depends on what a reader shows: the doubts of the audit, and the zeroed values that were read. */
import { mayBeKubernetesValue, mayHoldZeros, zeroedFinding, ZeroSuspects } from '../check/zeroed-values.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import type { FindingSink } from '../errors.ts';
import type { BackendView } from '../store/backend/backend.ts';
import type { KeyEntry } from '../store/mvcc/key-directory.ts';
import { encodeRevision, RecordView } from '../store/mvcc/record.ts';
import type { Judgement, ShownState } from './judgement.ts';

type Position = Pick<KeyEntry, 'modRevision' | 'sub'>;

interface Subject {
  /** The stored rows, which are not decrypted. */
  rows: BackendView;
  wal: EffectiveWal | undefined;
  file: string;
  judgements: readonly Judgement[];
  shown: ShownState;
  report: FindingSink;
}

export class ShownDamage {
  readonly #subject: Subject;
  #isShown: ShownState['isShown'];
  #lastRevision: number | undefined;
  #isJudged = false;
  #suspects = new ZeroSuspects();

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  /** Leaves out the doubts on other keys, unless the doubts are reported already. It takes `latin1` keys. */
  narrow(isShown: (key: string) => boolean): void {
    this.#isShown = isShown;
  }

  /** Leaves out the doubts on later writes. The state must have this revision. */
  endAt(revision: number): void {
    this.#lastRevision = revision;
  }

  /** Takes a whole value that the reader shows. */
  see(position: Position, value: Uint8Array): void {
    if (mayHoldZeros(value) && mayBeKubernetesValue(value)) this.#suspect(position);
  }

  /** Like {@link see}, for a value in parts. */
  *watch(position: Position, parts: Iterable<Uint8Array>): Generator<Uint8Array, void> {
    let isWatched: boolean | undefined;
    for (const part of parts) {
      isWatched ??= mayBeKubernetesValue(part);
      if (isWatched && mayHoldZeros(part)) {
        this.#suspect(position);
        isWatched = false;
      }
      yield part;
    }
  }

  #suspect({ modRevision, sub }: Position): void {
    const key = encodeRevision(modRevision, sub);
    const row = this.#subject.rows.get('key', key);
    const record = new RecordView();
    if (row && !record.decodeRevision(key, 0, key.length) && !record.decodeValue(row, 0, row.length))
      this.#suspects.add(record, row);
  }

  /** Reports the doubts of the audit, once. */
  reportDoubts(): void {
    if (this.#isJudged) return;
    this.#isJudged = true;
    const { judgements, shown, report } = this.#subject;
    const revision = this.#lastRevision ?? shown.revision;
    for (const judgement of judgements)
      judgement
        .listFindings({ ...shown, revision, isShown: this.#isShown })
        .forEach((finding) => report(finding));
  }

  async reportAll(): Promise<void> {
    this.reportDoubts();
    await this.reportZeroed();
  }

  /** Reports the zeroed values among those that were seen since the last call. */
  async reportZeroed(): Promise<void> {
    const suspects = this.#suspects;
    if (suspects.isEmpty) return;
    this.#suspects = new ZeroSuspects();
    const { rows, wal, file, report } = this.#subject;
    for (const zeroed of await suspects.findDamaged(rows, () => Promise.resolve(wal ? [wal] : [])))
      report(zeroedFinding(zeroed, file));
  }
}
