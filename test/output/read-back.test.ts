/** Reading a new bundle back detects wrong content even if the archive's checksums are valid. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { writeArchive } from '../../src/format/archive/writer.ts';
import { assertReadsBack } from '../../src/output/read-back.ts';
import { scratch } from '../support/scratch.ts';

const CONTENTS = { 'member/snap/db': 'database', 'member/wal/log': 'log' };

async function* once(text: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(text);
}

test('rejects a changed, missing or extra part', async (t) => {
  const path = join(scratch(t), 'x');
  const pieces: Uint8Array[] = [];
  const files = Object.entries(CONTENTS).map(([name, text]) => ({
    name,
    sizeBytes: text.length,
    chunks: () => once(text),
  }));
  await writeArchive(files, 'tar', (piece) => void pieces.push(piece));
  writeFileSync(path, gzipSync(Buffer.concat(pieces)));
  const parts = Object.entries(CONTENTS).map(([name, text]) => ({
    name,
    sha256: createHash('sha256').update(text).digest('hex'),
  }));
  const check = (expected: typeof parts): Promise<void> => assertReadsBack(path, expected, undefined);
  await check(parts);
  await assert.rejects(check(parts.slice(0, 1)), {
    code: 'backup.digest',
    message: /member\/wal\/log differs/,
  });
  await assert.rejects(check([...parts].reverse()), { message: /member\/snap\/db differs/ });
  await assert.rejects(check([...parts, { name: 'more', sha256: '' }]), { message: /more is missing/ });
});
