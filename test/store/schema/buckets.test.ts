import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ADDED_META_FIELDS, BUCKETS } from '../../../src/store/schema/buckets.ts';
import { compareVersions, VERSIONS } from '../../../src/store/versions.ts';
import { readFixture } from '../../support/fixtures.ts';

for (const version of VERSIONS) {
  test(`buckets and meta fields match a database of etcd ${version}`, () => {
    const dump = JSON.parse(readFixture(`expected/buckets-snap-${version}.json`).toString()) as {
      buckets: Record<string, Array<[key: string, value: string]>>;
    };
    assert.deepEqual(Object.keys(dump.buckets).sort(), [...BUCKETS]);
    const written = dump.buckets['meta']!.map(([key]) => Buffer.from(key, 'hex').toString());
    const reached = VERSIONS.filter((since) => compareVersions(since, version) <= 0);
    assert.deepEqual(written.sort(), reached.flatMap((since) => ADDED_META_FIELDS[since]).sort());
  });
}
