import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import type { Finding } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import {
  dumpEntries,
  type DumpHead,
  type EntriesOptions,
  dumpRecords,
} from '../../../src/commands/wal/dump.ts';
import {
  memberOf,
  plant,
  SEGMENT_0,
  SNAP,
  snapFile,
  unchangedTree,
  WITH_SNAP,
} from '../../check/directories.ts';
import { readFixture, VERSIONS } from '../../support/fixtures.ts';

interface Dumped {
  head: DumpHead;
  indexes: number[];
  findings: Finding[];
}

async function dump(path: string, options: Partial<EntriesOptions> = {}): Promise<Dumped> {
  const dumped: Partial<Dumped> & Pick<Dumped, 'indexes' | 'findings'> = { indexes: [], findings: [] };
  const all: EntriesOptions = {
    entryType: ['Normal', 'ConfigChange'],
    onFinding: (finding) => dumped.findings.push(finding),
    onHead: (head) => void (dumped.head = head),
    onItem: ({ index }) => dumped.indexes.push(index) > 0,
  };
  await dumpEntries(path, { ...all, ...options }, plainContext());
  return dumped as Dumped;
}

const refuse = ({ message }: Finding): void => assert.fail(message);
const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);

describe('dumps the same records as an independent reader', () => {
  for (const version of VERSIONS) {
    test(version, async () => {
      const names = ['', 'META', 'ENTRY', 'STATE', 'CRC', 'SNAP'];
      const lines = ['offset recBytes pad type crc ok dataHex(first 60)'];
      const member = memberOf(version, 'whole');
      let [end, last] = [0, 0];
      await unchangedTree(join(member, 'snap'), () =>
        dumpRecords(
          member,
          {
            onFinding: refuse,
            onItem({ record, at, number }) {
              assert.equal(number, lines.length);
              const { type, crc, data, size, isVerified } = record;
              const padding = (8 - (recordLength(record) % 8)) % 8;
              assert.equal(size, 8 + recordLength(record) + padding);
              [end, last] = [at.offset + size, crc];
              const hex = Buffer.from(data).toString('hex').slice(0, 120);
              const state = isVerified && !record.fault ? 'True' : 'False';
              lines.push(
                `${at.offset} ${recordLength(record)} ${padding} ${names[type]} ${crcText(crc)} ${state} ${hex}`,
              );
              return true;
            },
          },
          plainContext(),
        ),
      );
      lines.push(`end ${end} size 64000000 finalCrc ${crcText(last)}`);
      const expected = readFixture(`expected/wal-${version}.txt`).toString().trimEnd().split('\n');
      assert.deepEqual(lines, expected);
    });
  }

  const crcText = (crc: number): string => crc.toString(16).padStart(8, '0');
  /** Returns the length of a record without its frame header and padding. */
  const recordLength = ({
    offset,
    data,
    dataOffset,
  }: {
    offset: number;
    data: Uint8Array;
    dataOffset: number;
  }): number => dataOffset + data.length - offset - 8;
});

describe('entries', () => {
  test('start after the newest intact snapshot', async (t) => {
    const { directory, member } = plant(t, { ...WITH_SNAP, log: { ...WITH_SNAP.log, cutAt: 15 } });
    const { head, indexes, findings } = await dump(directory);
    assert.deepEqual([head.snapshot?.index, head.entryCount, head.lastIndex], [10, 10, 20]);
    assert.deepEqual([indexes, findings], [range(11, 20), []]);

    writeFileSync(join(member, 'snap', '0000000000000002-0000000000000010.snap'), 'broken');
    const again = await dump(member);
    assert.deepEqual(
      [again.head.snapshot?.index, again.findings.map(({ code }) => code)],
      [10, ['snap.malformed']],
    );
    writeFileSync(
      join(member, 'snap', '0000000000000002-0000000000000010.snap'),
      snapFile({ index: 16, term: 2 }),
    );
    assert.deepEqual((await dump(member)).indexes, range(17, 20));
    assert.deepEqual((await dump(member, { startSnap: SNAP })).indexes, range(11, 20));
    assert.deepEqual((await dump(join(member, 'wal'))).indexes, range(1, 20));
  });

  test('are filtered by index range', async (t) => {
    const { directory } = plant(t, { log: { cutAt: 15 } });
    const { head, indexes } = await dump(directory, { startIndex: 16, endIndex: 19 });
    assert.deepEqual(
      [head.snapshot, head.entryCount, head.lastIndex, indexes],
      [undefined, 3, 18, [16, 17, 18]],
    );
    assert.deepEqual((await dump(directory, { startIndex: 15 })).indexes, range(15, 20));
    const none = await dump(directory, { startIndex: 50 });
    assert.deepEqual([none.head.entryCount, none.head.lastIndex, none.indexes], [0, undefined, []]);
  });

  test('are dumped despite a damaged record, which is reported', async (t) => {
    const { directory, member } = plant(t);
    const path = join(member, 'wal', SEGMENT_0);
    const bytes = readFileSync(path);
    const offsets: number[] = [];
    await dumpRecords(
      directory,
      { onFinding: refuse, onItem: ({ at }) => offsets.push(at.offset) > 0 },
      plainContext(),
    );
    // The term of entry 5.
    bytes[offsets[7]! + 8 + 12]! ^= 0x40;
    writeFileSync(path, bytes);
    const { head, indexes, findings } = await dump(directory);
    assert.equal(head.entryCount, 19);
    assert.deepEqual(indexes, [...range(1, 4), ...range(6, 20)]);
    assert.deepEqual(
      findings.map(({ code, where }) => [code, where.offset]),
      [
        ['wal.record.crc', offsets[7]],
        ['wal.entry.gap', offsets[8]],
      ],
    );
  });
});

describe('a WAL with a concurrent writer', () => {
  test('omits data appended between the two passes', async (t) => {
    const { directory, member } = plant(t);
    const path = join(member, 'wal', SEGMENT_0);
    const indexes: number[] = [];
    await dumpEntries(
      directory,
      {
        entryType: ['Normal'],
        onFinding: refuse,
        // Append a partly written record.
        onHead: () => appendFileSync(path, Buffer.from('700000000000000008021000', 'hex')),
        onItem: ({ index }) => indexes.push(index) > 0,
      },
      plainContext(),
    );
    assert.deepEqual(indexes, range(1, 20));
  });

  test('fails with backup.changing if a segment disappears', async (t) => {
    const { directory, member } = plant(t, { log: { cutAt: 15 } });
    const last = join(member, 'wal', '0000000000000001-000000000000000f.wal');
    const run = dumpEntries(
      directory,
      {
        entryType: ['Normal'],
        onFinding: refuse,
        onHead: () => renameSync(last, `${last}.gone`),
        onItem: () => true,
      },
      plainContext(),
    );
    await assert.rejects(run, { code: 'backup.changing', message: /^CHANGED WHILE READ/ });
  });
});
