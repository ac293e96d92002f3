import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { buildDatabase, text } from '../../store/database-builder.ts';
import { runCommand } from '../../support/command.ts';
import { scratch } from '../../support/scratch.ts';

test('names each bucket that has pages of its own, and counts the leases', async (t) => {
  const path = join(scratch(t), 'leases.db');
  const rows = Array.from(
    { length: 2000 },
    (_, at) => [text(String(at).padStart(8, '0')), text('x')] as [Uint8Array, Uint8Array],
  );
  writeFileSync(path, buildDatabase({ buckets: { lease: rows, authUsers: rows } }));
  const { stdout } = await runCommand(['du', path]);
  assert.match(stdout, /\(bucket authUsers\)[^]*\(2,000 leases\)/);
  const { parts, sizeBytes } = JSON.parse((await runCommand(['du', path, '--json'])).stdout);
  assert.equal(
    parts.reduce((sum: number, part: { sizeBytes: number }) => sum + part.sizeBytes, 0),
    sizeBytes,
  );
});
