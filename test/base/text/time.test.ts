import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatTime, parseTime } from '../../../src/base/text/time.ts';

const NOW_MS = Date.parse('2026-03-02T12:00:00.250Z');

test('reads dates, times of day and durations', (t) => {
  const { TZ } = process.env;
  t.after(() => (TZ === undefined ? delete process.env['TZ'] : (process.env['TZ'] = TZ)));
  process.env['TZ'] = 'Europe/Berlin';
  const times = {
    '2026-03-02 09:00': '2026-03-02T08:00:00Z',
    '2026-07-02T9:00:30': '2026-07-02T07:00:30Z',
    '2026-03-02': '2026-03-01T23:00:00Z',
    '2026-03-02 09:00 UTC': '2026-03-02T09:00:00Z',
    '2026-03-02 09:00 -0530': '2026-03-02T14:30:00Z',
    '12:30': '2026-03-02T11:30:00Z',
    '13:30': '2026-03-01T12:30:00Z',
    '00:30+13:00': '2026-03-02T11:30:00Z',
    'yesterday 14:00Z': '2026-03-01T14:00:00Z',
    '1h': '2026-03-02T11:00:00Z',
    '1h30m ago': '2026-03-02T10:30:00Z',
    '2 days 5 minutes ago': '2026-02-28T11:55:00Z',
  };
  for (const [text, time] of Object.entries(times))
    assert.equal(formatTime(parseTime(text, NOW_MS)!.timeMs), time, text);
  assert.match(parseTime('2026-03-02 09:00', NOW_MS)!.reading!, /Europe\/Berlin/);
  assert.equal(parseTime('2026-03-02T09:00Z', NOW_MS)!.reading, undefined);
});

test('rejects ambiguous and impossible times', () => {
  for (const text of [
    '',
    '0',
    '5',
    '-1h',
    'ago',
    '03/02/2026',
    '2026-02-31',
    '2026-13-01',
    '2026-03-02T',
    '25:00',
    '09:00+99:00',
    '9:00 CET',
  ])
    assert.equal(parseTime(text, NOW_MS), undefined, text);
});
