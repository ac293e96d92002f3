import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import type { Finding } from '../../../src/errors.ts';
import { BucketWalk, pathOf } from '../../../src/format/bolt/bucket-walk.ts';
import { BoltFile } from '../../../src/format/bolt/file.ts';
import { CLAIM } from '../../../src/format/bolt/reachable-pages.ts';
import { boltFile, type PageSpec } from '../../support/bolt-spec.ts';
import { readFixture } from '../../support/fixtures.ts';

/** Returns the keys and bucket path of each leaf in walk order. */
function walked(bytes: Uint8Array): { leaves: string[]; findings: Finding[]; bolt: BoltFile } {
  const findings: Finding[] = [];
  const bolt = new BoltFile(new MemorySource(bytes), { report: (finding) => findings.push(finding) });
  const walk = new BucketWalk(bolt);
  const leaves: string[] = [];
  for (let leaf = walk.next(); leaf; leaf = walk.next()) {
    const keys = Array.from({ length: leaf.count }, (_, i) => Buffer.from(leaf!.key(i)).toString());
    leaves.push(`${pathOf(walk.place).join('/')}: ${keys.join(' ')}`);
  }
  return { leaves, findings, bolt };
}

test('visits each bucket before its nested buckets, including inline ones', () => {
  const { leaves, findings, bolt } = walked(readFixture('bbolt/nested.db'));
  assert.deepEqual(leaves, [
    ': big emptyb in1024 in1025 outer',
    'big: ov',
    'emptyb: ',
    'in1024: k',
    'in1025: k',
    'outer: empty inner plain',
    'outer/inner: deep x',
    'outer/inner/deep: d',
  ]);
  assert.deepEqual(findings, []);
  // Pages 2 and 3 are free, 11 is the freelist.
  assert.deepEqual([...bolt.claims.pages(CLAIM.none)], [2, 3, 11]);
});

test('walks arbitrarily deep nesting', () => {
  const pages: Record<number, PageSpec> = {};
  const last = 5000;
  for (let id = 2; id < last; id++) pages[id] = { leaf: [{ bucket: 'b', root: id + 1 }] };
  pages[last] = { leaf: [['k', 'v']] };
  const { leaves, findings } = walked(boltFile({ root: 2, pages }));
  assert.equal(leaves.length, last - 1);
  assert.deepEqual(findings, []);
});

test('visits a bucket that contains itself only once', () => {
  const { leaves, findings } = walked(
    boltFile({ root: 2, pages: { 2: { leaf: [{ bucket: 'b', root: 2 }] } } }),
  );
  assert.deepEqual(leaves, [': b']);
  assert.deepEqual(
    findings.map(({ code }) => code),
    ['bolt.page.double-use'],
  );
});
