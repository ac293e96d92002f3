import assert from 'node:assert/strict';
import { test } from 'node:test';
import { evidenceOfOtherEntries } from '../../src/datadir/history.ts';
import type { SchemaState } from '../../src/store/schema/state.ts';

for (const [clusterVersion, term, index, isAhead] of [
  ['3.6.0', 5, 40, false],
  ['3.6.0', 9, 39, true],
  ['3.6.0', 4, 90, true],
  ['3.4.0', 4, 90, false],
  ['3.6.0', 0, 0, false],
] as const)
  test(`${isAhead ? 'rejects' : 'accepts'} entry 40 of term 5 beside entry ${index} of term ${term}, with etcd ${clusterVersion}`, () => {
    const schema = { consistentIndex: 40, term: 5, clusterVersion } as SchemaState;
    assert.equal(evidenceOfOtherEntries({ wal: 'used', schema }, { term, index }) !== undefined, isAhead);
  });
