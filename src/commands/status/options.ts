/** The options of `status`, and its library function. */
import type { StatusReport } from './status.ts';
import { callFunction } from '../../ui/old-call.ts';
import type { OptionsOf } from '../../ui/options.ts';

/**
 * Returns the hash, revision, key count and size in bytes of a backup or database. Throws `CorruptError` for unreadable
 * pages or a wrong SHA-256, and `io.` errors.
 */
export function status(input: string, options: OptionsOf<{}> = {}): Promise<StatusResult> {
  return callFunction({ flags: {}, inputs: [input], options }, async (_, context) => {
    const { assertSealed, snapshotStatus } = await import('./status.ts');
    const report = await snapshotStatus(input, context);
    assertSealed(report, input);
    const { hash, revision, totalKey, totalSize, version } = report;
    return { hash, revision, totalKey, totalSize, version };
  });
}

/** The report of {@link status}, as `--json` prints it. */
export type StatusResult = Omit<StatusReport, 'totalRecords' | 'digest'>;
