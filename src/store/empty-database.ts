/** The database of a member that has not applied any entry, built in memory. */
import { MemorySource, type Source } from '../base/fs/source.ts';
import { BulkWriter } from '../format/bolt/bulk.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { type Database, databaseIn } from './database.ts';
import { BUCKETS } from './schema/buckets.ts';
import { encodeIndex } from './schema/rows.ts';
import { TRAITS, type Version } from './versions.ts';

/** Room for the meta pages, the freelist and a root page that holds all buckets inline. */
const SIZE_MAX = 64 << 10;

/** Returns a database with the buckets and rows that etcd creates at its start. `name` is used in messages. */
export function emptyDatabase(name: string, version: Version): Database<Source> {
  const bytes = new Uint8Array(SIZE_MAX);
  const writer = new BulkWriter(
    { write: (chunk, offset) => bytes.set(chunk, offset) },
    { outputSize: SIZE_MAX },
  );
  for (const bucket of BUCKETS) {
    writer.beginBucket(Buffer.from(bucket));
    if (bucket === 'auth') writer.addPair(Buffer.from('authRevision'), encodeIndex(1));
    if (bucket === 'meta' && TRAITS[version].hasStorageVersion)
      writer.addPair(Buffer.from('storageVersion'), Buffer.from(`${version}.0`));
    writer.endBucket();
  }
  const source = new MemorySource(bytes.subarray(0, writer.finish().sizeBytes), name);
  return databaseIn(source, name, () => new BoltFile(source));
}
