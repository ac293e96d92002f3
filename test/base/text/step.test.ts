import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { DisplayNames } from '../../../src/base/text/display-names.ts';
import { render } from '../../../src/base/text/render.ts';
import { argument, sh } from '../../../src/base/text/shell.ts';
import { hintSteps, listSteps, renderList, step } from '../../../src/base/text/step.ts';
import { findingOf, ToolError } from '../../../src/errors.ts';
import { findingJson } from '../../../src/ui/report-entry.ts';
import { runCommand } from '../../support/command.ts';
import { scratch } from '../../support/scratch.ts';

const check = (path: string) => step('check it', sh`etcdkit verify ${argument(path)}`);

test('renders the documented strings of an error', () => {
  const error = new ToolError('usage', 'x', { hint: ['wait', check('a'), step('or', sh`ls`, sh`df`)] });
  assert.equal(error.hint, 'wait\ncheck it: etcdkit verify a\nor:\n  ls\n  df');
  assert.deepEqual(error.steps?.[0], { text: 'check it', command: 'etcdkit verify a' });
  assert.equal(new ToolError('usage', 'x', { hint: step('', sh`ls`) }).hint, 'ls');
  assert.equal(new ToolError('usage', 'x', { hint: [] }).hint, undefined);
});

test('keeps the commands of a result for its printer, under their display names, and out of its JSON', () => {
  const names = new DisplayNames();
  names.add('/tmp/unpacked', 'a.gz');
  const error = new ToolError('usage', 'x', { hint: check('/tmp/unpacked') });
  const result = render(
    {
      finding: findingJson(findingOf(error)),
      warnings: renderList([check('/tmp/unpacked')]),
    },
    { names },
  );
  result.warnings.push('late: etcdkit doctor');
  assert.deepEqual(result, JSON.parse(JSON.stringify(result)));
  assert.deepEqual(hintSteps(result.finding), [check('a.gz')]);
  assert.deepEqual(listSteps(result.warnings), [check('a.gz'), step('late: etcdkit doctor')]);
});

test('shows no file name as a command', async (t) => {
  const directory = scratch(t);
  const [absent, empty, folder] = ['a', 'b', 'c'].map((name) => `${name}: etcdkit member stop`);
  writeFileSync(join(directory, empty!), '');
  mkdirSync(join(directory, folder!));
  for (const name of [absent!, empty!, folder!, `${absent}\n  etcdkit member stop`]) {
    for (const command of ['verify', 'verify --verbose', 'recover', 'upgrade check --to 3.7', 'kv ls']) {
      const { raw } = await runCommand([...command.split(' '), name], { directory });
      const output = Buffer.concat([raw.stdout, raw.stderr]).toString();
      assert.match(output, /etcdkit\s+member\s+stop/);
      assert.doesNotMatch(output, /:\n +etcdkit member stop/, command);
    }
    const { stdout } = await runCommand(['verify', '--json', name], { directory });
    assert.doesNotMatch(stdout, /"etcdkit member stop/);
  }
});
