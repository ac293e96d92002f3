import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, truncateSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { readIncludedFiles } from '../../../src/commands/backup/included.ts';
import { Root } from '../../../src/host/root.ts';
import { INCLUDED_BYTES_MAX } from '../../../src/input/included-files.ts';
import { writeFiles } from '../../support/layouts.ts';
import { scratch } from '../../support/scratch.ts';

test('takes every file of every path, and names each path that gives none', (t) => {
  const key = Buffer.from('key');
  const folder = writeFiles(scratch(t), { 'pki/ca.key': key, 'pki/etcd/ca.key': key, token: key });
  mkdirSync(join(folder, 'unmounted'));
  symlinkSync('nowhere', join(folder, 'pki/broken'));
  const paths = ['pki', 'unmounted', 'token'].map((name) => join(folder, name));
  const { files, leftOut } = readIncludedFiles(paths, new Root(folder));
  assert.match([...files.keys()].join(), /^\S+\/pki\/ca\.key,\S+\/pki\/etcd\/ca\.key,\S+\/token$/);
  assert.deepEqual(
    leftOut.map(({ path }) => basename(path)),
    ['broken', 'unmounted'],
  );
  assert.throws(() => readIncludedFiles([folder, ''], new Root(folder)), { code: 'usage' });
});

test('a large file displaces no key, and is named', (t) => {
  const folder = writeFiles(scratch(t), { audit: Buffer.alloc(0), key: Buffer.from('key') });
  const listLeftOut = (sizeBytes: number): string[] => {
    truncateSync(join(folder, 'audit'), sizeBytes);
    return readIncludedFiles([folder], new Root(folder)).leftOut.map(({ path }) => basename(path));
  };
  assert.deepEqual([INCLUDED_BYTES_MAX - 3, INCLUDED_BYTES_MAX - 2].map(listLeftOut), [[], ['audit']]);
});
