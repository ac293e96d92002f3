import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertOutputName } from '../../src/output/name.ts';

test('refuses a name that promises another place or form than the output has', () => {
  for (const name of ['-', 'a.db.gz']) {
    assertOutputName(name, 'stream', 'it');
    assert.throws(() => assertOutputName(name, 'plain', 'it'), { code: 'usage.arguments' });
  }
  for (const name of ['a.db.age', 'a.GPG', 'a.tar.gz', 's3://bucket/a', '~/a.db', '/dev/null', '/dev/fd/3'])
    assert.throws(() => assertOutputName(name, 'stream', 'it'), { code: 'usage.arguments' }, name);
});
