import assert from 'node:assert/strict';
import { test } from 'node:test';
import { flagText, flagValues } from '../../src/ui/flags.ts';
import { GLOBAL_FLAGS, SHARED_FLAGS } from '../../src/ui/shared-flags.ts';
import { UsageError } from '../../src/errors.ts';

const FLAGS = { ...GLOBAL_FLAGS, rev: SHARED_FLAGS.rev };
type FlagName = keyof typeof FLAGS;

const valueOf = (name: FlagName, text: string): unknown => flagValues(FLAGS, [{ name, value: text }])[name];

test('fills in defaults', () => {
  assert.deepEqual(flagValues(FLAGS, []), {
    'write-out': 'simple',
    timeout: 10_000,
    'log-level': undefined,
    'log-format': 'console',
    compat: undefined,
    help: false,
    json: false,
    identity: [],
    rev: 0,
  });
});

test('parses integers as Go does', () => {
  const known: Record<string, number> = {
    '0': 0,
    '12': 12,
    '+7': 7,
    '0x10': 16,
    '0b11': 3,
    '0o17': 15,
    '017': 15,
  };
  for (const [text, value] of Object.entries(known)) assert.equal(valueOf('rev', text), value, text);
});

test('names the flag of an invalid value, natively and as pflag does', () => {
  const wrong: [FlagName, string, message: string, upstream: string][] = [
    [
      'rev',
      'abc',
      '--rev: "abc" is not a whole number',
      'invalid argument "abc" for "--rev" flag: strconv.ParseInt: parsing "abc": invalid syntax',
    ],
    [
      'rev',
      '9223372036854775808',
      '--rev: "9223372036854775808" does not fit into 64 bits',
      'invalid argument "9223372036854775808" for "--rev" flag: strconv.ParseInt: parsing "9223372036854775808": value out of range',
    ],
    [
      'timeout',
      '10',
      '--timeout: "10" is not a duration such as 500ms, 1m30s, 26h or 7d',
      'invalid argument "10" for "--timeout" flag: time: missing unit in duration "10"',
    ],
  ];
  for (const [name, text, message, upstream] of wrong) {
    assert.throws(
      () => valueOf(name, text),
      (error) => error instanceof UsageError && error.message === message && error.upstream === upstream,
    );
  }
  for (const text of ['', '1.5', '1e3', ' 1', '-1', '9007199254740992', '08']) {
    assert.throws(() => valueOf('rev', text), UsageError, text);
  }
  assert.throws(() => valueOf('timeout', '-1s'), UsageError);
  assert.throws(
    () => valueOf('log-level', 'loud'),
    /^UsageError: --log-level takes debug, info, warn, error, not "loud"/,
  );
});

test('uses the last value of a repeated flag', () => {
  const given = ['1', '2'].map((value) => ({ name: 'rev', value }));
  assert.equal(flagValues(FLAGS, given).rev, 2);
});

test('formats a flag with two dashes', () => {
  assert.equal(flagText('write-out'), '--write-out');
});
