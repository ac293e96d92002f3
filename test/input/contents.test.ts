import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Contents } from '../../src/input/contents.ts';
import { readFixture } from '../support/fixtures.ts';

const DATABASE = readFixture('snap/snap-3.6.db').subarray(0, 4200);
const TEXT = Buffer.from('anything');
const SEGMENT = '0000000000000000-0000000000000000.wal';

/** Returns the candidates among files. Names that end in `.db` are databases. */
function choicesOf(names: readonly string[], inner = '', isWithinMember = false): string[] {
  const contents = new Contents({ inner, isWithinMember });
  for (const name of names)
    if (contents.isWanted(name)) contents.add(name, name.endsWith('.db') ? DATABASE : TEXT);
  return contents.choices;
}

const MEMBER = ['snap/db', `wal/${SEGMENT}`, 'snap/0000000000000002-0000000000000015.snap'];
const below = (folder: string): string[] => MEMBER.map((name) => `${folder}/${name}`);

test('selects a member directory at any depth and among other files', () => {
  assert.deepEqual(choicesOf(below('member')), ['.']);
  assert.deepEqual(choicesOf(['manifest.json', ...below('var/lib/etcd/member'), 'pki/ca.crt']), [
    'var/lib/etcd',
  ]);
  assert.deepEqual(choicesOf(below('etcd')), ['etcd']);
  assert.deepEqual(choicesOf([...below('member'), 'member/snap/old.db', `member/wal.tmp/${SEGMENT}`]), ['.']);
  assert.deepEqual(choicesOf([SEGMENT, SEGMENT.replace(/^0/, '1')]), ['.']);
  assert.deepEqual(
    choicesOf(['m/snap/db/CURRENT', 'm/snap/db/000005.ldb', 'm/snap/db/LOCK', `m/wal/${SEGMENT}`]),
    ['m'],
  );
});

test('selects the only database, or the only file', () => {
  assert.deepEqual(choicesOf(['notes', 'a.db', 'certs/ca.crt']), ['a.db']);
  assert.deepEqual(choicesOf(['only']), ['only']);
  assert.deepEqual(choicesOf([SEGMENT]), [SEGMENT]);
  assert.deepEqual(choicesOf([`wal/${SEGMENT}`]), ['wal']);
  assert.deepEqual(choicesOf([`d/member/wal/${SEGMENT}`]), ['d']);
  assert.deepEqual(choicesOf(['one', 'two']), []);
});

test('selects one of several databases by its path', () => {
  const names = ['x/a.db', 'x/b.db', ...below('d/member')];
  assert.deepEqual(choicesOf(names), ['x/a.db', 'x/b.db', 'd']);
  assert.deepEqual(choicesOf(names, 'x/b.db'), ['x/b.db']);
  assert.deepEqual(choicesOf(names, 'x/b.db.gz'), ['x/b.db']);
  assert.deepEqual(choicesOf(names, 'b.db'), []);
  assert.deepEqual(choicesOf(names, 'd'), ['d']);
  assert.deepEqual(choicesOf(names, 'd/member'), ['d/member']);
  assert.deepEqual(choicesOf(names, `wal/${SEGMENT}`, true), [`d/member/wal/${SEGMENT}`]);
  assert.deepEqual(choicesOf(names, 'c.db'), []);
  assert.deepEqual(choicesOf(names, 'member/wal', true), ['d/member/wal']);
});

test('unpacks a separate WAL directory that lies in a directory named member', () => {
  const contents = new Contents({ inner: 'data', walInner: 'disk/member/wal' });
  assert.ok(contents.isWanted('disk/member/wal/0000000000000000-0000000000000000.wal'));
});
