import { test } from 'node:test';
import { walDump, walDumpCommand } from '../../../src/commands/wal/dump-command.ts';
import { memberDir } from '../../support/fixtures.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { assertSameJson } from '../../support/same-json.ts';

const TESTS = flagEffectTests(walDumpCommand, {
  'wal-dir': ['wal dump data', '--wal-dir missing', /^exit 0$/m],
  'start-index': ['wal dump data -w jsonl', '--start-index 3', /"index":2,"entryType":"/],
  'end-index': ['wal dump data --start-index 1', '--end-index 3', /^lastIndex=2$/m],
  'start-snap': ['wal dump data', '--start-snap missing.snap', /^exit 0$/m],
  'entry-type': ['wal dump data -w jsonl', '--entry-type IRRPut', /"type":"state"/],
  raw: ['wal dump data', '--raw', /^HardState: /m],
  'stream-decoder': ['wal dump data', '--stream-decoder cat', /decoder_status/],
});
for (const [title, run] of TESTS) test(title, run);

test('walDump returns the JSON of the command', async () => {
  const path = memberDir('3.6');
  await assertSameJson(walDump(path), ['wal', 'dump', path]);
});
