import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Log } from '../../src/context.ts';
import { zapLog, type ZapOptions } from '../../src/ui/zap-log.ts';

function logged(format: ZapOptions['format'], level: string, use: (log: Log) => void): string {
  let text = '';
  use(
    zapLog({ dialect: 'tool', format, level, caller: 'snapshot/restore', write: (line) => (text += line) }),
  );
  return text;
}

const TIME = String.raw`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`;

test('writes console lines with the columns of zap', () => {
  const text = logged('console', 'info', (log) => {
    log.debug({}, 'not shown');
    log.info(
      { path: 'a<b>.db', 'initial-memory-map-size': 10_737_418_240, urls: ['x', 'y'], ok: false },
      'restoring snapshot',
    );
    log.warn({}, 'no fields');
    log.info({ id: 0xcdf818194e3a8c32n, nested: { error: new Error('why'), none: undefined } }, 'large');
  });
  const [first, second, third] = text.split('\n');
  assert.match(
    first!,
    new RegExp(
      String.raw`^${TIME}\tinfo\tsnapshot/restore\trestoring snapshot\t\{"path": "a<b>\.db", "initial-memory-map-size": 10737418240, "urls": \["x", "y"\], "ok": false\}$`,
    ),
  );
  assert.match(second!, new RegExp(String.raw`^${TIME}\twarn\tsnapshot/restore\tno fields$`));
  assert.match(third!, /\{"id": 14841639068965178418, "nested": \{"error": "why", "none": null\}\}$/);
});

test('writes JSON lines in the format of pino', () => {
  const text = logged('json', 'warn', (log) => {
    log.info({}, 'not shown');
    log.warn({ path: 'a.db' }, 'careful');
  });
  const { time, ...record } = JSON.parse(text) as Record<string, unknown>;
  assert.match(String(time), new RegExp(`^${TIME}$`));
  assert.deepEqual(record, { level: 'warn', caller: 'snapshot/restore', path: 'a.db', msg: 'careful' });
});
