import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { restore, status } from '../../src/index.ts';
import { plainContext } from '../../src/context.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { buildDatabase, put, sealed, text } from '../store/database-builder.ts';
import { tarOf } from '../support/archives.ts';
import { runPrinted } from '../support/printed-command.ts';
import { scratch } from '../support/scratch.ts';
import { plantMember } from '../check/directories.ts';
import { adviceText } from '../support/advice.ts';

/** The long value puts CRLF pairs on the boundaries of read chunks. */
const records = [put(2, 'a', { value: '\r\n'.repeat(100_000) })];
const DATABASE = Buffer.from(buildDatabase({ records }));
const BACKUP = Buffer.from(sealed(DATABASE));
const SQLITE = Buffer.concat([text('SQLite format 3\0')], 8192);

const toCrlf = (bytes: Buffer): Uint8Array => text(bytes.toString('latin1').replaceAll('\n', '\r\n'));

function fileOf(t: TestContext, bytes: Uint8Array): string {
  const path = join(scratch(t), 'my backup');
  writeFileSync(path, bytes);
  return path;
}

/** Asserts that verify, status and restore name the cause. Returns the last line of verify. */
async function assertCause(t: TestContext, path: string, message: RegExp): Promise<string> {
  const { findings, next } = await verifySnapshot(path, {}, plainContext());
  assert.match(findings[0]!.message, message);
  await assert.rejects(status(path), { message });
  const dataDir = join(scratch(t), 'restored');
  for (const skipHashCheck of [false, true])
    await assert.rejects(restore(path, { dataDir, skipHashCheck }), { message });
  return adviceText(next);
}

test('truncated-backup: counts the missing bytes and recommends no restore', async (t) => {
  // The last size looks like the size of a backup with a digest.
  for (const size of [4096, DATABASE.length - 5000, 8192 + 32]) {
    const next = await assertCause(
      t,
      fileOf(t, BACKUP.subarray(0, size)),
      /\d+ of the database's \d+ bytes are missing/,
    );
    assert.doesNotMatch(next, /restore/);
  }
});

test('truncated-backup: finds no trailer, even if the size fits one', async (t) => {
  const path = fileOf(t, BACKUP.subarray(0, 8192 + 32));
  for (const layers of [undefined, ['pages'] as const]) {
    const { findings, totalBytes } = await verifySnapshot(path, { layers }, plainContext());
    if (!layers) assert.match(findings[0]!.message, /204768 of the database's 212992 bytes/);
    assert.ok(findings.every(({ code }) => code !== 'backup.digest'));
    assert.equal(totalBytes, 8224);
  }
});

test('truncated-backup: status rejects an incomplete digest', async (t) => {
  await assert.rejects(status(fileOf(t, BACKUP.subarray(0, -10))), /a part of its SHA-256/);
});

const EDITED = Buffer.concat([DATABASE, Buffer.alloc(32)]);
const LF_IN_METAS = Buffer.from(sealed(buildDatabase({ records, txid: 0x0a0an })));
const REVERSIBLE: Array<[title: string, original: Buffer, converted: Uint8Array, cause: RegExp]> = [
  ['crlf-converted-backup', BACKUP, toCrlf(BACKUP), /CR before each.*SHA-256 matches/],
  ['crlf-converted-backup with LF in both meta pages', LF_IN_METAS, toCrlf(LF_IN_METAS), /SHA-256 matches/],
  ['crlf-converted-backup without a digest', DATABASE, toCrlf(DATABASE), /converted it$/],
  ['crlf-converted-backup with a wrong digest', EDITED, toCrlf(EDITED), /converted it$/],
  [
    'a backup behind a message',
    BACKUP,
    Buffer.concat([text('Defaulted container\n'), BACKUP]),
    /20 bytes of text/,
  ],
  ['not-an-etcd-file in base64', BACKUP, text(BACKUP.toString('base64')), /encoded with base64/],
];
for (const [title, original, converted, cause] of REVERSIBLE) {
  test(`${title}: prints a command that recovers the original bytes`, async (t) => {
    const folder = scratch(t);
    runPrinted(await assertCause(t, fileOf(t, converted), cause), folder, original === EDITED ? 3 : 0);
    assert.equal(existsSync(join(folder, 'rescued.db')), !title.includes('base64'));
    assert.ok(readFileSync(join(folder, 'NEW')).equals(original));
  });
}

const FOREIGN: Array<[title: string, bytes: Uint8Array, cause: RegExp, next: RegExp]> = [
  ['an SQLite database', SQLITE, /SQLite/, /k3s/],
  ['a compressed SQLite database', gzipSync(SQLITE), /SQLite/, /k3s/],
  ['an archive of certificates', gzipSync(tarOf({ 'pki/ca.crt': text('x') })), /certificates/, /snapshot_/],
  ['an encrypted file', Buffer.concat([text('Salted__')], 544), /encrypted with openssl/, /openssl enc -d/],
  [
    'an error page',
    text('<html><body>403 Forbidden</body></html>\r\n'),
    /text that begins with "<html>/,
    /another backup/,
  ],
];
for (const [title, bytes, cause, next] of FOREIGN) {
  test(`not-an-etcd-file: recognises ${title}`, async (t) => {
    assert.match(await assertCause(t, fileOf(t, bytes), cause), next);
  });
}

test('not-an-etcd-file: names a backup in a directory of backups', async (t) => {
  const folder = dirname(fileOf(t, BACKUP));
  writeFileSync(join(folder, 'state.db'), SQLITE);
  const { findings, next } = await verifySnapshot(folder, {}, plainContext());
  assert.match(findings[0]!.message, /directory of backups/);
  await assert.rejects(status(folder), /directory of backups/);
  assert.match(runPrinted(adviceText(next), folder), /:\s+GOOD/);
});

for (const [name, compress] of [
  ['backup.db.gz', gzipSync],
  ['backup.db.zst', zstdCompressSync],
] as const)
  test(`not-an-etcd-file: names ${name} in its directory, also beside a folder named wal`, async (t) => {
    const folder = scratch(t);
    writeFileSync(join(folder, name), compress(BACKUP));
    const expected = { message: /directory of backups/, hint: `name one file: ${join(folder, name)}` };
    await assert.rejects(status(folder), expected);
    mkdirSync(join(folder, 'wal'));
    await assert.rejects(status(folder), expected);
  });

test('not-an-etcd-file: names the member directory for its wal and snap directories', async (t) => {
  const member = plantMember(scratch(t));
  for (const name of ['wal', 'snap'])
    assert.match(
      runPrinted(await assertCause(t, join(member, name), /directory of a member/), member),
      /:\s+GOOD/,
    );
});
