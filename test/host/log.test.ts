import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findHost } from '../../src/host/find.ts';
import { readRuns } from '../../src/host/log.ts';
import { unit } from '../support/doctor-facts.ts';
import { hostTree } from '../support/host-trees.ts';

const FATAL_LINES: ReadonlyArray<[line: string, shown?: string]> = [
  ["etcd.service: Failed with result 'oom-kill'."],
  ['etcd.service: Main process exited, code=killed, status=9/KILL'],
  [
    '{"level":"panic","msg":"failed to open","error":"timeout"}\npanic: failed to open',
    'failed to open: timeout',
  ],
  [
    '{"level":"warn","msg":"server error","error":"removed"}\n{"level":"fatal","msg":"listener failed"}',
    'server error: removed',
  ],
  ['panic: cannot use https://user:hunter2@proxy:3128', 'panic: cannot use https://***@proxy:3128'],
];

for (const [line, shown = line] of FATAL_LINES)
  test(`ends a run with the error ${shown}`, async (t) => {
    const root = hostTree(t, { ...unit('ETCD_LOG_OUTPUTS=/etcd.log'), 'etcd.log': `${line}\nmore\n` });
    const [run] = await readRuns(findHost({ root }));
    assert.deepEqual([run?.isFatal, run?.lastError], [true, shown]);
  });

test('takes the last line of etcd 3.4 in the journal as its error, until the next start', async (t) => {
  const failedRun = [
    'etcd Version: 3.4.23',
    'file descriptor limit[100] of etcd process is too low',
    'etcd.service: Main process exited, code=exited, status=1/FAILURE',
    "etcd.service: Failed with result 'exit-code'.",
  ];
  const log = [...failedRun, 'Starting etcd.service...', 'etcd Version: 3.4.23'].join('\n');
  const root = hostTree(t, { ...unit('ETCD_LOG_OUTPUTS=/etcd.log'), 'etcd.log': log });
  const runs = await readRuns(findHost({ root }));
  assert.deepEqual(
    runs.map(({ lastError }) => lastError),
    [failedRun[1], undefined],
  );
});

/** The lines are from systemd 252. */
const UNIT_LINES = [
  'etcd.service: Failed at step USER spawning /usr/bin/etcd: No such process',
  'etcd.service: Control process exited, code=exited, status=1/FAILURE',
  'etcd.service: Main process exited, code=exited, status=127/n/a',
  '{"msg":"Running: "}\netcd.service: start operation timed out. Terminating.',
];

for (const text of UNIT_LINES) {
  const shown = text.split('\n').at(-1);
  test(`prefers ${shown} to the error of an earlier run`, async (t) => {
    const end = "etcd.service: Failed with result 'exit-code'.\nFailed to start etcd.service - etcd.";
    const log = ['{"msg":"Running: "}', 'panic: old', end, text, end].join('\n');
    const root = hostTree(t, { ...unit('ETCD_LOG_OUTPUTS=/etcd.log'), 'etcd.log': log });
    const runs = await readRuns(findHost({ root }));
    assert.deepEqual(
      runs.map(({ lastError }) => lastError),
      ['panic: old', shown],
    );
  });
}
