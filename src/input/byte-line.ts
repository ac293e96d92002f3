/** The unit in which the bytes of an input are accounted for. */

/** One category of bytes. Every byte of the input is counted in exactly one line. */
export interface ByteLine {
  what: string;
  bytes: number;
  /** `skipped`: deliberately not read, because the content does not matter. */
  status: 'checked' | 'skipped';
}
