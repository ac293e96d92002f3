/** The formats of a bundle. */
import type { ArchiveFormat } from '../../format/archive/writer.ts';

/** Returns whether the format has only the database, and no manifest. */
export const holdsOnlyDatabase = (container: ArchiveFormat): boolean => container.startsWith('db.');
