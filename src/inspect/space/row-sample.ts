/**
 * A sample of row sizes that uses bounded memory. Rows are sampled in runs of consecutive revisions, so that rows that
 * are adjacent in the file stay adjacent in the sample. At first every run is kept. Each time the sample is full, it is
 * halved: it keeps every second run, then every fourth, and so on.
 */
import { ELEMENT_SIZE } from '../../format/bolt/layout.ts';

const ROWS_MAX = 1 << 15;
const STRETCH = 32;
/** Maximum sampling interval. It exceeds the number of runs in any real history, so only damaged files reach it. */
const INTERVAL_MAX = 2 ** 50;

export interface SizedRow {
  revision: number;
  sub: number;
  keySize: number;
  valueSize: number;
}

export class RowSample {
  #rows: SizedRow[] = [];
  /** Sampling interval. An interval of N means that every Nth run of revisions is kept. */
  #interval = 1;
  #bytes = 0;
  #bytesTaken = 0;

  /** Ratio of total bytes to sampled bytes. */
  get factor(): number {
    return this.#bytesTaken === 0 ? 1 : this.#bytes / this.#bytesTaken;
  }

  add(row: SizedRow): void {
    this.#bytes += weighRow(row);
    if (!this.#isTaken(row)) return;
    this.#bytesTaken += weighRow(row);
    this.#rows.push(row);
    while (this.#rows.length > ROWS_MAX && this.#interval < INTERVAL_MAX) {
      this.#interval *= 2;
      this.#rows = this.#rows.filter((kept) => this.#isTaken(kept));
      this.#bytesTaken = this.#rows.reduce((sum, kept) => sum + weighRow(kept), 0);
    }
  }

  /** Returns the sampled rows in revision order. */
  rows(): readonly SizedRow[] {
    return this.#rows.sort((a, b) => a.revision - b.revision || a.sub - b.sub);
  }

  #isTaken({ revision, sub }: SizedRow): boolean {
    return (Math.floor(revision / STRETCH) + Math.floor(sub / STRETCH)) % this.#interval === 0;
  }
}

const weighRow = ({ keySize, valueSize }: SizedRow): number => ELEMENT_SIZE + keySize + valueSize;
