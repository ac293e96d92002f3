import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatBackupName } from '../../../src/input/backup-name.ts';
import { planRetention } from '../../../src/commands/backup/retention.ts';

/** Returns a name for each `REVISION/KEYS` in order of time. A `!` marks a failed backup. */
function namesOf(series: string): string[] {
  return series.split(' ').map((word, timeMs) => {
    const [revision = 0, keyCount = 0] = word.match(/\d+/g)!.map(Number);
    const name = formatBackupName({ clusterId: 7n, timeMs, revision, keyCount }, '.db.gz');
    return word.endsWith('!') ? `${name}.damaged` : name;
  });
}

const CASES: Array<[title: string, series: string, expired: number[]]> = [
  ['keeps the newest two', '1/8 2/8 2/8 3/8', [0, 1]],
  ['keeps both sides of each fall of the revision', '5/8 6/8 1/8 2/8 7/8 3/8 4/8 8/8 9/8', [0, 3, 6]],
  ['keeps both sides of a loss of most keys', '1/9 2/9 3/4 4/9 5/9 6/9', [0, 3]],
  ['ignores a loss of exactly half of the keys', '1/8 2/4 3/4 4/4', [0, 1]],
  ['keeps the first and the newest failed backups', '1/8 2/0! 3/0! 4/0! 5/0! 6/8', [2]],
  ['removes no good backup after a failed one', '1/8 2/8 3/8 4/8!', []],
  ['finds a fall across a failed backup', '5/8 1/8! 2/8 6/8 7/8', []],
];
for (const [title, series, expired] of CASES)
  test(title, () => {
    const names = namesOf(series);
    const listing = names.slice(0, -1).map((name) => ({ name }));
    const plan = planRetention(listing.toReversed(), names.at(-1)!, 2);
    assert.deepEqual(
      plan.expired,
      expired.map((index) => names[index]),
    );
    assert.deepEqual(planRetention(listing, names.at(-1)!).expired, []);
  });

test('keeps the new backup although its time is the oldest', () => {
  const [added, name] = namesOf('1/8 1/8');
  assert.deepEqual(planRetention([{ name: name! }], added!, 1).expired, []);
});

test('lets neither a stub nor a directory displace a backup', () => {
  const [good, stub, directory, added] = namesOf('1/8 2/8 3/8 4/8');
  const listing = [{ name: good! }, { name: stub!, sizeBytes: 20 }, { name: directory!, isDirectory: true }];
  assert.deepEqual(planRetention(listing, added!, 2).expired, []);
});
