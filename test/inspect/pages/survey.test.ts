import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import type { Finding } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { readDatabase } from '../../../src/inspect/pages/reading.ts';
import { surveyPages } from '../../../src/inspect/pages/survey.ts';
import { mapPages, type PageMap } from '../../../src/commands/report/page-map.ts';
import { boltFile } from '../../support/bolt-spec.ts';
import { u16At, u64At } from '../../support/damage.ts';
import { fixture, readFixture } from '../../support/fixtures.ts';
import { damage } from '../../support/mutate.ts';
import { scratch } from '../../support/scratch.ts';

async function map(path: string): Promise<{ map: PageMap; kinds: string; findings: Finding[] }> {
  const findings: Finding[] = [];
  const report = (finding: Finding): void => void findings.push(finding);
  const found = mapPages(await readDatabase(path, { report }, plainContext(), surveyPages));
  const kinds = [...found.runs()].map(({ first, count, kind }) => `${first}+${count} ${kind}`).join(', ');
  return { map: found, kinds, findings };
}

test('classifies every page of an intact file', async () => {
  assert.equal((await map(fixture('snap/snap-3.4.db'))).findings.length, 0);
  const { kinds, findings, map: found } = await map(fixture('bbolt/nested.db'));
  assert.equal(kinds, '0+2 meta, 2+2 free, 4+1 leaf, 5+2 overflow, 7+4 leaf, 11+1 freelist');
  assert.deepEqual(findings, []);
  assert.equal(
    [...found.counts.values()].reduce((sum, count) => sum + count, 0),
    found.pageCount,
  );
});

test('marks lost, damaged, unreached and missing pages', async (t) => {
  const path = join(scratch(t), 'db');
  const sound = Uint8Array.from(gunzipSync(readFixture('bbolt/smallfl.db.gz')));
  const PAGE = 4096;
  /** Offset of the branch page above all leaves. */
  const branch = 48 * PAGE;
  const kindsOf = async (bytes: Uint8Array): Promise<string> => {
    writeFileSync(path, bytes);
    return (await map(path)).kinds;
  };
  assert.equal(
    await kindsOf(sound),
    '0+2 meta, 2+2 free, 4+9 leaf, 13+8 free, 21+7 leaf, 28+11 free, 39+9 leaf, 48+1 branch, 49+1 leaf, 50+1 freelist',
  );

  // Remove the last page, 38, from the freelist.
  const lost = await kindsOf(damage(sound, { what: '', patches: [u16At(50 * PAGE + 10, 20)] }));
  assert.match(lost, /28\+10 free, 38\+1 lost, 39\+9 leaf/);
  // Point the second child at the first.
  const twice = await kindsOf(damage(sound, { what: '', patches: [u64At(branch + 16 + 16 + 8, 4)] }));
  assert.match(twice, /4\+1 damaged, 5\+1 unreached, 6\+7 leaf/);
  const hidden = await kindsOf(damage(sound, { what: '', patches: [u64At(branch, 4)] }));
  assert.match(hidden, /^0\+2 meta, 2\+2 free, 4\+9 unreached/);
  assert.match(hidden, /48\+1 damaged/);
  assert.match(await kindsOf(sound.subarray(0, 10 * PAGE)), /^0\+2 meta, 2\+8 unreached, 10\+41 missing$/);
});

test('handles a huge high-water mark in bounded time and memory', async (t) => {
  const path = join(scratch(t), 'db');
  writeFileSync(
    path,
    boltFile({
      root: 2,
      pages: { 2: { leaf: [{ bucket: 'b', inline: [['k', 'v']] }] } },
      metas: [{ highWaterMark: 2 ** 40 }, { highWaterMark: 2 ** 40 }],
    }),
  );
  const { kinds, findings } = await map(path);
  assert.equal(kinds, `0+2 meta, 2+1 leaf, 3+${2 ** 40 - 3} missing`);
  assert.equal(findings[0]!.code, 'backup.size');
});
