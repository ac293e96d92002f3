import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Folder } from '../../support/promises.ts';

const URL = 'http://u:secret@127.0.0.1:1/b.db';

test('refuses a URL without repeating its password', async (t) => {
  const folder = new Folder(t);
  for (const inputs of [URL, `backup.db ${URL}`]) {
    const { stdout, stderr } = await folder.run(`report ${inputs} -o out.html`, 2);
    assert.doesNotMatch(stdout + stderr, /secret/);
  }
});
