import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runbook, terminalText } from '../../../src/commands/runbook/command.ts';
import { runCommand } from '../../support/command.ts';
import { blocksIn, readPage } from '../../support/pages.ts';

test('keeps the commands of each runbook, and wraps its sentences', async () => {
  for (const name of runbook.operands.words!) {
    const page = readPage(`docs/guides/${name === 'upgrade' ? '' : 'runbooks/'}${name}.md`);
    const { stdout } = await runCommand(['runbook', name]);
    assert.deepEqual(blocksIn(stdout, 'sh'), blocksIn(page, 'sh'));
    const prose = stdout.replaceAll(/^```[^]*?^```$/gm, '');
    assert.doesNotMatch(prose, /^.{101}|\]\(/m);
    assert.doesNotMatch(prose.replaceAll(/`[^`\n]*`/g, ''), /`/);
  }
});

test('keeps the rows of a table and the items of a numbered list apart', () => {
  const table = '| a | b |\n|---|---|\n| 1 | 2 |\n';
  assert.equal(
    terminalText(`${table}\n1. Stop\n   it.\n2. Start it.\n`),
    `${table}\n1. Stop it.\n2. Start it.\n`,
  );
});
