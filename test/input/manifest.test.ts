/** The manifest has one canonical encoding, and every change to it is detected. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { CorruptError, UnsupportedError } from '../../src/errors.ts';
import { decodeManifest, encodeManifest, type Manifest } from '../../src/input/manifest.ts';

const FULL: Manifest = {
  kind: 'running member',
  storageVersion: '3.6',
  clusterVersion: '3.6.0',
  clusterId: 0xcdf818194e3a8c32n,
  memberId: 0x8e9e05c52164694dn,
  memberName: 'de\tfault "ö"',
  revision: 42,
  compactRevision: -1,
  consistentIndex: 57,
  hashKv: { hash: 0xffffffff, revision: 42, compactRevision: -1 },
  log: { firstIndex: 1, firstTerm: 1, lastIndex: 60, lastTerm: 2, commit: 60 },
  takenAt: '2026-01-31T23:59:59.000Z',
  madeWith: 'etcdkit 0.1.0',
  madeAt: undefined,
  damage: [{ code: 'wal.torn', message: 'the last write is incomplete' }],
  parts: [
    { name: 'member/snap/db', sizeBytes: 20480, sha256: 'ab'.repeat(32), cut: undefined },
    {
      name: 'member/wal/0000000000000000-0000000000000000.wal',
      sizeBytes: 4096,
      sha256: '01'.repeat(32),
      cut: { sizeBytes: 64 << 20, reason: 'preallocated' },
    },
  ],
};

/** The digest need not match, because fields are validated first. */
const edited = (from: string, to: string): Uint8Array => {
  const text = Buffer.from(encodeManifest(FULL)).toString();
  assert.ok(text.includes(from), from);
  return Buffer.from(text.replace(from, to));
};

test('round-trips a manifest regardless of field order', () => {
  assert.deepEqual(decodeManifest(encodeManifest(FULL)), FULL);
  const turned = Object.fromEntries(Object.entries(FULL).reverse()) as unknown as Manifest;
  assert.deepEqual(encodeManifest(turned), encodeManifest(FULL));
});

test('omits undefined fields', () => {
  const bare: Manifest = {
    ...FULL,
    clusterId: undefined,
    revision: undefined,
    hashKv: undefined,
    log: undefined,
    damage: [],
  };
  assert.ok(!Buffer.from(encodeManifest(bare)).includes('clusterId'));
  assert.deepEqual(decodeManifest(encodeManifest(bare)), bare);
});

test('names the invalid field', () => {
  const cases: [from: string, to: string, field: string][] = [
    ['"running member"', '"walking member"', 'kind'],
    ['"revision": 42', '"revision": -1', 'revision'],
    ['"revision": 42', '"revision": 1e400', 'revision'],
    ['"cdf818194e3a8c32"', '"xyz"', 'clusterId'],
    ['"sizeBytes": 20480', '"sizeBytes": "20480"', 'parts[0].sizeBytes'],
    ['member/snap/db', '../../etc/passwd', 'parts[0].name'],
    ['"takenAt"', '"takenOn"', 'takenAt'],
    ['"madeWith"', '"signedBy": 1, "madeWith"', 'signedBy'],
    ['"lastTerm": 2', '"lastTerm": null', 'log.lastTerm'],
    ['member/wal/0000000000000000-0000000000000000.wal', 'member/snap/db', 'parts[1].name'],
    ['"revision": 42', '"revision": 43', 'sha256'],
    ['"format": 1', '"format": 0', 'format'],
  ];
  for (const [from, to, field] of cases) {
    assert.throws(
      () => decodeManifest(edited(from, to)),
      (error) =>
        error instanceof CorruptError && error.code === 'bundle.manifest' && error.where?.field === field,
      `${from} → ${to}`,
    );
  }
});

test('detects every bit flip and truncation', () => {
  const bytes = encodeManifest(FULL);
  for (let i = 0; i < bytes.length; i++) {
    const flipped = Uint8Array.from(bytes);
    flipped[i]! ^= 1 << (i % 8);
    assert.throws(() => decodeManifest(flipped), { code: 'bundle.manifest' }, `byte ${i}`);
    assert.throws(() => decodeManifest(bytes.subarray(0, i)), { code: 'bundle.manifest' }, `cut at ${i}`);
  }
});

test('distinguishes a newer format from damage', () => {
  assert.throws(() => decodeManifest(edited('"format": 1', '"format": 2')), UnsupportedError);
});
