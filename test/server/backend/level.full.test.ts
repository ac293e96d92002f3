import assert from 'node:assert/strict';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { before, after, describe, test } from 'node:test';
import { temporaryPath } from '../../../src/base/fs/temporary-name.ts';
import { CorruptError, RefusedError, type ToolError } from '../../../src/errors.ts';
import { manifestAt } from '../../../src/format/level-current.ts';
import { RECORD_HEAD_SIZE } from '../../../src/format/level/layout.ts';
import { LevelBackend } from '../../../src/server/backend/level.ts';
import { contentOfSource, fileOfView } from '../../support/database-content.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { openWriter } from '../../support/level-writer.ts';
import { NEEDS_LEVELDB } from '../../support/needs.ts';
import { treeOf } from '../../support/member-copy.ts';
import { openAt, putKeys } from '../../support/opened-member.ts';
import { scratch } from '../../support/scratch.ts';

const disk = hastyDisk();

describe('a member on the level engine', NEEDS_LEVELDB, () => {
  const dataDir = join(scratch({ after }), 'data');
  const database = join(dataDir, 'member/snap/db');

  before(async () => {
    const member = await openAt(dataDir, { engine: 'level', disk });
    await putKeys(member, 'k', 100);
    await member.release();
  });

  test('is detected automatically, and rejected if bolt is requested', async () => {
    const member = await openAt(dataDir, { disk });
    assert.equal(member.applier.keys.range({ key: Buffer.from('k7'), end: undefined }).length, 1);
    await member.release();
    const before = treeOf(dataDir);
    await assert.rejects(openAt(dataDir, { engine: 'bolt', disk }), (error: ToolError) => {
      assert.ok(error instanceof RefusedError);
      assert.match(error.hint!, /etcdkit convert .* --to bolt/);
      return true;
    });
    assert.deepEqual(treeOf(dataDir), before);
  });

  test('cannot be opened twice', async () => {
    const member = await openAt(dataDir, { disk });
    await assert.rejects(openAt(dataDir, { disk }), (error: ToolError) => error.code === 'lock.held');
    await putKeys(member, 'later', 5);
    await member.release();
  });

  test('removes the leftovers of a killed process', async () => {
    const unfinished = temporaryPath(database);
    mkdirSync(unfinished);
    writeFileSync(join(unfinished, '000003.log'), 'x');
    await (await openAt(dataDir, { disk })).release();
    assert.ok(!existsSync(unfinished));
    assert.deepEqual(readdirSync(join(dataDir, 'member/snap')), ['db']);
  });

  test('starts with a torn manifest edit, which LevelDB itself rejects', async (t) => {
    const copy = join(scratch(t), 'data');
    cpSync(dataDir, copy, { recursive: true });
    const path = join(copy, 'member/snap/db');
    const manifest = manifestAt(path)!;
    const content = readFileSync(manifest);
    const edit = content.subarray(0, RECORD_HEAD_SIZE + content.readUInt16LE(4));
    appendFileSync(manifest, Buffer.from(edit).fill(0, 10, 20));
    await assert.rejects(openWriter(path));
    const member = await openAt(copy, { disk });
    assert.equal(member.applier.keys.range({ key: Buffer.from('k7'), end: undefined }).length, 1);
    await member.release();
    await (await openWriter(path)).close();
  });

  test('can be closed while views are open, and they stay readable', async () => {
    const member = await openAt(dataDir, { disk });
    const view = await member.backend.openView();
    const rows = contentOfSource(await fileOfView(view));
    const [first] = member.backend.scan('key');
    assert.ok(first);
    await putKeys(member, 'more', 50);
    await member.backend.defrag();
    await member.release();
    assert.deepEqual(contentOfSource(await fileOfView(view)), rows);
    view.close();
  });

  test('is refused when LevelDB has lost a row', async (t) => {
    const copy = join(scratch(t), 'data');
    cpSync(dataDir, copy, { recursive: true });
    const writer = await openWriter(join(copy, 'member/snap/db'));
    const [lost] = await writer.keys({ gt: Buffer.from('key\0'), limit: 3 }).all();
    await writer.del(lost!);
    await writer.close();
    await assert.rejects(openAt(copy, { disk }), { code: 'agreement.content' });
    const backend = await LevelBackend.open(disk, join(copy, 'member/snap/db'));
    assert.throws(() => [...backend.scan('key')], { code: 'level.row.missing' });
    await backend.close();
  });

  test('is refused when it is damaged, naming the file', async () => {
    writeFileSync(join(database, 'CURRENT'), 'MANIFEST-999999\n');
    await assert.rejects(openAt(dataDir, { disk }), (error: ToolError) => {
      assert.ok(error instanceof CorruptError);
      assert.match(error.message, /MANIFEST-999999/);
      assert.match(error.hint!, /backup/);
      return true;
    });
  });
});

const DESCRIPTORS = '/proc/self/fd';

test(
  'leaves no file open if damage prevents opening a view',
  {
    skip: NEEDS_LEVELDB.skip || (existsSync(DESCRIPTORS) ? false : 'needs Linux'),
  },
  async (t) => {
    const path = join(scratch(t), 'db');
    const backend = await LevelBackend.open(disk, path, { isNew: true });
    for (let i = 0; i < 100; i++) backend.put('key', Buffer.from(`k${i}`), Buffer.from('value'));
    await backend.defrag();
    for (const name of readdirSync(path).filter((file) => file.endsWith('.ldb'))) {
      const table = readFileSync(join(path, name));
      table[10]! ^= 1;
      writeFileSync(join(path, name), table);
    }
    const openCount = readdirSync(DESCRIPTORS).length;
    await assert.rejects(backend.openView(), CorruptError);
    assert.equal(readdirSync(DESCRIPTORS).length, openCount);
    await backend.close();
  },
);
