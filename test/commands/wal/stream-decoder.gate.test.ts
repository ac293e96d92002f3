import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { StreamDecoder } from '../../../src/commands/wal/stream-decoder.ts';
import { scratch } from '../../support/scratch.ts';

/** Starts a decoder that runs the JavaScript `body` for each input line. */
function decoderOf(t: Parameters<typeof scratch>[0], body: string): StreamDecoder {
  const path = join(scratch(t), 'decoder.cjs');
  const lines = `require('node:readline').createInterface({ input: process.stdin })`;
  writeFileSync(path, `${lines}.on('line', (line) => { ${body} });`);
  const decoder = new StreamDecoder(`${process.execPath} ${path}`);
  t.after(() => decoder.stop());
  return decoder;
}

test('exchanges one line per entry, for entries of any size', async (t) => {
  const decoder = decoderOf(t, 'console.log(`OK|${line.length} ${line.slice(0, 4)}`)');
  assert.deepEqual(await decoder.decode(Buffer.from('cafe', 'hex')), { status: 'OK', text: '4 cafe' });
  assert.deepEqual(await decoder.decode(new Uint8Array()), { status: 'OK', text: '0 ' });
  assert.deepEqual(await decoder.decode(Buffer.alloc(3_000_000, 1)), { status: 'OK', text: '6000000 0101' });
  await decoder.end();
});

test('keeps a malformed reply and adds a warning', async (t) => {
  const decoder = decoderOf(t, "console.log(line === '01' ? 'plain' : 'A|b|c')");
  assert.deepEqual(await decoder.decode(Uint8Array.of(1)), {
    status: 'decoder output format is not right, print output anyway',
    text: 'plain',
  });
  assert.deepEqual(await decoder.decode(Uint8Array.of(2)), {
    status: 'A(*WARNING: data might contain deliminator used by etcd-dump-logs)',
    text: 'bc',
  });
});

test('throws if the decoder is missing, exits early or fails', async (t) => {
  const failure = (message: RegExp): object => ({ code: 'io.failed', message });
  await assert.rejects(new StreamDecoder('/nonexistent -x').decode(Uint8Array.of(1)), failure(/ENOENT/));
  await assert.rejects(
    decoderOf(t, 'process.exit(0)').decode(Buffer.alloc(1 << 20)),
    failure(/before the last entry/),
  );
  await assert.rejects(decoderOf(t, 'process.exit(3)').decode(Uint8Array.of(1)), failure(/ended with 3/));
  const late = decoderOf(t, "console.log('a|b'); process.exitCode = 4");
  await late.decode(Uint8Array.of(1));
  await assert.rejects(late.end(), failure(/ended with 4/));
});
