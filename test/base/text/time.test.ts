import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findUnclearZone, formatTime, parseTime } from '../../../src/base/text/time.ts';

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
    'Mon Mar  2 09:01:40 UTC 2026': '2026-03-02T09:01:40Z',
    'Mon Mar  2 12:01:40 AM CET 2026': '2026-03-01T23:01:40Z',
    'Mon 02 Mar 2026 09:01:40 PM EST': '2026-03-03T02:01:40Z',
    'Mon  2 Mar 09:01:40 GMT 2026': '2026-03-02T09:01:40Z',
    'Mon Mar  2 09:01:40 +03 2026': '2026-03-02T06:01:40Z',
    'Mon Mar  2 09:01:40 +0545 2026': '2026-03-02T03:16:40Z',
    'Mon Mar  2 09:01:40 ACDT 2026': '2026-03-01T22:31:40Z',
    '2026-03-02 09:01:40 +0330 +0330': '2026-03-02T05:31:40Z',
    'Mon Mar  2 09:01:40 2026': '2026-03-02T08:01:40Z',
    'Mon, 02 Mar 2026 09:01:40 +0100': '2026-03-02T08:01:40Z',
    '2026-03-02T09:01:40,250000000+00:00': '2026-03-02T09:01:40.250Z',
    '@1772442100': '2026-03-02T09:01:40Z',
    'Mon 2026-03-02 09:01:40 JST': '2026-03-02T00:01:40Z',
    '2026-03-02 09:01:40 +0000 UTC': '2026-03-02T09:01:40Z',
    '2026-03-02 09:01:40.5 +0800 CST m=+0.000012': '2026-03-02T01:01:40.500Z',
    '2026/03/02 09:01:40': '2026-03-02T08:01:40Z',
    '20260302T090140Z': '2026-03-02T09:01:40Z',
    '20260302T090140.452Z': '2026-03-02T09:01:40.452Z',
    '~2026-03-02T09:01:40Z': '2026-03-02T09:01:40Z',
    '12:15 pm': '2026-03-02T11:15:00Z',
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

test('names a zone that has several meanings', () => {
  for (const zone of ['CST', 'IST', 'PST', 'XYZT']) {
    const text = `Mon Mar  2 09:01:40 ${zone} 2026`;
    assert.deepEqual([parseTime(text, NOW_MS), findUnclearZone(text)], [undefined, zone]);
  }
  assert.equal(findUnclearZone('2026-02-31 09:00:00 CET'), undefined);
});
