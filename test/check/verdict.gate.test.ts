import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { verify } from '../../src/check/verify.ts';
import { isFreelistDamage } from '../../src/format/bolt/freelist.ts';
import { HEADER_SIZE, PAGE_FREELIST, PAGE_HEADER } from '../../src/format/bolt/layout.ts';
import { encodeMetaPage } from '../../src/format/bolt/meta.ts';
import { plainContext } from '../../src/context.ts';
import { defrag } from '../../src/commands/defrag/defrag.ts';
import { buildDatabase, openBytes, put, sealed } from '../store/database-builder.ts';
import { readDatabaseRows } from '../support/database-rows.ts';
import { databaseOf } from '../support/migration.ts';
import { runPrinted } from '../support/printed-command.ts';
import { scratch } from '../support/scratch.ts';
import { adviceText } from '../support/advice.ts';
import { plantMember } from './directories.ts';

const PAGE_SIZE = 1024;
const TREE = buildDatabase({
  pageSize: PAGE_SIZE,
  records: Array.from({ length: 100 }, (_, i) => put(i + 2, `key${i}`)),
});
const { live } = openBytes(TREE);
const LIST = live.highWaterMark;
const FREE = [LIST + 1, LIST + 2];

interface FreelistSpec {
  ids?: number[];
  header?: { id?: bigint; flags?: number; count?: number; overflow?: number };
  freeCount?: number;
  /** Page that the meta pages name as the freelist. */
  freelist?: number;
}

/** Returns `TREE`, followed by a freelist page and free pages. */
function withFreelist({
  ids = FREE,
  header,
  freeCount = FREE.length,
  freelist = LIST,
}: FreelistSpec): Buffer {
  const highWaterMark = LIST + 1 + freeCount;
  const bytes = Buffer.concat([TREE], highWaterMark * PAGE_SIZE);
  for (const page of [0, 1])
    bytes.set(encodeMetaPage({ ...live, page, freelist, highWaterMark }), page * PAGE_SIZE);
  const list = bytes.subarray(LIST * PAGE_SIZE);
  PAGE_HEADER.encode(
    { id: BigInt(LIST), flags: PAGE_FREELIST, count: ids.length, overflow: 0, ...header },
    list,
  );
  ids.forEach((id, i) => list.writeBigUInt64LE(BigInt(id), HEADER_SIZE + 8 * i));
  return bytes;
}

const DAMAGE: Record<string, FreelistSpec> = {
  'a duplicate id': { ids: [...FREE, LIST + 2] },
  'unsorted ids': { ids: FREE.toReversed() },
  'a reachable page': { ids: [live.root, ...FREE] },
  'an id beyond the high-water mark': { ids: [...FREE, 9999] },
  'more leaked pages than a report lists': { freeCount: 1100 },
  'a wrong page id': { header: { id: 0n } },
  'a wrong page type': { header: { flags: 0 } },
  'an impossible count': { header: { count: 5000 } },
  'an impossible overflow': { header: { overflow: 5000 } },
  'the page id of the root page': { freelist: live.root },
};
for (const [title, spec] of Object.entries(DAMAGE)) {
  test(`defrag repairs a freelist with ${title} in place`, async (t) => {
    const dataDir = scratch(t);
    plantMember(dataDir);
    const path = databaseOf(dataDir);
    writeFileSync(path, withFreelist(spec));
    const rows = readDatabaseRows(path);
    const { findings, next } = await verify(path);
    assert.ok(findings.every(isFreelistDamage));
    assert.match(adviceText(next), /no key is affected.*etcdkit defrag/);
    await defrag(dataDir, { timeout: 10_000 }, plainContext());
    assert.equal((await verify(path)).verdict, 'GOOD');
    assert.deepEqual(readDatabaseRows(path), rows);
  });
}

const USABLE: Record<string, Uint8Array> = {
  'a healthy backup': sealed(TREE),
  'a database with freelist damage': withFreelist({ ids: [] }),
  'a backup with freelist damage': sealed(withFreelist({ ids: [] })),
  'truncated-backup without its digest': TREE,
  'truncated-backup without a part of its digest': sealed(TREE).subarray(0, -10),
  'truncated-backup without a free page': withFreelist({}).subarray(0, -1500),
};
for (const [title, bytes] of Object.entries(USABLE)) {
  test(`prints a working command for ${title}`, async (t) => {
    const folder = scratch(t);
    const path = join(folder, 'my backup.db');
    writeFileSync(path, bytes);
    runPrinted(adviceText((await verify(path)).next), folder);
    const result = title.includes('freelist') ? 'NEW' : 'out/default.etcd';
    const { damageCount, facts } = await verify(join(folder, result));
    assert.deepEqual([damageCount, facts['keys']], [0, 100]);
  });
}

test('does not blame the freelist for pages that a damaged tree lost', async (t) => {
  const path = join(scratch(t), 'db');
  const { root } = openBytes(TREE).bucket('key')!;
  writeFileSync(path, withFreelist({}).fill(0, root * PAGE_SIZE, (root + 1) * PAGE_SIZE));
  const { findings, next } = await verify(path);
  assert.ok(findings.some(({ code }) => code === 'bolt.page.unreachable'));
  assert.ok(!findings.some(isFreelistDamage));
  assert.doesNotMatch(adviceText(next), /etcdkit/);
});

test('recommends no restore of a truncated file whose pages were not checked', async (t) => {
  const path = join(scratch(t), 'db');
  writeFileSync(path, TREE.subarray(0, -1500));
  assert.doesNotMatch(adviceText((await verify(path, { isQuick: true })).next), /etcdkit/);
});
