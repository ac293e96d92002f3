import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readCommandLine } from '../../src/cli/argv.ts';
import { FIRST_WORDS } from '../../src/cli/commands.ts';
import { OVERVIEW, overviewText } from '../../src/cli/overview.ts';
import { setTerminalWidth } from '../../src/ui/print/text.ts';

const [, table = '', examples = '', footer = ''] = OVERVIEW.split('\n\n');
const GROUP_WIDTH = 13;

test('has at most 30 lines of 100 columns, grouped by task', () => {
  const lines = OVERVIEW.trimEnd().split('\n');
  assert.ok(lines.length <= 30, `${lines.length} lines`);
  for (const line of lines) assert.ok(line.length <= 100, line);
  const groups = table.split('\n').map((line) => line.slice(0, GROUP_WIDTH).trim());
  assert.deepEqual(groups.filter(Boolean), ['Diagnose', 'Back up', 'Restore', 'Look inside', 'Maintain']);
  for (const row of table.split('\n')) assert.match(row.slice(GROUP_WIDTH), /\S {2,}[A-Z]/);
});

test('names every command word, and only commands that exist', async () => {
  const cells = table.split('\n').map((line) => line.slice(GROUP_WIDTH).split('  ')[0]!);
  const named = new Set<string | undefined>();
  for (const name of [...cells, /Other commands: (.*)\./.exec(footer)![1]!].flatMap((cell) =>
    cell.split(', '),
  )) {
    const { path, problem } = await readCommandLine(name.split(' '), 'etcdkit');
    assert.equal(problem, undefined, name);
    named.add(path[0]);
  }
  assert.deepEqual(named, new Set(FIRST_WORDS));
});

test('has six valid examples', async () => {
  const lines = examples.replaceAll('\\\n', '').split('\n').slice(1);
  assert.equal(lines.length, 6);
  for (const line of lines) {
    const [, ...words] = line.split('#')[0]!.trim().split(/ +/);
    const { command, problem, operands } = await readCommandLine(words, 'etcdkit');
    assert.equal(problem, undefined, line);
    assert.ok(
      command && operands.length >= command.operands.min && operands.length <= command.operands.max,
      line,
    );
  }
});

test('fits a narrow terminal, and keeps each example on one line', (t) => {
  assert.equal(overviewText(), OVERVIEW);
  setTerminalWidth(80);
  t.after(() => setTerminalWidth(100));
  const lines = overviewText().split('\n');
  assert.deepEqual(
    lines.filter((line) => line.length > 80),
    [],
  );
  assert.ok(lines.includes('  etcdkit recover /var/lib/etcd -o rescued.db'));
});
