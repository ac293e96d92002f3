import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sh } from '../../../src/base/text/shell.ts';
import { recoverText } from '../../../src/commands/recover/print.ts';
import { plainContext } from '../../../src/context.ts';
import { runRecover } from '../../../src/commands/recover/recover.ts';
import { fixture } from '../../support/fixtures.ts';

test('says for a PARTIAL result too why later writes may be missing', async () => {
  const report = await runRecover([fixture('snap/snap-3.6.db')], {}, plainContext());
  const losses = [
    {
      kind: 'values',
      message: 'a value may be wrong',
      revisions: [],
      entries: [],
      maxRecordCount: null,
    } as const,
  ];
  assert.match(
    recoverText(
      { ...report, verdict: 'partial', losses },
      { lost: undefined, command: sh`etcdkit recover`, isVerbose: false },
    ),
    /^ {2}unknown +more writes may be missing: the inputs have no WAL$/m,
  );
});
