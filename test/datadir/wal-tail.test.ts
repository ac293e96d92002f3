import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { WalTail } from '../../src/datadir/wal-tail.ts';
import { ENTRY_TYPE } from '../../src/format/proto/raftpb.ts';
import { formatSegmentName } from '../../src/format/wal/name.ts';
import { SegmentWriter } from '../../src/format/wal/writer.ts';
import { endOf } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';
import { UNSYNCED_DISK } from '../support/simulated-member.ts';

/**
 * Writes records in a short notation: `INDEX/TERM` is an entry, and with a `!` a change of members. `cCOMMIT/TERM` is a HardState,
 * and with a `!` one with a vote for this member. `sINDEX/TERM` is a snapshot record, and `|` begins a segment.
 */
function createWal(t: TestContext) {
  const walDir = scratch(t);
  let sequence = 0;
  const pathOf = (number: number): string => join(walDir, formatSegmentName({ sequence: number, index: 0 }));
  const begin = (crc: number): SegmentWriter =>
    SegmentWriter.create(UNSYNCED_DISK, pathOf(sequence++), {
      zeros: 'write',
      preallocateBytes: 4096,
      crc,
    }).metadata({
      nodeId: 1n,
      clusterId: 7n,
    });
  begin(0).close();
  const write = (records: string): void => {
    const end = endOf(walDir);
    let writer = SegmentWriter.append(UNSYNCED_DISK, end.file, { ...end, zeros: 'write' });
    for (const word of records.split(' ')) {
      const [index = 0, term = 2] = word.match(/\d+/g)?.map(Number) ?? [];
      const isMarked = word.endsWith('!');
      if (word === '|') {
        writer.close();
        writer = begin(writer.crc);
      } else if (word.startsWith('c')) writer.state({ commit: index, term, vote: isMarked ? 1n : 2n });
      else if (word.startsWith('s')) writer.snapshot({ index, term });
      else writer.entry({ index, term, type: isMarked ? ENTRY_TYPE.confChange : ENTRY_TYPE.normal });
    }
    writer.close();
  };
  const tail = new WalTail(walDir);
  /** Returns the records up to the end, with `X` for each break. */
  const read = (sizeMax = Infinity): string => {
    const words: string[] = [];
    for (let isAtEnd = false; !isAtEnd;) {
      const part = tail.read(sizeMax);
      words.push(...part.records.map(({ entry }) => (entry ? `${entry.index}/${entry.term}` : 's')));
      if (part.breakReason !== undefined) words.push('X');
      ({ isAtEnd } = part);
    }
    return words.join(' ').replaceAll('/2', '');
  };
  return { write, read, pathOf };
}

for (const [what, ...steps] of [
  ['only committed entries', '1 2 3 c2', '1 2', 'c3', '3', '4', ''],
  ['the entries of a later leader', '1 2 3 c1', '1', '2/3 c2/3', '2/3'],
  ['entries that are committed in the next segment', '1 2 c1', '1', '| 3 c3 | 4 c4', '2 3 4'],
  ['from the segment before the last', '1 c1 | 2 c2 | 3 c3', '2 3'],
  ['the snapshot records of a start and of a restore', 's0/0 1/1 c1/1 s1/1 2 c2 s2', 's 1/1 s 2'],
  ['past a snapshot of its own', '1 2 c1', '1', 's2 3 c3', '2 3'],
  ['no entry that a received snapshot has replaced', '1 2 3 c1', '1', 's3/3 c3/3 4/3 c4/3', 'X 4/3'],
  ['a break at a hole', '1 c1', '1', '5 c5', 'X 5'],
  ['a break at a committed entry that is written again', '1 2 c2', '1 2', '2/3 c2/3', 'X 2/3'],
  ['no entry that a forced removal has replaced', '1 2 c1', '1', '2! c2 3/3 4/3 c4/3', 'X 4/3'],
  ['no entry that a forced leader has replaced', '1 2 c1', '1', '2/3 c1/3! 3/3 4/3 c4/3', 'X 4/3'],
] as const)
  for (const sizeMax of [1, Infinity])
    test(`reads ${what}, in parts of ${sizeMax} bytes`, (t) => {
      const { write, read } = createWal(t);
      for (let at = 0; at < steps.length; at += 2) {
        write(steps[at]!);
        assert.equal(read(sizeMax), steps[at + 1]);
      }
    });

test('waits for a frame that is half written', (t) => {
  const { write, read, pathOf } = createWal(t);
  write('1 c1 2 c2');
  const whole = readFileSync(pathOf(0));
  const end = whole.findLastIndex(Boolean);
  writeFileSync(pathOf(0), Buffer.from(whole).fill(0, end - 2));
  assert.equal(read(), '1');
  writeFileSync(pathOf(0), whole);
  assert.equal(read(), '2');
});

test('reports a break if the last frame has changed, or its segment is gone', (t) => {
  const { write, read, pathOf } = createWal(t);
  write('1 c1');
  const earlier = readFileSync(pathOf(0));
  write('2 c2');
  assert.equal(read(), '1 2');
  writeFileSync(pathOf(0), earlier);
  write('2/3 c2/3');
  assert.equal(read(), 'X 1 2/3');
  write('| 3/3 c3/3');
  rmSync(pathOf(0));
  assert.equal(read(), 'X 3/3');
});

test('goes on behind a damaged segment, after a break', (t) => {
  const { write, read, pathOf } = createWal(t);
  write('1 c1 2 c2 | 3 c3');
  const bytes = readFileSync(pathOf(0));
  bytes[bytes.findLastIndex(Boolean)]! ^= 1;
  writeFileSync(pathOf(0), bytes);
  assert.equal(read(), '1 X 3');
});
