import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readProgramOutput } from '../../src/host/program-output.ts';
import { fullOnly } from '../support/tier.ts';

test('returns an empty text for a missing program', async () => {
  assert.equal(await readProgramOutput('/missing/journalctl', []), '');
});

test('waits longer for a program than doctor does for a member', { skip: fullOnly }, async () => {
  assert.equal(await readProgramOutput('sh', ['-c', 'sleep 2.5; echo late; exit 1']), 'late\n');
});
