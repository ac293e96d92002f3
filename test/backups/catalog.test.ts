import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalog, type Series } from '../../src/backups/catalog.ts';
import { parseBackupName } from '../../src/backups/name.ts';
import { listLosses } from '../../src/host/doctor/local/backups.ts';
import { backupName, FILLER, sealOf } from '../support/backup-names.ts';
import { readPage } from '../support/pages.ts';
import { parseHistory } from './histories.ts';

const catalogOf = (history: string): Series[] =>
  catalog(parseHistory(history).map((backup) => ({ path: backupName(backup) })));

for (const [title, history, expected] of [
  ['a restore', 'A5/8 A6/8 B7/8 B8/8', ['5 6 7 8']],
  ['a wipe that brings an earlier id back', 'A5/8 B7/8 A1/0', ['5 7 1']],
  ['an id that returns long after a restore', 'A2/1 B7/8 B8/8 B9/8 A3/1', ['2 7 8 9 3']],
  ['two restores and two wipes', 'A5/8 B7/8 A1/0 C9/8 A2/0', ['5 7 1 9 2']],
  ['an id that goes on beside another', 'A5/8 B1/1 A6/8', ['5 6', '1']],
  ['an id that returns after one backup of another, with a failed run', 'A5/8 B1/1 A6/8!', ['5 6', '1']],
  ['an id that returns after only a failed run of its own', 'A5/8! B1/1 A6/8', ['5 6', '1']],
  ['a wiped cluster that is restored, and wiped again', 'C9/8 A1/1 B7/8 A2/1', ['9 1 7 2']],
  ['such a history whose loss only a failed run shows', 'C9/8! A1/1 B7/8 A2/1', ['9 1 2', '7']],
  ['two ids that both return', 'A5/8 B1/1 A2/0 B3/1', ['5 2', '1 3']],
  ['a restore of one of two clusters', 'A5/8 B1/1 A6/8 B2/1 C9/8 B3/1', ['5 6 9', '1 2 3']],
] as const)
  test(`finds ${expected.length} series in ${title}`, () => {
    const revisions = catalogOf(history).map(({ backups }) =>
      backups.map(({ revision }) => revision).join(' '),
    );
    assert.deepEqual(revisions, expected);
  });

for (const [title, history, beforeRevision] of [
  ['a wipe', '50/100 1/0', 50],
  ['a wipe after a restore', 'A40/100 B50/100 A1/0', 50],
  ['six days of backups after a wipe', `50/100${' 1/0'.repeat(7)}`, 50],
  ['seven days of backups after a wipe', `50/100${' 1/0'.repeat(8)}`, undefined],
  ['a wiped cluster that has grown since', '50/100 1/0 60/60', 50],
  ['keys that are back', '50/100 51/0 60/95', undefined],
  ['nine tenths of the keys that are back', '50/100 51/0 60/90', undefined],
  ['fewer keys that are back', '50/100 51/0 60/89', 50],
  ['keys that are back below the old revision', '50/100 1/0 49/100', 50],
  ['a restore of too few keys', 'A50/100 A1/0 B60/49', 50],
  ['keys that are back only in a damaged backup', '50/100 51/0 60/100!', 50],
  ['a restore of the data', 'A50/100 A1/0 B60/60', undefined],
  ['a wipe, its restore and a second wipe', 'A50/106 A1/0 B60/105 B70/105 A1/0', 70],
  ['a second, smaller loss', '50/100 9/10 1/0', 50],
] as const)
  test(`${beforeRevision ? 'has an' : 'has no'} open fall after ${title}`, () => {
    assert.equal(catalogOf(history)[0]!.openFall?.before.revision, beforeRevision);
  });

test('doctor reports a loss until the running cluster has the data again', () => {
  const losses = (history: string, clusterId: bigint, revision: number): string =>
    listLosses(catalogOf(history), { clusterId, revision })
      .map(({ text }) => text)
      .join();
  assert.equal(losses('A50/100', 0xan, 50), '');
  assert.match(losses('B50/100', 0xan, 1), /-r50-\S+ has revision 50, and this member only 1/);
  assert.match(losses('A50/100 A1/0', 0xan, 2), /after \S+-r50-\S+ so that .* the newest one, \S+-r1-/);
  assert.equal(losses('A50/100 A1/0', 0xbn, 1e12), '');
  assert.match(losses('A50/100 A51/0', 0xan, 52), /key count fell/);
  assert.equal(losses('A50/100 B1/1 A51/100 B2/1', 0xbn, 2), '');
});

test('reads the name of version 3 that the reference shows', () => {
  const name = 'etcd-20260302T090000.000Z-cdf818194e3a8c32-prod-r3200-k398-n7d14-s48213-5f0c9a1e.db.gz';
  assert.ok(readPage('docs/reference/formats.md').includes(name));
  assert.deepEqual(parseBackupName(name), {
    timeMs: Date.UTC(2026, 2, 2, 9),
    clusterId: 0xcdf818194e3a8c32n,
    source: 'prod',
    revision: 3200,
    keyCount: 398,
    rules: 'n7d14',
    seal: { sizeBytes: 48213, digest: '5f0c9a1e' },
    extension: '.db.gz',
    mark: 'good',
  });
});

test('reads back every part of a name, also with a source that looks like its other parts', () => {
  const seal = { sizeBytes: 48213, digest: '5f0c9a1e' };
  for (const source of ['prod', 'a-r1-k1-n1-s1-00000000', 'n7'])
    for (const rules of ['', 'n7d14w8m12'])
      for (const mark of ['good', 'incomplete', 'unencrypted', 'damaged', 'unchecked'] as const) {
        const figures = { timeMs: 5, clusterId: 9n, revision: 3, keyCount: 2 };
        const name = { ...figures, source, rules, seal, mark, extension: '.db.gz.age' } as const;
        assert.deepEqual(parseBackupName(backupName(name)), name);
      }
});

test('a file that contradicts the size or the digest in its name is damaged', () => {
  const [sealed, unsealed, { digest }] = [backupName({ rules: '' }), backupName(), sealOf(FILLER)];
  for (const [file, mark] of [
    [{ path: sealed, sizeBytes: 600, digest }, 'good'],
    [{ path: sealed, sizeBytes: 601, digest }, 'damaged'],
    [{ path: sealed, sizeBytes: 599 }, 'damaged'],
    [{ path: sealed, sizeBytes: 600, digest: '00000000' }, 'damaged'],
    [{ path: unsealed, sizeBytes: 256 }, 'good'],
    [{ path: unsealed, sizeBytes: 255 }, 'damaged'],
  ] as const)
    assert.equal(catalog([file])[0]!.backups[0]!.mark, mark, JSON.stringify(file));
});

test('names without a source join a series only if exactly one job has taken over from them', () => {
  for (const [sources, expected] of [
    ['- - a a', [4]],
    ['- - a b', [2, 1, 1]],
    ['- a - a', [2, 2]],
    ['a - -', [1, 2]],
  ] as const) {
    const files = sources
      .split(' ')
      .map((source, timeMs) => ({ path: backupName({ source, timeMs }).replace('---r', '-r') }));
    assert.deepEqual(
      catalog(files).map(({ backups }) => backups.length),
      expected,
      sources,
    );
  }
});
