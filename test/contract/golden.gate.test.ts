/** Runs every case under `test/golden`, and validates the JSON of its commands against the schema. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import {
  formatGolden,
  GOLDEN_VARIABLE,
  type GoldenCall,
  type GoldenCase,
  goldenFiles,
  parseGolden,
  runGolden,
} from '../support/golden.ts';
import { assertValidJson } from '../support/json-validation.ts';

const isWriting = process.env[GOLDEN_VARIABLE] === 'write';

for (const { name, path } of goldenFiles()) {
  describe(`golden ${name}`, () => {
    const cases = parseGolden(readFileSync(path, 'utf8'));
    const seen: GoldenCase[] = [];
    for (const item of cases) {
      test(item.script, async () => {
        const calls: GoldenCall[] = [];
        const expected = await runGolden(item.script, calls);
        seen.push({ ...item, expected });
        if (isWriting && seen.length === cases.length) writeFileSync(path, formatGolden(seen));
        if (!isWriting) assert.equal(expected, item.expected);
        for (const call of calls) await assertValidJson(call);
      });
    }
    test('the file is in canonical form', { skip: isWriting && 'the golden files are being written' }, () => {
      assert.equal(readFileSync(path, 'utf8'), formatGolden(cases));
    });
  });
}
