import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { crc32c } from '../../../src/base/hash/crc32c.ts';
import { parseJson } from '../../../src/format/proto/json-ids.ts';
import { snapshot } from '../../../src/format/proto/raftpb.ts';
import { envelope } from '../../../src/format/proto/snappb.ts';
import { snapDump } from '../../../src/commands/snap/dump-command.ts';
import { valuesIn } from '../../../src/commands/snap/dump.ts';
import { fixture, readFixture, VERSIONS } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';

for (const version of VERSIONS) {
  test(`decodes the raw and the parsed v2 store of etcd ${version}`, async () => {
    const path = fixture(`datadir/snap-${version}-0000000000000002-0000000000000015.snap`);
    const { term, index, confState, members, v2Store } = await snapDump(path);
    assert.deepEqual([term, index, confState.voters.length], [2, 21, 1]);
    assert.deepEqual(parseJson(v2Store!), parseJson(readFixture(`expected/v2store-${version}.json`)));
    assert.deepEqual(
      members!.map(({ id }) => id),
      confState.voters,
    );
  });
}

test('reports a malformed v2 store and returns the rest', async (t) => {
  const path = join(scratch(t), 'x.snap');
  const data = snapshot.encode({ data: Buffer.from('{"Root":5}'), metadata: { term: 3, index: 9 } });
  writeFileSync(path, envelope.encode({ crc: crc32c(data), data }));
  const codes: string[] = [];
  const report = await snapDump(path, { onFinding: ({ code }) => codes.push(code) });
  assert.deepEqual([codes, report.index, report.members], [['snap.malformed'], 9, null]);
  assert.equal(report.v2Store, '{"Root":5}');
  await assert.rejects(snapDump(path), { code: 'snap.malformed' });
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
