/** The pieces of `backup --follow` in the result of `verify`. */

/** The pieces of one folder. If they are not good, `inputs` has an item with this path and the findings. */
export interface VerifiedPieces {
  /** Path or URL of their subfolder. */
  path: string;
  /** The outcome of their check. */
  verdict: 'good' | 'damaged' | 'unchecked';
  /** Number of pieces that were read. */
  pieceCount: number;
  /** One replay for each good backup of the job. There is none with `quick`. */
  replays: VerifiedReplay[];
}

/** A backup with the pieces that follow it. */
export interface VerifiedReplay {
  /** Path of the backup. */
  path: string;
  /** Path of the next good backup of its cluster. Null for the last one. */
  nextPath: string | null;
  /**
   * `equal`: the replay has the HashKV of the next backup. `ended`: it has reached the end of the pieces. `unlinked`: no
   * pieces lead there, as after a break or before the kept periods. `failed`: a finding has the reason.
   */
  outcome: 'equal' | 'ended' | 'unlinked' | 'failed';
  /** The revision that an `equal` or `ended` replay has reached. */
  revision: number | null;
}
