/** Hostile and unusual tar archives are rejected or reported, and their valid entries are still read. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { readFixture } from '../../support/fixtures.ts';
import { partsOf, TAR_END, tarEntry } from '../../support/archives.ts';
import { scratch } from '../../support/scratch.ts';

const GOOD = tarEntry({ name: 'good', content: Buffer.from('good') });
const LAST = tarEntry({ name: 'last', content: Buffer.from('last') });
const X = Buffer.from('x');

/** PAX records, with their lengths. */
const records = (...pairs: ReadonlyArray<readonly [string, string]>): Buffer =>
  Buffer.from(
    pairs
      .map(([key, value]) => {
        const rest = ` ${key}=${value}\n`.length;
        const length = [1, 2, 3, 4]
          .map((digits) => rest + digits)
          .find((sum) => `${sum}`.length === sum - rest)!;
        return `${length} ${key}=${value}\n`;
      })
      .join(''),
  );
const pax = (content: Buffer, type = 'x'): Buffer => tarEntry({ name: 'PaxHeader', type, content });
/** A sparse entry in the form PAX 0.1 that stores one byte. */
const sparse = (map: string, sizeBytes: number): Buffer =>
  Buffer.concat([
    pax(records(['GNU.sparse.size', String(sizeBytes)], ['GNU.sparse.map', map])),
    tarEntry({ name: 'p', content: X }),
  ]);
const base256 = (first: number, last: number): Buffer => {
  const field = Buffer.alloc(12, first === 0xff ? 0xff : 0);
  field[0] = first;
  field[11] = last;
  return field;
};

