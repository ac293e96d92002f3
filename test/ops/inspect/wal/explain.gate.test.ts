import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { plainContext } from '../../../../src/input/context.ts';
import { dumpRecords } from '../../../../src/ops/inspect/wal/dump.ts';
import { explainOffset } from '../../../../src/ops/inspect/wal/explain.ts';
import { memberOf, SEGMENT_0 } from '../../../check/directories.ts';
import * as fc from '../../../support/fast-check.ts';
import { scratch } from '../../../support/scratch.ts';

const USED = 12_288;
const path = join(memberOf('3.6'), 'wal', SEGMENT_0);

test('annotates each byte of a record exactly once, for any offset in it', async () => {
  const wal = join(memberOf('3.6'), 'wal');
  const findings = ({ message }: { message: string }): void => assert.fail(message);
  await dumpRecords(wal, { findings }, plainContext(), ({ record, at, number }) => {
    for (const offset of [at.offset, at.offset + record.size - 1]) {
      const found = explainOffset(path, offset);
      assert.ok(found.kind === 'record');
      assert.deepEqual([found.number, found.record.offset], [number, at.offset]);
      let end = at.offset;
      for (const note of found.notes) {
        assert.equal(note.offset, end, note.field);
        assert.ok(note.bytes.length <= note.size);
        end += note.size;
      }
      assert.equal(end, at.offset + record.size);
    }
  });
});

test('returns a gap after the last record and rejects an offset beyond the file', () => {
  const found = explainOffset(path, USED);
  assert.ok(found.kind === 'gap');
  assert.deepEqual([found.offset, found.recordCount, found.verdict], [USED, 70, 'preallocated']);
  assert.throws(() => explainOffset(path, 64_000_000), { code: 'usage' });
});

test('returns complete notes or a gap for any damage', (t) => {
  const real = readFileSync(path).subarray(0, USED + 64);
  const damaged = join(scratch(t), 'x.wal');
  fc.assert(
    fc.property(
      fc.nat(USED),
      fc.uint8Array({ minLength: 1, maxLength: 20 }),
      fc.nat(USED),
      (at, edit, offset) => {
        const bytes = Buffer.from(real);
        bytes.set(edit.subarray(0, bytes.length - at), at);
        writeFileSync(damaged, bytes);
        const found = explainOffset(damaged, offset);
        if (found.kind === 'gap') return assert.ok(found.size > 0);
        const sum = [...found.notes].reduce((total, { size }) => total + size, 0);
        assert.equal(sum, found.record.size);
      },
    ),
    { numRuns: 200 },
  );
});
