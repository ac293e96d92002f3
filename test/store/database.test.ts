import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { closeSync, openSync, renameSync, truncateSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { CorruptError, type Finding, ToolError } from '../../src/errors.ts';
import { encodeMetaPage } from '../../src/format/bolt/meta.ts';
import { assertUnchanged, type Database, hasChanged, openDatabase } from '../../src/store/database.ts';
import { scratch } from '../support/scratch.ts';
import { unchanged } from '../support/unchanged.ts';
import { buildDatabase, put, sealed } from './database-builder.ts';

const DATABASE = buildDatabase({ records: [put(2, 'a')] });

type Scope = Parameters<typeof scratch>[0];

function fileOf(t: Scope, bytes: Uint8Array): string {
  const path = join(scratch(t), 'test.db');
  writeFileSync(path, bytes);
  return path;
}

function opened(t: Scope, bytes: Uint8Array): Database {
  const database = openDatabase(fileOf(t, bytes));
  t.after(() => database.close());
  return database;
}

describe('openDatabase', () => {
  test('separates the trailer from the content', (t) => {
    const file = sealed(DATABASE);
    const { contentSize, trailer } = opened(t, file);
    assert.equal(contentSize, DATABASE.length);
    assert.deepEqual(trailer, new Uint8Array(createHash('sha256').update(DATABASE).digest()));
  });

  test('treats a file without a trailer as content only', (t) => {
    const database = opened(t, DATABASE);
    assert.equal(database.contentSize, DATABASE.length);
    assert.equal(database.trailer, undefined);
  });

  test('recognises only 32 extra bytes as a trailer', (t) => {
    assert.equal(opened(t, Buffer.concat([DATABASE, Buffer.alloc(31)])).trailer, undefined);
  });

  test('does not modify the file', async (t) => {
    const path = fileOf(t, sealed(DATABASE));
    await unchanged(path, () => openDatabase(path).close());
  });

  test('reports damage to the sink', (t) => {
    const findings: Finding[] = [];
    const bytes = DATABASE.slice();
    // The page id in the header of page 2.
    bytes[2 * 4096]! ^= 1;
    const database = openDatabase(fileOf(t, bytes), (finding) => findings.push(finding));
    t.after(() => database.close());
    for (const bucket of database.bolt.buckets()) {
      const leaves = database.bolt.leaves(bucket);
      while (leaves.next());
    }
    assert.ok(findings.some(({ code }) => code === 'bolt.page.id'));
  });
});

describe('openDatabase rejects', () => {
  const cases: Array<[what: string, make: (t: Scope) => string, code: string, kind: typeof ToolError]> = [
    ['a missing file', (t) => join(scratch(t), 'none'), 'io.not-found', ToolError],
    ['a directory', (t) => scratch(t), 'io.not-a-file', ToolError],
    ['an empty file', (t) => fileOf(t, new Uint8Array()), 'kind.empty', ToolError],
    ['a trailer alone', (t) => fileOf(t, new Uint8Array(32)), 'bolt.meta.none', CorruptError],
    ['zeros', (t) => fileOf(t, new Uint8Array(65536)), 'bolt.meta.none', CorruptError],
    ['text', (t) => fileOf(t, Buffer.from('hello, world\n')), 'bolt.meta.none', CorruptError],
  ];
  for (const [what, make, code, kind] of cases) {
    test(what, (t) => {
      const path = make(t);
      assert.throws(
        () => openDatabase(path),
        (error: unknown) => error instanceof kind && error.code === code && error.where?.file === path,
      );
    });
  }

  test('without leaking a descriptor', (t) => {
    const path = fileOf(t, new Uint8Array(65536));
    const probe = (): number => {
      const fd = openSync(path, 'r');
      closeSync(fd);
      return fd;
    };
    const before = probe();
    for (let i = 0; i < 5; i++) assert.throws(() => openDatabase(path));
    assert.equal(probe(), before);
  });
});

describe('hasChanged', () => {
  /** Simulates a commit, which overwrites the older meta page. */
  function commit(path: string, { bolt }: Database, txid: bigint): void {
    const fd = openSync(path, 'r+');
    const page = bolt.live.page === 0 ? 1 : 0;
    writeSync(fd, encodeMetaPage({ ...bolt.live, page, txid }), 0, 4096, page * 4096);
    closeSync(fd);
  }

  test('detects a commit', (t) => {
    const database = opened(t, DATABASE);
    assert.equal(hasChanged(database), false);
    assertUnchanged(database);
    commit(database.path, database, database.bolt.live.txid + 1n);
    assert.equal(hasChanged(database), true);
    assert.throws(() => assertUnchanged(database), { code: 'backup.changing' });
  });

  test('detects that both meta pages were destroyed', (t) => {
    const database = opened(t, DATABASE);
    writeFileSync(database.path, new Uint8Array(DATABASE.length));
    assert.equal(hasChanged(database), true);
  });

  test('detects a truncation to zero bytes', (t) => {
    const database = opened(t, DATABASE);
    truncateSync(database.path, 0);
    assert.equal(hasChanged(database), true);
  });

  test('ignores a rename over the path, because the old file stays open', (t) => {
    const database = opened(t, DATABASE);
    const other = `${database.path}.new`;
    writeFileSync(other, buildDatabase({ txid: 99n }));
    renameSync(other, database.path);
    assert.equal(hasChanged(database), false);
  });
});