/** Entries placed between `good` and `last`, each with the text of its expected finding. */
const REFUSED: ReadonlyArray<[entries: Buffer, message: RegExp]> = [
  [tarEntry({ name: '../out', content: X }), /leads out/],
  [tarEntry({ name: 'a/../../out', content: X }), /leads out/],
  [tarEntry({ name: '/../etc/cron.d/x', content: X }), /leads out/],
  [tarEntry({ name: 'C:x', content: X }), /drive/],
  [tarEntry({ name: '..\\out', content: X }), /backslash/],
  [tarEntry({ name: 'a\u001b[2J', content: X }), /control/],
  [tarEntry({ name: './/', content: X }), /directory with content/],
  [tarEntry({ name: '.', content: X }), /no name/],
  [tarEntry({ name: 'snap/db', type: '1', link: '/etc/shadow' }), /not a regular file \(link/],
  [
    tarEntry({ name: 'snap/db', type: '1', link: 'good', size: '00000000004\0' }),
    /not a regular file \(link/,
  ],
  [tarEntry({ name: 'snap/db', type: '2', link: '/etc' }), /symlink/],
  [tarEntry({ name: 'character', type: '3' }), /character-device/],
  [tarEntry({ name: 'block', type: '4' }), /block-device/],
  [tarEntry({ name: 'pipe', type: '6' }), /fifo/],
  [tarEntry({ name: 'unknown', type: 'Z', content: X }), /unknown type/],
  [tarEntry({ name: 'holes', type: 'S', content: X }), /holes/],
  [Buffer.concat([pax(records(['GNU.sparse.major', '1'])), tarEntry({ name: 'p', content: X })]), /holes/],
  [sparse('0,1,0,0', 9), /holes/],
  [sparse('9,1', 9), /holes/],
  [sparse('0,2', 9), /holes/],
  [sparse('x,1', 9), /holes/],
  [tarEntry({ name: './GOOD', content: X }), /of that name already/],
  [tarEntry({ name: 'good/below', content: X }), /parent directories is a file/],
  [Buffer.concat([pax(records(['path', '../out'])), tarEntry({ name: 'p', content: X })]), /leads out/],
  [Buffer.concat([pax(records(['path', 'long/'.repeat(300)])), tarEntry({ name: 'p' })]), /too long/],
  [Buffer.concat([pax(records(['path', `${'a/'.repeat(64)}x`])), tarEntry({ name: 'p' })]), /too deep/],
  [
    Buffer.concat([
      tarEntry({ name: '././@LongLink', type: 'L', content: Buffer.from(`${'n'.repeat(300)}\0`) }),
      tarEntry({ name: 'p', content: X }),
    ]),
    /too long/,
  ],
];

test('skips and reports hostile entries', async (t) => {
  const path = join(scratch(t), 'hostile.tar');
  for (const [entries, message] of REFUSED) {
    writeFileSync(path, Buffer.concat([GOOD, entries, LAST, TAR_END]));
    const { parts, findings, error } = await partsOf(path);
    assert.equal(error, undefined, String(message));
    assert.deepEqual(parts, { good: Buffer.from('good'), last: Buffer.from('last') }, String(message));
    assert.equal(findings.length, 1, String(message));
    const { code, severity, affects } = findings[0]!;
    const isDevice = /fifo|device/.test(findings[0]!.message);
    assert.deepEqual(
      [code, severity, affects],
      ['bundle.entry', ...(isDevice ? ['note', undefined] : ['lossy', 'format'])],
    );
    assert.match(findings[0]!.message, message);
    assert.equal(findings[0]!.where.offset, GOOD.length);
  }
});

test('only notes a link that is not a file of a member', async (t) => {
  const path = join(scratch(t), 'link.tar');
  writeFileSync(path, Buffer.concat([GOOD, tarEntry({ name: 'README', type: '2', link: '/etc' }), TAR_END]));
  const { parts, findings } = await partsOf(path);
  assert.deepEqual([Object.keys(parts), findings.map(({ severity }) => severity)], [['good'], ['note']]);
});

/** Entries after which the position of the next header is unknown. */
const ENDING: ReadonlyArray<[entries: Buffer, code: string, message: RegExp]> = [
  [tarEntry({ name: 'p', size: '0000000000x\0' }), 'bundle.tar', /impossible size/],
  [tarEntry({ name: 'p', size: '-0000000001\0' }), 'bundle.tar', /impossible size/],
  [tarEntry({ name: 'p', size: base256(0xff, 0xff) }), 'bundle.tar', /impossible size/],
  [tarEntry({ name: 'p', size: Buffer.alloc(12, 0x80) }), 'bundle.tar', /impossible size/],
  [
    tarEntry({ name: 'p', size: '77777777777\0' }),
    'bundle.truncated',
    /middle of an entry; read \d+ of \d+ bytes of p/,
  ],
  [Buffer.alloc(512, 'garbage'), 'bundle.tar', /checksum/],
  [Buffer.concat([pax(records(['size', '-1'])), tarEntry({ name: 'p' })]), 'bundle.tar', /does not decode/],
  [Buffer.concat([pax(records(['size', '1x'])), tarEntry({ name: 'p' })]), 'bundle.tar', /impossible size/],
  [
    Buffer.concat([pax(records(['path', 'a'], ['path', 'b'])), tarEntry({ name: 'p' })]),
    'bundle.tar',
    /twice/,
  ],
  [Buffer.concat([pax(Buffer.from('99 path=a\n')), tarEntry({ name: 'p' })]), 'bundle.tar', /malformed/],
  [
    Buffer.concat([pax(records(['path', 'a']), 'g'), tarEntry({ name: 'p' })]),
    'bundle.tar',
    /gives all entries/,
  ],
  [tarEntry({ name: 'x', type: 'x', size: '00100000000\0' }), 'bundle.bomb', /exceed 4 MiB/],
  [pax(records(['path', 'a'])), 'bundle.tar', /header|records/],
];

test('throws at a malformed header after yielding the earlier parts', async (t) => {
  const path = join(scratch(t), 'hostile.tar');
  for (const [entries, code, message] of ENDING) {
    const isAtEnd = code === 'bundle.tar' && message.source === 'header|records';
    writeFileSync(path, Buffer.concat(isAtEnd ? [GOOD, entries, TAR_END] : [GOOD, entries, LAST, TAR_END]));
    const { parts, error } = await partsOf(path);
    assert.deepEqual(parts['good'], Buffer.from('good'));
    assert.equal(parts['last'], undefined);
    assert.equal(error?.code, code, `${error?.message}`);
    assert.match(error.message, message);
  }
});

test('reads long names and large sizes from extension headers', async (t) => {
  const path = join(scratch(t), 'long.tar');
  const name = `${'long/'.repeat(40)}name`;
  const content = Buffer.from('content');
  writeFileSync(
    path,
    Buffer.concat([
      pax(records(['comment', 'as git writes it']), 'g'),
      pax(records(['path', name], ['size', '7'])),
      // Writers store a size of 0 in the header if the real size does not fit.
      tarEntry({ name: 'p', size: '00000000000\0', content }),
      tarEntry({ name: 'binary', size: base256(0x80, 7), content }),
      tarEntry({ name: '././@LongLink', type: 'L', content: Buffer.from(`${name}2\0`) }),
      tarEntry({ name: 'p', content }),
      TAR_END,
    ]),
  );
  const { parts, findings, error } = await partsOf(path);
  assert.deepEqual([findings, error], [[], undefined]);
  assert.deepEqual(parts, { [name]: content, binary: content, [`${name}2`]: content });
});

test('reports a missing end marker and trailing data', async (t) => {
  const path = join(scratch(t), 'end.tar');
  const ending = async (...bytes: Buffer[]) => {
    writeFileSync(path, Buffer.concat([GOOD, ...bytes]));
    const { error, findings } = await partsOf(path);
    return error?.code ?? findings.map(({ code, severity }) => `${code} ${severity}`).join();
  };
  assert.equal(await ending(), 'bundle.truncated');
  assert.equal(await ending(Buffer.alloc(512)), 'bundle.truncated');
  assert.equal(await ending(Buffer.alloc(1023)), 'bundle.truncated');
  assert.equal(await ending(TAR_END), '');
  assert.equal(await ending(TAR_END, Buffer.alloc(9000)), '');
  assert.equal(await ending(TAR_END, GOOD, TAR_END), 'bundle.trailing lossy');
  const padding = Buffer.from(LAST);
  padding[600] = 1;
  assert.equal(await ending(padding, TAR_END), 'bundle.tar note');
});

test('decompresses a gzip entry by one level', async (t) => {
  const path = join(scratch(t), 'nested.tar');
  const twice = gzipSync(gzipSync('deep'));
  const broken = gzipSync('broken'.repeat(100)).subarray(0, -4);
  const entries = { 'snapshot.db.gz': gzipSync('content'), 'twice.gz': twice, last: Buffer.from('last') };
  const bytes = Object.entries(entries).map(([name, content]) => tarEntry({ name, content }));
  writeFileSync(path, Buffer.concat([...bytes, TAR_END]));
  const { parts, error } = await partsOf(path);
  assert.equal(error, undefined);
  assert.deepEqual(parts, {
    'snapshot.db': Buffer.from('content'),
    twice: gzipSync('deep'),
    last: Buffer.from('last'),
  });
  writeFileSync(path, Buffer.concat([tarEntry({ name: 'broken.gz', content: broken }), LAST, TAR_END]));
  assert.equal((await partsOf(path)).error?.code, 'bundle.truncated');
});

test('enforces the limits on size, ratio and entry count', async (t) => {
  const path = join(scratch(t), 'bomb');
  const many = Array.from({ length: 30 }, (_, index) => tarEntry({ name: `${index}` }));
  writeFileSync(path, Buffer.concat([...many, TAR_END]));
  assert.equal((await partsOf(path, { limits: { entriesMax: 30 } })).error, undefined);
  assert.equal((await partsOf(path, { limits: { entriesMax: 29 } })).error?.code, 'bundle.bomb');
  writeFileSync(path, gzipSync(Buffer.alloc(5_000_000)));
  assert.equal(
    (await partsOf(path, { limits: { ratioMax: 2 } })).error,
    undefined,
    'small things may be mostly zeros',
  );
  assert.equal((await partsOf(path, { limits: { sizeBytesMax: 5_000_000 } })).error, undefined);
  assert.equal((await partsOf(path, { limits: { sizeBytesMax: 4_999_999 } })).error?.code, 'bundle.bomb');
});

for (const form of ['gnu', 'pax-0.0', 'pax-0.1', 'pax-1.0', 'bsdtar']) {
  test(`expands the holes of the form ${form}`, async (t) => {
    // The map needs several blocks in each form. The file begins and ends with a hole.
    const holes = Buffer.alloc(1 << 20);
    for (let index = 1; index <= 60; index++) holes.write(`region ${index}`, index << 14);
    const path = join(scratch(t), 'sparse.tar');
    const archive = gunzipSync(readFixture(`wrappers/sparse-${form}.tar.gz`));
    writeFileSync(path, archive);
    const parts = { 'd/holes': holes, 'd/empty': Buffer.alloc(1 << 16), 'd/last': Buffer.from('last') };
    assert.deepEqual(await partsOf(path), { parts, findings: [], error: undefined });
    writeFileSync(path, archive.subarray(0, 20_000));
    assert.equal((await partsOf(path)).error?.code, 'bundle.truncated');
  });
}

test('counts holes against the limits', async (t) => {
  const path = join(scratch(t), 'holes.tar');
  writeFileSync(path, Buffer.concat([sparse('0,1', 2 ** 50), TAR_END]));
  assert.equal((await partsOf(path, { limits: { sizeBytesMax: 5_000_000 } })).error?.code, 'bundle.bomb');
});

test('reads an entry with the extended attributes of macOS', async (t) => {
  const path = join(scratch(t), 'mac.tar');
  const attribute = [`SCHILY.xattr.${'n'.repeat(400)}`, '\u0001\0\n=x'] as const;
  writeFileSync(path, Buffer.concat([pax(records(attribute, attribute)), GOOD, TAR_END]));
  assert.deepEqual(await partsOf(path), {
    parts: { good: Buffer.from('good') },
    findings: [],
    error: undefined,
  });
});
