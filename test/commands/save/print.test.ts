import assert from 'node:assert/strict';
import { test } from 'node:test';
import { saveText } from '../../../src/commands/save/print.ts';
import type { SaveResult } from '../../../src/commands/save/types.ts';

const RESULT: SaveResult = {
  path: null,
  endpoint: 'http://127.0.0.1:2379',
  output: 'backup.db',
  verdict: null,
  revision: 25,
  keyCount: 12,
  storageVersion: '3.6.0',
  sizeBytes: 12_320,
  hash: null,
  sha256: 'ab'.repeat(32),
  replay: null,
  warnings: [],
  tookMs: 1235,
};

test('prints the source and contents of the backup', () => {
  assert.equal(
    saveText(RESULT, { verbose: false }),
    `saved http://127.0.0.1:2379 as backup.db
  server     storage version 3.6.0
  backup     revision 25, 12 keys, 12 kB, verified
  SHA-256    ${'ab'.repeat(32)}
`,
  );
  assert.match(saveText(RESULT, { verbose: true }), /\n {2}took {7}1\.2s\n$/);
  const old = saveText({ ...RESULT, storageVersion: null, keyCount: 1 }, { verbose: false });
  assert.match(old, /\n {2}server {5}version not reported\n {2}backup {5}revision 25, 1 key, /);
});
