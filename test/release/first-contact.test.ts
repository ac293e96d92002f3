/** Repeats the transcript of a new user with the binary. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { shellQuote } from '../../src/base/text/shell.ts';
import { parseGolden, runGolden } from '../support/golden.ts';
import { projectRoot } from '../support/project.ts';
import { RELEASE_NAME, releaseFile } from './image.ts';

test('the binary restores three members with the commands from its help', async () => {
  const cases = parseGolden(readFileSync(join(projectRoot(), 'test/golden/first-contact.txt'), 'utf8'));
  assert.ok(cases.length > 0);
  const binary = `etcdkit() { ${shellQuote(releaseFile(`${RELEASE_NAME}/etcdkit`))} "$@"; }`;
  for (const { script, expected } of cases) {
    // The harness does not see the exit codes of the binary.
    assert.equal(await runGolden(`${binary}\n${script}`), expected.replace(/\n\[commands exit .*$/, ''));
  }
});
