import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { crc32c } from '../../../src/base/hash/crc32c.ts';
import type { Finding } from '../../../src/errors.ts';
import { parseJson } from '../../../src/format/proto/json-ids.ts';
import { snapshot } from '../../../src/format/proto/raftpb.ts';
import { envelope } from '../../../src/format/proto/snappb.ts';
import { dumpSnap, valuesIn } from '../../../src/commands/snap/dump.ts';
import { fixture, readFixture, VERSIONS } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';

const refuse = ({ message }: Finding): void => assert.fail(message);

for (const version of VERSIONS) {
  test(`decodes the raw and the parsed v2 store of etcd ${version}`, () => {
    const path = fixture(`datadir/snap-${version}-0000000000000002-0000000000000015.snap`);
    const { metadata, store, json } = dumpSnap(path, refuse);
    assert.deepEqual([metadata.term, metadata.index, metadata.confState.voters.length], [2, 21, 1]);
    assert.deepEqual(json, parseJson(readFixture(`expected/v2store-${version}.json`)));
    assert.deepEqual(
      store!.members.map(({ id }) => id),
      metadata.confState.voters,
    );
  });
}

test('reports a malformed v2 store and returns the rest', (t) => {
  const path = join(scratch(t), 'x.snap');
  const data = snapshot.encode({ data: Buffer.from('{"Root":5}'), metadata: { term: 3, index: 9 } });
  writeFileSync(path, envelope.encode({ crc: crc32c(data), data }));
  const codes: string[] = [];
  const report = dumpSnap(path, ({ code }) => codes.push(code));
  assert.deepEqual([codes, report.metadata.index, report.store], [['snap.malformed'], 9, undefined]);
  assert.deepEqual(report.json, parseJson('{"Root":5}'));
});

test('lists values by path and ignores malformed nodes', () => {
  const leaf = (path: string, value: string): object => ({ Path: path, Value: value, Children: null });
  const root = {
    Path: '/',
    Value: '',
    Children: { a: leaf('/a', 'x'), b: 7, c: { Path: '/c', Children: { d: leaf('/c/d', '') } } },
  };
  assert.deepEqual(
    [...valuesIn(parseJson(JSON.stringify(root)))],
    [
      ['/a', 'x'],
      ['/c/d', ''],
    ],
  );
  assert.deepEqual([...valuesIn(null)], []);
});
