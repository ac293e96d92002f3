import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { RefusedError, UsageError } from '../../src/errors.ts';
import { assertFree, assertSpace, spaceNeeds } from '../../src/output/member-target.ts';
import { scratch } from '../support/scratch.ts';

describe('rejected targets', () => {
  test('a data directory that is not empty', (t) => {
    const dir = scratch(t);
    writeFileSync(join(dir, 'file'), '');
    for (const dataDir of [dir, join(dir, 'file')]) {
      assert.throws(
        () => assertFree({ dataDir, walDir: undefined }),
        (error) => {
          assert.ok(error instanceof RefusedError);
          assert.equal(error.message, `data-dir "${dataDir}" not empty or could not be read`);
          return true;
        },
      );
    }
    symlinkSync('nowhere', join(dir, 'dangling'));
    assert.throws(
      () => assertFree({ dataDir: join(dir, 'dangling'), walDir: undefined }),
      /not empty or could not be read/,
    );
  });

  test('a WAL directory that is not empty', (t) => {
    const walDir = scratch(t);
    writeFileSync(join(walDir, 'old.wal'), '');
    assert.throws(() => assertFree({ dataDir: join(scratch(t), 'data'), walDir }), {
      code: 'restore.target-exists',
      message: /^wal-dir ".*" exists$/,
    });
  });

  test('a WAL directory that contains the data directory', (t) => {
    const dir = scratch(t);
    const walDir = join(dir, 'wal');
    for (const dataDir of [walDir, join(walDir, 'data')])
      assert.throws(() => assertFree({ dataDir, walDir }), UsageError);
  });

  test('data beside the leftovers of a killed run, which alone are accepted', (t) => {
    const dir = scratch(t);
    const leftover = join(dir, '.member.etcdkit-123-0badcafe');
    mkdirSync(leftover);
    mkdirSync(join(dir, 'lost+found'));
    assertFree({ dataDir: dir, walDir: undefined });
    mkdirSync(join(dir, 'member'));
    assert.throws(() => assertFree({ dataDir: dir, walDir: undefined }), RefusedError);
  });

  test('too little free space', (t) => {
    const members = [{ target: { dataDir: join(scratch(t), 'data'), walDir: undefined } }];
    assertSpace(spaceNeeds(members, 1));
    assert.throws(() => assertSpace(spaceNeeds(members, 2 ** 52)), { code: 'restore.space' });
    const [need] = spaceNeeds([...members, ...members], 1000);
    assert.equal(need!.neededBytes, 2 * 64_001_000);
    const full = { ...need!, freeBytes: need!.neededBytes };
    assertSpace([full]);
    assert.throws(() => assertSpace([full, { ...full, freeBytes: full.freeBytes - 1 }]), /are needed/);
  });
});
