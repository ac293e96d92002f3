/**
 * Detects whether a power failure interrupted the last write to a log or manifest. Any subset of that write's sectors
 * may have reached the disk, so the write looks like damage instead of a torn end. An interrupted write is never
 * followed by an intact record.
 */
import { type Source, limitSource } from '../../base/fs/source.ts';
import { RecordReader } from './record-log.ts';

/**
 * Returns the offset of an incomplete last write, or undefined if the file is intact or damaged elsewhere. A last write
 * that was completed and damaged afterwards looks the same on disk. Only the program that wrote the file can
 * distinguish the two cases.
 */
export function cutWriteAt(source: Source): number | undefined {
  let isDamaged = false;
  let end = 0;
  const reader = new RecordReader(source, () => {
    isDamaged = true;
  });
  while (reader.next()) {
    if (isDamaged) return undefined;
    end = reader.position;
  }
  if (isDamaged) return end;
  return reader.end?.verdict === 'torn' ? reader.end.offset : undefined;
}

/** Returns a view of `source` without its incomplete last write. */
export function beforeCutWrite(source: Source): Source {
  const at = cutWriteAt(source);
  return at === undefined ? source : limitSource(source, at);
}
