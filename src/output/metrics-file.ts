/** Writes the file that the node exporter's textfile collector reads. */
import { stageFile } from '../base/fs/staging.ts';
import { UsageError } from '../errors.ts';
import type { BackupList } from '../input/backup-list.ts';
import type { Context } from '../context.ts';
import { assertOutside } from './path.ts';

/** The node exporter runs as another user. */
const MODE = 0o644;

/**
 * Throws `usage` unless the node exporter would read `path`, or if writing it would change an input. The suffix also
 * keeps a mistyped command from replacing a backup.
 */
export function assertMetricsPath(
  path: string,
  inputs: readonly Pick<BackupList, 'path' | 'isFolder'>[],
): void {
  if (!path.endsWith('.prom')) {
    throw new UsageError(
      'usage',
      `cannot write metrics to ${path}: the node exporter reads only *.prom files`,
      {
        hint: 'choose a name that ends in .prom',
      },
    );
  }
  // A directory of backups may hold the metrics, because its listing skips them.
  assertOutside(path, ...inputs.flatMap((input) => (input.isFolder ? [] : input.path)));
}

/** Replaces `path` atomically. The temporary name does not end in `.prom`, so a scrape never sees a partial file. */
export function writeMetricsFile(path: string, text: string, { disk }: Context): void {
  using staged = stageFile(disk, path, { mode: MODE });
  staged.write(Buffer.from(text), 0);
  staged.commit();
}
