import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { save } from '../../../src/commands/save/save.ts';
import { plainContext } from '../../../src/context.ts';
import { scratch } from '../../support/scratch.ts';

test('chooses neither of two sources, and ignores no option of a stopped member', async (t) => {
  const [output, endpoint] = [join(scratch(t), 'out.db'), '127.0.0.1:0'];
  for (const options of [
    { dataDir: scratch(t), endpoints: ['', endpoint] },
    { endpoints: [endpoint], keepTail: true },
    { endpoints: [endpoint], walDir: 'wal' },
    { endpoints: [endpoint], acceptLoss: true },
  ])
    await assert.rejects(save({ ...options, output }, plainContext()), { code: 'usage.arguments' });
});
