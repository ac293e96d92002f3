import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ArrivingFile } from '../../../src/commands/backup/arriving-file.ts';
import { scratch } from '../../support/scratch.ts';
import { until } from '../../support/wait.ts';

test('yields the start of a file before its end is written, and the rest afterwards', async (t) => {
  const file = new ArrivingFile(join(scratch(t), 'file'));
  const output = file.observe({ write: (bytes) => appendFileSync(file.path, bytes) });
  const [start, rest] = [Buffer.alloc(2 << 20, 'abc'), Buffer.from('end')];
  const chunks: Buffer[] = [];
  const reading = (async () => {
    for await (const chunk of file.chunks()) chunks.push(Buffer.from(chunk));
  })();
  output.write(start, 0);
  await until(() => Buffer.concat(chunks).equals(start));
  output.write(rest, start.length);
  file.end();
  await reading;
  assert.ok(Buffer.concat(chunks).equals(Buffer.concat([start, rest])));
});
