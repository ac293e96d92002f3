/**
 * Writes the entries of a `.tar.gz` to stdout, serialized by V8: `node unpack.js ARCHIVE`. It is a program because
 * tar-stream is asynchronous, and `fixtures.ts` is not.
 */
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { serialize } from 'node:v8';
import { createGunzip } from 'node:zlib';
import { extract, type Header } from 'tar-stream';

export interface ArchiveEntry {
  header: Header;
  /** Content without most of the zeros at its end. etcd preallocates 64 MB for each WAL segment. */
  content: Buffer;
}

const ZEROS = Buffer.alloc(4096);

function withoutZeros(bytes: Buffer): Buffer {
  let rest = bytes;
  while (rest.subarray(-ZEROS.length).equals(ZEROS)) rest = rest.subarray(0, -ZEROS.length);
  return rest;
}

const entries: ArchiveEntry[] = [];
const tar = createReadStream(process.argv[2]!).pipe(createGunzip({ chunkSize: 1 << 20 }));
for await (const entry of tar.pipe(extract()))
  entries.push({
    header: entry.header,
    content: withoutZeros(Buffer.concat(await Readable.from(entry).toArray())),
  });
process.stdout.write(serialize(entries));
