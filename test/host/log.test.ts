import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findHost } from '../../src/host/find.ts';
import { readRuns } from '../../src/host/log.ts';
import { unit } from '../support/doctor-facts.ts';
import { hostTree } from '../support/host-trees.ts';

const FATAL_LINES: ReadonlyArray<[line: string, shown?: string]> = [
  ["etcd.service: Failed with result 'oom-kill'."],
  ['etcd.service: Main process exited, code=killed, status=9/KILL'],
  ['panic: cannot use https://user:hunter2@proxy:3128', 'panic: cannot use https://***@proxy:3128'],
];

for (const [line, shown = line] of FATAL_LINES)
  test(`ends a run with the error ${shown}`, async (t) => {
    const root = hostTree(t, { ...unit('ETCD_LOG_OUTPUTS=/etcd.log'), 'etcd.log': `${line}\nmore\n` });
    const [run] = await readRuns(findHost({ root }), 0);
    assert.deepEqual([run?.isFatal, run?.lastError], [true, shown]);
  });
