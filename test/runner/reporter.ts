/** The reporter of a test process. It sends each result to the runner as one marked line on standard output. */
import type { TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';
import { sumCosts } from './costs.ts';

/** Prefix that separates an event from the output of the tests. */
export const EVENT_MARK = '\u001e';

export interface TestResult {
  type: 'passed' | 'failed' | 'skipped';
  name: string;
  /** Absolute path of the compiled file that defines the test. */
  file: string | undefined;
  /** The error of a failure, or the reason of a skip. */
  detail: string;
}

export interface FileCost {
  type: 'cost';
  file: string;
  cpuSeconds: number;
}

export type RunnerEvent = TestResult | FileCost | { type: 'started'; name: string } | { type: 'finished' };

function translate({ type, data }: TestEvent): RunnerEvent | undefined {
  if (type === 'test:dequeue') return { type: 'started', name: data.name };
  if (type !== 'test:pass' && type !== 'test:fail') return undefined;
  const { name, file, skip, todo, details } = data;
  if (type === 'test:fail') {
    const error: Error & { failureType?: string } = data.details.error;
    // The subtests have reported their own failures.
    if (error.failureType === 'subtestsFailed') return undefined;
    return { type: 'failed', name, file, detail: inspect(error.cause ?? error, { depth: 4 }) };
  }
  if (todo !== undefined) return { type: 'skipped', name, file, detail: 'todo' };
  if (skip !== undefined)
    return { type: 'skipped', name, file, detail: skip === true || !skip ? 'no reason' : skip };
  return details.type === 'suite' ? undefined : { type: 'passed', name, file, detail: '' };
}

const encode = (event: RunnerEvent): string => `${EVENT_MARK}${JSON.stringify(event)}\n`;

export default async function* report(source: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const tests: Array<{ name: string; file: string }> = [];
  for await (const item of source) {
    if (item.type === 'test:diagnostic') yield `${item.data.message}\n`;
    const event = translate(item);
    if (event) yield encode(event);
    const hasRun = event?.type === 'passed' || event?.type === 'failed';
    if (hasRun && event.file) tests.push({ name: event.name, file: event.file });
  }
  for (const [file, cpuSeconds] of sumCosts(tests)) yield encode({ type: 'cost', file, cpuSeconds });
  yield encode({ type: 'finished' });
}
