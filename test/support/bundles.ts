/** Builds archives for tests, and reads them with independent libraries. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { extract } from 'tar-stream';
import type { VerifyReport } from '../../src/check/report.ts';
import { writeArchive } from '../../src/format/archive/writer.ts';
import { plainContext } from '../../src/context.ts';
import { MANIFEST_NAME } from '../../src/input/manifest.ts';
import { createBundle } from '../../src/commands/bundle/bundle.ts';
import { fixture } from './fixtures.ts';

export interface Entry {
  name: string;
  bytes: Uint8Array;
}

export async function tarGz(entries: readonly Entry[], level = 1): Promise<Buffer> {
  const files = entries.map(({ name, bytes }) => ({
    name,
    sizeBytes: bytes.length,
    async *chunks() {
      yield bytes;
    },
  }));
  const chunks: Uint8Array[] = [];
  await writeArchive(files, 'tar', (chunk) => void chunks.push(chunk));
  return gzipSync(Buffer.concat(chunks), { level });
}

/** Bundles a real member into `folder`, and returns the entries. The manifest is the first. */
export async function bundledMember(folder: string): Promise<Entry[]> {
  const file = join(folder, 'member.tar.gz');
  const paths = [fixture('datadir/learners-3.5.19.tar.gz')];
  await createBundle({ paths, to: { file }, container: 'tar.gz', madeWith: 'a test' }, plainContext());
  return await untarGz(readFileSync(file));
}

/** Changes the value `v` to `w` in the database of {@link bundledMember}. Its pages remain valid. */
export function altered(entries: readonly Entry[]): Entry[] {
  return entries.map(({ name, bytes }) => {
    if (name !== 'member/snap/db') return { name, bytes };
    return {
      name,
      bytes: Buffer.from(Buffer.from(bytes).toString('latin1').replaceAll('*\x01v', '*\x01w'), 'latin1'),
    };
  });
}

/** Returns all files under a directory. */
export function entriesOf(directory: string): Entry[] {
  return readdirSync(directory, { recursive: true })
    .map((name) => join(directory, String(name)))
    .filter((path) => statSync(path).isFile())
    .sort()
    .map((path) => ({ name: relative(directory, path), bytes: readFileSync(path) }));
}

/** Unpacks an archive with tar-stream and node:zlib, and propagates their errors. */
export async function untarGz(bytes: Uint8Array): Promise<Entry[]> {
  const entries: Entry[] = [];
  const reader = extract();
  reader.end(gunzipSync(bytes));
  for await (const entry of reader) {
    const chunks: Uint8Array[] = [];
    for await (const chunk of entry as AsyncIterable<Uint8Array>) chunks.push(chunk);
    if (entry.header.type === 'file') entries.push({ name: entry.header.name, bytes: Buffer.concat(chunks) });
  }
  return entries;
}

/** Returns one line per file except the manifest, sorted by name. Archives of the same files yield equal lines. */
export const partsOf = (entries: readonly Entry[]): string[] =>
  entries
    .filter(({ name }) => name !== MANIFEST_NAME)
    .map(({ name, bytes }) => `${name} ${createHash('sha256').update(bytes).digest('hex')}`)
    .sort();

/** Returns the location-independent content of a report, with `roots` removed from its messages. */
export function saying(report: VerifyReport, roots: readonly string[]): unknown {
  const { path: _path, next: _next, ...rest } = report;
  const text = JSON.stringify(rest);
  return JSON.parse(roots.reduce((left, root) => left.replaceAll(root, ''), text));
}
