/** Checks a LevelDB directory in full and returns its content. */
import assert from 'node:assert/strict';
import { Pacer } from '../../src/base/work/pacer.ts';
import type { Finding } from '../../src/errors.ts';
import { LevelDirectory } from '../../src/format/level/directory.ts';
import { LevelView } from '../../src/store/backend/level-files.ts';
import type { Content } from './database-content.ts';

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

/** Returns the content without empty buckets. Fails on damage. */
export function contentOfLevel(path: string, open = LevelView.open): Content {
  const view = open(path);
  try {
    const content: Content = new Map();
    for (const bucket of view.buckets()) {
      const rows = Array.from(view.scan(bucket), ({ key, value }) => [latin1(key), latin1(value)] as const);
      if (rows.length > 0) content.set(bucket, new Map(rows));
    }
    return content;
  } finally {
    view.close();
  }
}

/** Asserts that every file is well-formed and that every row's checksum matches. */
export async function assertLevelSound(path: string): Promise<void> {
  const findings: Finding[] = [];
  const directory = LevelDirectory.open(path);
  try {
    await directory.check((finding) => findings.push(finding), new Pacer());
  } finally {
    directory.close();
  }
  assert.deepEqual(
    findings.filter(({ severity }) => severity !== 'note'),
    [],
  );
  contentOfLevel(path);
}
