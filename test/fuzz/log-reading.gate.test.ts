/**
 * Runs the WAL and snapshot commands on files with seeded damage. They must agree with verify about damage, print the
 * remaining data, and print only complete items. `ETCDKIT_SEED` repeats a run.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { verifyWal } from '../../src/check/verify-wal.ts';
import { snapText } from '../../src/commands/snap/dump-print.ts';
import { logHeadText, writeLogEntry } from '../../src/commands/wal/dump-print.ts';
import { walText } from '../../src/commands/wal/ls-print.ts';
import { toRecordItem, writeRawRecord } from '../../src/commands/wal/records-print.ts';
import type { Finding } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import { type DumpedRecord, dumpEntries, dumpRecords } from '../../src/commands/wal/dump.ts';
import { walLs } from '../../src/commands/wal/ls.ts';
import { snapDump } from '../../src/commands/snap/dump.ts';
import { memberOf, SEGMENT_0 } from '../check/directories.ts';
import { readFixture } from '../support/fixtures.ts';
import {
  changedOffsets,
  cut,
  damage,
  describeEdit,
  type Edit,
  flipBit,
  type Random,
  randomFor,
  swapUnits,
  zeroUnit,
} from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { rounds, SEED } from '../support/tier.ts';
import { endOf } from './probe.ts';

const ROUNDS = rounds(300);
const CONTEXT = plainContext();
const SNAP = 'datadir/snap-3.6-0000000000000002-0000000000000015.snap';
/** Covers all WAL records and some of the zeros after them. */
const LOG_SIZE = 16_384;

function editOf(random: Random, bytes: Uint8Array): Edit {
  const whole = { start: 0, end: bytes.length };
  const dice = random.below(10);
  if (dice < 5) return flipBit(random, bytes, whole);
  if (dice < 7) return cut(random, whole);
  return dice < 9 ? zeroUnit(random, bytes.length, 512) : swapUnits(random, bytes, 8);
}

/** Runs every WAL command and returns the findings of each. */
async function showLog(directory: string): Promise<Finding[][]> {
  const found: Finding[][] = [[], [], []];
  let text = '';
  const write = (part: string | Uint8Array): void => {
    text += typeof part === 'string' ? part : Buffer.from(part).toString();
  };
  await endOf('entries', () =>
    dumpEntries(
      directory,
      {
        startIndex: 1,
        entryType: ['Normal', 'ConfigChange'],
        onFinding: (finding) => found[0]!.push(finding),
        onHead: (head) => write(logHeadText(head, { startIndex: 1, isDecoded: false })),
        onItem(entry) {
          writeLogEntry(entry, write);
          return true;
        },
      },
      CONTEXT,
    ),
  );
  const onItem = (dumped: DumpedRecord): boolean => {
    writeRawRecord(dumped.content, write);
    assert.equal(toRecordItem(dumped).offset, dumped.at.offset);
    return true;
  };
  await endOf('records', () =>
    dumpRecords(directory, { onFinding: (finding) => found[1]!.push(finding), onItem }, CONTEXT),
  );
  const options = { onFinding: (finding: Finding) => found[2]!.push(finding) };
  const { value } = await endOf('segments', () => walLs(directory, options, CONTEXT));
  if (value) text += walText(value);
  assert.doesNotMatch(text, /undefined|NaN|\[object/);
  return found;
}

const isDamage = ({ severity }: Finding): boolean => severity !== 'note';

describe('WAL and snapshot commands on seeded damage', () => {
  const directory = scratch({ after });

  test(`${ROUNDS} WALs`, async () => {
    const original = readFileSync(join(memberOf('3.6'), 'wal', SEGMENT_0)).subarray(0, LOG_SIZE);
    const walDir = join(directory, 'wal');
    mkdirSync(walDir);
    let damagedCount = 0;
    for (let i = 0; i < ROUNDS; i++) {
      const random = randomFor(SEED, 3000, i);
      const edit = editOf(random, original);
      if (edit.size === undefined && changedOffsets(original, edit).length === 0) continue;
      const name = `ETCDKIT_SEED=${SEED} #${i} ${describeEdit(edit)}`;
      writeFileSync(join(walDir, SEGMENT_0), damage(original, edit));
      const found = await showLog(walDir).catch((error: unknown) => {
        throw new assert.AssertionError({ message: `${name}: ${(error as Error).stack}` });
      });
      const report = await verifyWal(walDir);
      const isUnsound = report.findings.some((one) => isDamage(one) && one.code === 'wal.record.crc');
      if (!isUnsound) continue;
      damagedCount++;
      for (const findings of found) assert.ok(findings.some(isDamage), name);
    }
    assert.ok(damagedCount > ROUNDS / 10, `${damagedCount} damaged logs`);
  });

  test(`${ROUNDS} raft snapshots`, async () => {
    const original = readFixture(SNAP);
    const path = join(directory, 'x.snap');
    for (let i = 0; i < ROUNDS; i++) {
      const random = randomFor(SEED, 4000, i);
      const edit = editOf(random, original);
      if (edit.size === undefined && changedOffsets(original, edit).length === 0) continue;
      const name = `ETCDKIT_SEED=${SEED} #${i} ${describeEdit(edit)}`;
      writeFileSync(path, damage(original, edit));
      const findings: Finding[] = [];
      const { value, error } = await endOf(name, () =>
        snapDump(path, { onFinding: (finding) => findings.push(finding) }, CONTEXT),
      );
      assert.ok(error !== undefined || findings.length > 0, name);
      if (value) assert.doesNotMatch(snapText(value), /undefined/);
    }
  });
});
