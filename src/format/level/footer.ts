/** The footer of a table, which locates the index and the list of filters. Source: LevelDB 1.20 table/format.cc. */
import { readAt, type Source } from '../../base/fs/source.ts';
import { Cursor } from '../../base/bytes/cursor.ts';
import { CorruptError } from '../../errors.ts';
import type { BlockHandle } from './block-reader.ts';
import { FOOTER_MAGIC_AT, FOOTER_SIZE, hasTableMagic } from './layout.ts';

export interface Footer {
  metaIndex: BlockHandle;
  index: BlockHandle;
  /** Whether the bytes between the handles and the magic are zeros. */
  isPaddingClean: boolean;
}

/** Reads the footer at the end of a table file. Throws `CorruptError` if the footer is invalid. */
export function readFooter(source: Source): Footer {
  const offset = source.size - FOOTER_SIZE;
  const where = { file: source.name, offset };
  if (offset < 0) {
    throw new CorruptError('level.table.footer', `${source.size} bytes are too few for a table`, {
      where: { file: source.name },
    });
  }
  const footer = readAt(source, offset, FOOTER_SIZE);
  if (!hasTableMagic(footer)) {
    throw new CorruptError('level.table.footer', 'the file does not end with a table footer', { where });
  }
  const cursor = new Cursor(footer, where, 0, FOOTER_MAGIC_AT);
  const metaIndex = readHandle(cursor);
  const index = readHandle(cursor);
  return { metaIndex, index, isPaddingClean: cursor.take(cursor.remaining).every((byte) => byte === 0) };
}

export function readHandle(cursor: Cursor): BlockHandle {
  return { offset: cursor.varintNumber(), size: cursor.varintNumber() };
}
