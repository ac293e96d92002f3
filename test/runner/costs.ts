/** Measures the CPU time of each test file inside a process that several files share. */
import { subscribe } from 'node:diagnostics_channel';
import { readFileSync } from 'node:fs';
import { cpuMs } from '../support/tier.ts';

/** Unit of the times in `/proc`. */
const TICKS_PER_SECOND = 100;
/** Positions of `cutime` and `cstime` in `/proc/self/stat`, after the name of the program. */
const CHILD_TIME_FIELDS = [13, 14];

interface TestSpan {
  name: string;
  type: 'suite' | 'test';
}

/** The CPU time at the start of each test. The reporter cannot take it, because its events arrive late. */
const starts: Array<{ name: string; seconds: number }> = [];

/** Returns the time of the children that have ended. Only Linux reports it. */
function readChildSeconds(): number {
  if (process.platform !== 'linux') return 0;
  const fields = readFileSync('/proc/self/stat', 'latin1').split(') ').at(-1)!.split(' ');
  return CHILD_TIME_FIELDS.reduce((sum, at) => sum + Number(fields[at]), 0) / TICKS_PER_SECOND;
}

const readSeconds = (): number => cpuMs() / 1000 + readChildSeconds();

export function startMeasuring(): void {
  subscribe('tracing:node.test:start', (message) => {
    const { name, type } = message as TestSpan;
    if (type === 'test') starts.push({ name, seconds: readSeconds() });
  });
}

/** Returns the CPU seconds of each file. `tests` are those that have run, in order. Each lasts until the next one starts. */
export function sumCosts(tests: ReadonlyArray<{ name: string; file: string }>): Map<string, number> {
  const testsByName = Map.groupBy(tests, ({ name }) => name);
  const costs = new Map<string, number>();
  for (const [index, { name, seconds }] of starts.entries()) {
    const file = testsByName.get(name)?.shift()?.file;
    const endSeconds = starts[index + 1]?.seconds ?? readSeconds();
    if (file) costs.set(file, (costs.get(file) ?? 0) + endSeconds - seconds);
  }
  return costs;
}
