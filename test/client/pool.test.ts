import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Pool } from '../../src/client/pool.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';

const BLOCK = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';

test('names a CA file without a certificate as the cause, unless no server needs it', (t) => {
  const caFile = join(scratch(t), 'ca.pem');
  const open = (scheme: string) => new Pool([`${scheme}://127.0.0.1:1`], { caFile, dialTimeoutMs: 1 });
  for (const [content, reason] of [
    ['', /ca\.pem holds no certificate.*it is empty/],
    [BLOCK.replaceAll('\n', '\r'), /CR alone/],
    [BLOCK.slice(0, 40), /no whole block/],
  ] as const) {
    writeFileSync(caFile, content);
    assert.throws(() => open('https'), reason);
    assert.equal(open('http').size, 1);
  }
});

test('ctl exits with 2 for a CA file without a certificate', async (t) => {
  const caFile = join(scratch(t), 'ca.pem');
  writeFileSync(caFile, '');
  const words = ['ctl', 'get', 'a', '--endpoints=https://127.0.0.1:0', `--cacert=${caFile}`];
  const { exitCode, stderr } = await runCommand(words);
  assert.equal(exitCode, 2);
  assert.match(stderr, /holds no certificate/);
});
