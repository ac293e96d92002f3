/** Checks a database file in full and returns its content. */
import assert from 'node:assert/strict';
import { MemorySource, openFile, type Source } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import type { Finding } from '../../src/errors.ts';
import type { DurableView } from '../../src/store/backend/backend.ts';
import { readBolt } from './bolt-spec.ts';

/** Rows by bucket; names, keys and values in latin1. */
export type Content = Map<string, Map<string, string>>;

type IsAllowed = (finding: Finding) => boolean;

/** Returns the content without empty buckets. Fails on any finding that is not allowed. */
export function contentOfSource(source: Source, isAllowed: IsAllowed = () => false): Content {
  const { findings, buckets } = readBolt(source);
  assert.deepEqual(
    findings.filter((finding) => !isAllowed(finding)),
    [],
  );
  const filled = [...buckets].filter(([, { pairs }]) => pairs.size > 0);
  return new Map(filled.map(([name, { pairs }]) => [name, pairs]));
}

/** Serializes a view to a database file in memory. */
export async function fileOfView(view: DurableView): Promise<MemorySource> {
  const { sizeBytes, chunks } = await view.openFile(new Pacer());
  const file = Buffer.concat(Array.from(chunks, (chunk) => chunk.slice()));
  assert.equal(file.length, sizeBytes);
  return new MemorySource(file);
}

/** Checks the file at `path` and returns its content. */
export function contentOfFile(path: string, isAllowed?: IsAllowed): Content {
  const source = openFile(path);
  try {
    return contentOfSource(source, isAllowed);
  } finally {
    source.close();
  }
}

/** Returns an independent copy without empty buckets. */
export function copyOf(content: Content): Content {
  const filled = [...content].filter(([, rows]) => rows.size > 0);
  return new Map(filled.map(([name, rows]) => [name, new Map(rows)]));
}
