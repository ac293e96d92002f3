/** Inputs for `flagEffectTests` that a command accepts only with a flag. */
import { copyFileSync, cpSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TRAILER_SIZE } from '../../src/format/backup/trailer.ts';
import { memberDir } from './fixtures.ts';

/**
 * Adds `plain.db` without a SHA-256, the truncated `cut.db`, the member `split` whose WAL is in `wal`, and the folder
 * `backups` with `a.db` and `b.db`.
 */
export function addAwkwardInputs(directory: string): void {
  const at = (path: string): string => join(directory, path);
  const backup = readFileSync(at('backup.db'));
  writeFileSync(at('plain.db'), backup.subarray(0, -TRAILER_SIZE));
  writeFileSync(at('cut.db'), backup.subarray(0, 20_000));
  cpSync(memberDir('3.6'), at('split/member'), { recursive: true });
  renameSync(at('split/member/wal'), at('wal'));
  mkdirSync(at('backups'));
  for (const name of ['a.db', 'b.db']) copyFileSync(at('backup.db'), at(`backups/${name}`));
}
