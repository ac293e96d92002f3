import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/input/context.ts';
import { recover } from '../../../src/ops/recover.ts';
import { filesIn } from '../../check/directories.ts';
import { mapSegment } from '../../fuzz/log-map.ts';
import { put } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import { liveAt, versionsIn } from '../../support/recovery-truth.ts';
import { scratch } from '../../support/scratch.ts';
import { type Request, SimulatedMember, UNSYNCED_DISK, walPath } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

async function segmentOf(t: TestContext, requests: Request[]): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(...requests);
  return filesIn(walPath(await member.directory())).paths[0]!;
}

async function keysAfter(
  t: TestContext,
  segment: string,
  damage: (bytes: Buffer) => Buffer,
): Promise<string[]> {
  writeFileSync(segment, damage(readFileSync(segment)));
  const output = join(scratch(t), 'rescued.db');
  await recover([segment], { output, keepsTail: true }, plainContext({ disk: UNSYNCED_DISK }));
  return [...liveAt(versionsIn(readFileSync(output))).keys()];
}

const SECOND_DAMAGE: Record<string, (bytes: Buffer) => Buffer> = {
  'another one': (bytes) => bytes.fill(0, 10_240, 10_752),
  'a cut': (bytes) => bytes.subarray(0, bytes.indexOf('k290')),
};

for (const [name, damage] of Object.entries(SECOND_DAMAGE))
  test(`applies the entries between a zeroed sector and ${name}`, async (t) => {
    const keys = await keysAfter(t, await segmentOf(t, puts(300)), (bytes) =>
      damage(bytes.fill(0, 1024, 1536)),
    );
    assert.ok(keys.length >= 270, `${keys.length} keys`);
  });

test('does not apply entries inside a value, although they have the indexes of lost ones', async (t) => {
  const forged = readFileSync(await segmentOf(t, [...puts(20), put('admin1'), put('admin2'), put('admin3')]));
  const { frames, end } = mapSegment(forged);
  const records = forged.subarray(
    frames.findLast((at) => at < forged.indexOf('admin1')),
    end,
  );
  // One of the paddings aligns the records as in a segment.
  for (let padding = 0; padding < 8; padding++) {
    const value = Buffer.concat([Buffer.alloc(padding, 1), records, Buffer.alloc(1024)]);
    const segment = await segmentOf(t, [
      ...puts(25),
      { put: { key: text('guest'), value } },
      put('a'),
      put('b'),
    ]);
    const keys = await keysAfter(t, segment, (bytes) =>
      bytes.fill(0, bytes.indexOf('k18'), bytes.indexOf('guest')),
    );
    assert.deepEqual(
      keys.filter((key) => !key.startsWith('k')),
      ['a', 'b'],
    );
  }
});
