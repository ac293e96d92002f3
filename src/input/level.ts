/**
 * Copies the rows of a LevelDB to a temporary bbolt file, which is then read instead. The LevelDB library is not used,
 * because it writes to any database it opens. The directory stays open so that it can be checked.
 */
import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import { listNames, entryAt } from '../base/fs/directory.ts';
import { Pacer } from '../base/work/pacer.ts';
import type { Finding, FindingSink } from '../errors.ts';
import { LevelView } from '../store/backend/level-files.ts';
import { levelSource } from '../store/level-copy.ts';
import { boltOutput, rewrite } from '../store/rewrite.ts';
import type { ByteLine } from './byte-line.ts';
import type { Context } from '../context.ts';
import { assertFreeSpace } from './free-space.ts';

/** Check of the original files of a LevelDB that is read through a bbolt copy. */
export interface LevelCheck {
  /** Total size of the files. */
  sizeBytes: number;
  /** Reads all files and returns an account of their bytes. */
  run: (sink: FindingSink, pacer: Pacer) => Promise<ByteLine[]>;
}

const FILE_MODE = 0o600;
/** Maximum number of findings kept. `verify` reports all of them. */
const DAMAGE_MAX = 1000;
export interface LevelCopy {
  sizeBytes: number;
  /** Damage found in the LevelDB files while copying. `check` reports the same damage again and may find more. */
  damage: Finding[];
  /** Rows that do not match their own checksums. `check` does not detect these. */
  rowDamage: Finding[];
  check: LevelCheck;
  close: () => void;
}

/** Copies the newest state of the LevelDB at `level` to the new file `output`. */
export async function copyLevel(level: string, output: string, context: Context): Promise<LevelCopy> {
  const damage: Finding[] = [];
  const rowDamage: Finding[] = [];
  const { directory } = LevelView.open(level, { report: once((finding) => damage.push(finding)) });
  try {
    assertFreeSpace(level, directory.sizeBytes);
    const files = listNames(level).flatMap((name) => entryAt(join(level, name)) ?? []);
    const { disk, signal, progress } = context;
    const pacer = new Pacer({ signal, progress: progress?.(`copying ${level}`, { isPreparation: true }) });
    const fd = disk.create(output, FILE_MODE);
    try {
      const bolt = { write: (bytes: Uint8Array, at: number): void => disk.write(fd, bytes, at) };
      const report = (finding: Finding): void =>
        void rowDamage.push({ ...finding, where: { file: level, ...finding.where } });
      const { sizeBytes } = await rewrite(levelSource(directory, report), undefined, boltOutput(bolt), pacer);
      return {
        sizeBytes,
        damage,
        rowDamage,
        check: {
          sizeBytes: files.reduce((sum, { size }) => sum + size, 0),
          run: (sink, pace) => directory.check(sink, pace),
        },
        close: () => directory.close(),
      };
    } finally {
      disk.close(fd);
      // The copy takes the latest mtime of the source files.
      const writtenAt = Math.max(...files.map(({ mtimeMs }) => mtimeMs)) / 1000;
      utimesSync(output, writtenAt, writtenAt);
    }
  } catch (error) {
    directory.close();
    throw error;
  }
}

/** Returns a sink that drops duplicates, since a damaged block is reported each time it is read. */
function once(take: (finding: Finding) => void): FindingSink {
  const seen = new Set<string>();
  return (finding) => {
    const { where, code, message } = finding;
    const name = `${where.file} ${where.offset} ${code} ${message}`;
    if (seen.has(name) || seen.size === DAMAGE_MAX) return;
    seen.add(name);
    take(finding);
  };
}
