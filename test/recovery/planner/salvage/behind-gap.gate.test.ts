import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { FRAME_WORD_SIZE, SECTOR_SIZE } from '../../../../src/format/wal/layout.ts';
import { plainContext } from '../../../../src/context.ts';
import { recover } from '../../../../src/recovery/recover.ts';
import { filesIn } from '../../../check/directories.ts';
import { mapDatabase } from '../../../fuzz/database-map.ts';
import { mapSegment } from '../../../fuzz/log-map.ts';
import { put, remove } from '../../../store/apply/state-machine.ts';
import { text } from '../../../store/database-builder.ts';
import { liveAt, versionsIn } from '../../../support/recovery-truth.ts';
import { scratch } from '../../../support/scratch.ts';
import { type Request, SimulatedMember, UNSYNCED_DISK, walPath } from '../../../support/simulated-member.ts';
import { puts } from '../../../support/workloads.ts';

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
  await recover([segment], { output, keepTail: true }, plainContext({ disk: UNSYNCED_DISK }));
  return [...liveAt(versionsIn(readFileSync(output))).keys()];
}

/** Returns the last sector boundary that lies between two non-zero bytes. */
function lastBoundaryInData(bytes: Buffer): number {
  let at = bytes.length - SECTOR_SIZE;
  while (bytes[at - 1] === 0 || bytes[at] === 0) at -= SECTOR_SIZE;
  return at;
}

const SECOND_DAMAGE: Record<string, (bytes: Buffer) => Buffer> = {
  'another one': (bytes) => bytes.fill(0, 10_240, 10_752),
  'a cut': (bytes) => bytes.subarray(0, bytes.indexOf('k290')),
  'a flipped bit': (bytes) => bytes.fill('j', bytes.indexOf('k200'), bytes.indexOf('k200') + 1),
  'a zeroed end': (bytes) => bytes.fill(0, lastBoundaryInData(bytes)),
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

function lengthWord(length: number): Buffer {
  const word = Buffer.alloc(FRAME_WORD_SIZE);
  word.writeUInt32LE(length);
  return word;
}

/** Bytes with which a client can end the records in its value. The request header follows them. */
const ENDINGS: Record<string, Buffer[]> = {
  zeros: [Buffer.alloc(64)],
  'a length beyond the file': [lengthWord(1 << 24)],
  'a length beyond the last record': [lengthWord(16 * SECTOR_SIZE)],
  'a length that leads to a real record': Array.from({ length: 16 }, (_, i) => lengthWord(8 * (i + 1))),
};

/** Yields a segment in which a put holds aligned records. They have the indexes of that put and the entries after it. */
async function* forgedSegments(t: TestContext, ending: Buffer, later: Request[]): AsyncGenerator<string> {
  const admins = Array.from({ length: 30 }, (_, i) => put(`admin${i}`));
  const forged = readFileSync(await segmentOf(t, [...puts(5), ...admins]));
  const { frames, end } = mapSegment(forged);
  const records = forged.subarray(
    frames.findLast((at) => at < forged.indexOf('admin0')),
    end,
  );
  for (let padding = 0; padding < 8; padding++) {
    const value = Buffer.concat([Buffer.alloc(padding, 1), records, ending]);
    const segment = await segmentOf(t, [...puts(5), { put: { key: text('guest'), value } }, ...later]);
    if (readFileSync(segment).indexOf(records) % FRAME_WORD_SIZE === 0) yield segment;
  }
}

/** Zeroes the start of the frame that holds the forged records. */
function loseLength(bytes: Buffer): Buffer {
  const key = bytes.indexOf('guest');
  return bytes.fill(
    0,
    mapSegment(bytes).frames.findLast((at) => at < key),
    key,
  );
}

const SURROUNDINGS: Record<string, [later: Request[], damage: (bytes: Buffer) => Buffer]> = {
  'in the last record': [[], (bytes) => loseLength(bytes.fill(0, mapSegment(bytes).frames.at(-1)))],
  'before intact records': [puts(100), loseLength],
  'before another hole': [
    puts(100),
    (bytes) => loseLength(bytes).fill(0, bytes.indexOf('k60'), bytes.indexOf('k63')),
  ],
};

for (const [place, [later, damage]] of Object.entries(SURROUNDINGS))
  describe(`does not apply entries inside a value ${place}`, () => {
    for (const [name, endings] of Object.entries(ENDINGS))
      test(`if they end in ${name}`, async (t) => {
        let count = 0;
        for (const ending of endings)
          for await (const segment of forgedSegments(t, ending, later)) {
            const keys = await keysAfter(t, segment, damage);
            assert.deepEqual(
              keys.filter((key) => !key.startsWith('k')),
              [],
            );
            count++;
          }
        assert.equal(count, endings.length);
      });
  });

test('does not apply an old WAL over the later records of a database without a root page', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(5), put('gone'));
  const { lastIndex } = member;
  member.apply(remove('gone'), ...puts(100));
  const database = await member.commit();
  const { records, pageSize, highWaterMark } = mapDatabase(database);
  for (let page = 0; page < highWaterMark; page++)
    if (records.every((record) => record.page !== page))
      database.fill(0, page * pageSize, (page + 1) * pageSize);
  const output = join(scratch(t), 'rescued.db');
  await recover(
    [await member.directory({ database, lastIndex })],
    { output },
    plainContext({ disk: UNSYNCED_DISK }),
  );
  assert.equal(liveAt(versionsIn(readFileSync(output))).has('gone'), false);
});
