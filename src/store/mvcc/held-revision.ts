/** Checks that a file can be read at a requested revision. */
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { type ErrorCode, ToolError } from '../../errors.ts';
import { step } from '../../base/text/step.ts';

/** The errors for a point that a compaction may have removed. */
export const PAST_CODES: readonly ErrorCode[] = ['mvcc.compacted', 'recover.until'];

interface HeldRevisions {
  current: number;
  /** Revision of the last compaction, or −1 if the store was never compacted. */
  compactRevision: number;
  /** Flag to name in the hint. Defaults to `--rev`. */
  flag?: string;
  /** Path of the input, for the command in the hint. */
  input?: string | undefined;
  /** The flags that go with `input`, each with a leading space. */
  inputFlags?: ShellText;
}

/**
 * Throws `mvcc.compacted` or `mvcc.future` if the revision cannot be read. Revision 0 means the newest revision, which
 * is always readable.
 */
export function assertHeldRevision(
  revision: number,
  { current, compactRevision, flag = '--rev', input = 'MEMBER', inputFlags = sh`` }: HeldRevisions,
): void {
  if (revision !== 0 && revision < compactRevision) {
    throw new ToolError(
      'mvcc.compacted',
      `revision ${revision} was compacted: the oldest available is ${compactRevision}`,
      {
        upstream: 'mvcc: required revision has been compacted',
        hint: [
          `${flag} ${compactRevision} or higher`,
          step(
            'to rebuild it, add a WAL or an older backup to this command',
            sh`etcdkit recover ${argument(input)}${inputFlags} --until ${revision} -o earlier.db`,
          ),
        ],
      },
    );
  }
  if (revision <= current) return;
  throw new ToolError('mvcc.future', `revision ${revision} is in the future: the newest is ${current}`, {
    upstream: 'mvcc: required revision is a future revision',
    hint: `${flag} ${current} or lower`,
  });
}
