import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shellQuote } from '../../../src/base/text/shell.ts';
import { CorruptError } from '../../../src/errors.ts';
import { DisplayNames } from '../../../src/base/text/display-names.ts';

const SCRATCH = '/tmp/x/archive 0/data';

function namesFor(name: string): DisplayNames {
  const names = new DisplayNames();
  names.add(SCRATCH, name);
  return names;
}

test('replaces the scratch path and the paths below it', () => {
  const shown = namesFor('./a.tar').withDisplayPaths(`${SCRATCH} has no ${SCRATCH}/member/wal`);
  assert.equal(shown, './a.tar has no a.tar/member/wal');
});

test('quotes a name in a shell command only if the name needs it', () => {
  for (const name of ['a.tar', 'my backup.tar', "it's $&.tar", 'line\nbreak.tar']) {
    const command = (path: string): string =>
      `verify ${shellQuote(path)} --wal-dir ${shellQuote(`${path}/wal`)}`;
    assert.equal(namesFor(name).withDisplayPaths(command(SCRATCH)), command(name));
  }
});

test('copies reports, keeps shared objects shared and leaves bytes alone', () => {
  const where = { file: SCRATCH };
  const bytes = Buffer.from(SCRATCH);
  const shown = namesFor('a.tar').withDisplayPaths({ places: [where, where], bytes });
  assert.deepEqual(shown.places[0], { file: 'a.tar' });
  assert.equal(shown.places[0], shown.places[1]);
  assert.equal(shown.bytes, bytes);
  assert.equal(where.file, SCRATCH);
});

test('changes the message, location and hint of an error', () => {
  const error = new CorruptError('backup.digest', SCRATCH, { where: { file: SCRATCH }, hint: SCRATCH });
  assert.equal(namesFor('a.tar').withDisplayPaths(error), error);
  assert.deepEqual([error.message, error.where?.file, error.hint], ['a.tar', 'a.tar', 'a.tar']);
});

test('finds each of many paths', () => {
  const names = new DisplayNames();
  for (let at = 0; at < 3000; at++) names.add(`/tmp/s/${at} unpacked`, `b${at}.gz`);
  const text = "/tmp/s/2999 unpacked/db, '/tmp/s/7 unpacked' and /tmp/s/other";
  assert.equal(names.withDisplayPaths(text), 'b2999.gz/db, b7.gz and /tmp/s/other');
});
