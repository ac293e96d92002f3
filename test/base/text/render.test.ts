import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { sh, shellQuote } from '../../../src/base/text/shell.ts';
import { hintSteps, step } from '../../../src/base/text/step.ts';
import { render } from '../../../src/base/text/render.ts';
import { CorruptError, findingOf } from '../../../src/errors.ts';
import { DisplayNames } from '../../../src/base/text/display-names.ts';

const SCRATCH = '/tmp/x/archive 0/data';

function audienceOf(name: string) {
  const names = new DisplayNames();
  names.add(SCRATCH, name);
  return { names };
}

test('replaces the scratch path and the paths below it', () => {
  const shown = render(`${SCRATCH} has no ${SCRATCH}/member/wal`, audienceOf('./a.tar'));
  assert.equal(shown, './a.tar has no a.tar/member/wal');
});

test('quotes a name in a shell command only if the name needs it', () => {
  for (const name of ['a.tar', 'my backup.tar', "it's $&.tar", 'line\nbreak.tar']) {
    const command = (path: string): string =>
      `verify ${shellQuote(path)} --wal-dir ${shellQuote(`${path}/wal`)}`;
    assert.equal(render(command(SCRATCH), audienceOf(name)), command(name));
  }
});

test('copies reports, keeps shared objects shared and leaves bytes alone', () => {
  const where = { file: SCRATCH };
  const bytes = Buffer.from(SCRATCH);
  const shown = render({ places: [where, where], bytes }, audienceOf('a.tar'));
  assert.deepEqual(shown.places[0], { file: 'a.tar' });
  assert.equal(shown.places[0], shown.places[1]);
  assert.equal(shown.bytes, bytes);
  assert.equal(where.file, SCRATCH);
});

test('changes the message, location and hint of an error', () => {
  const error = new CorruptError('backup.digest', SCRATCH, { where: { file: SCRATCH }, hint: SCRATCH });
  assert.equal(render(error, audienceOf('a.tar')), error);
  assert.deepEqual([error.message, error.where?.file, error.hint], ['a.tar', 'a.tar', 'a.tar']);
});

test('leaves no temporary path in the stack or the cause of an error', () => {
  const cause = new CorruptError('backup.digest', SCRATCH, { where: { file: SCRATCH } });
  const error = render(new CorruptError('backup.size', SCRATCH, { cause }), audienceOf('a.tar'));
  assert.ok(!inspect(error).includes(SCRATCH), inspect(error));
});

test('finds each of many paths', () => {
  const names = new DisplayNames();
  for (let at = 0; at < 3000; at++) names.add(`/tmp/s/${at} unpacked`, `b${at}.gz`);
  const text = "/tmp/s/2999 unpacked/db, '/tmp/s/7 unpacked' and /tmp/s/other";
  assert.equal(render(text, { names }), 'b2999.gz/db, b7.gz and /tmp/s/other');
});

const STAGED = '.out.etcdkit-12-0123abcd';
const failure = (message: string) => new CorruptError('backup.digest', message);

test('renders each part once, even if the name of an input looks like another part', () => {
  const optionNames = new Map([['data-dir', 'dataDir']]);
  for (const name of ['a --data-dir', STAGED])
    assert.equal(render(failure(SCRATCH), { ...audienceOf(name), optionNames }).message, name);
});

test('names the options of the library, except in a command, a path or a quoted key', () => {
  const audience = { ...audienceOf('a.tar'), optionNames: new Map([['data-dir', 'dataDir']]) };
  const text = (flag: string, path: string) =>
    `"--data-dir" in /x/--data-dir needs ${flag}: etcdkit restore ${path} --data-dir x\nor ${flag}`;
  assert.equal(render(failure(text('--data-dir', SCRATCH)), audience).message, text('dataDir', 'a.tar'));
});

test('hides a password in a sentence, and leaves the data of a result alone', () => {
  const url = 'https://root:secret@cp1:2379';
  assert.equal(render(`no answer from ${url}`), 'no answer from https://root:xxxxx@cp1:2379');
  assert.equal(render(failure(url)).message, 'https://root:xxxxx@cp1:2379');
  assert.deepEqual(render({ value: url }, audienceOf('a.tar')), { value: url });
});

test('names a staged file by its final path only in an error', () => {
  assert.equal(render(failure(`write a/${STAGED}/db`)).message, 'write a/out/db');
  assert.equal(render(`remove a/${STAGED}`), `remove a/${STAGED}`);
});

test('gives the string and the steps of a hint the flags of the inputs, before any operands', () => {
  const hint = [step('', sh`etcdkit kv get 'a -- b' -- -key`), step('', sh`etcdkit ctl get a`)];
  const commands = ["etcdkit kv get 'a -- b' --identity key -- -key", 'etcdkit ctl get a'];
  const error = new CorruptError('backup.digest', 'x', { hint });
  for (const message of [findingOf(error), error]) {
    const shown = render(message, { inputFlags: sh` --identity key` });
    assert.equal(shown.hint, commands.join('\n'));
    assert.deepEqual(
      hintSteps(shown).flatMap((one) => one.commands),
      commands,
    );
  }
});
