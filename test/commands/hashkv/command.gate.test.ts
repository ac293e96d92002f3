/** Compares the output with that of etcdutl 3.7 for each fixture and recorded revision. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hashkvCommand } from '../../../src/commands/hashkv/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { runCommand } from '../../support/command.ts';
import { ROOT } from '../../cli/program.ts';

const EXPECTED = join(ROOT, 'fixtures', 'expected');
const snapshot = (version: string): string => join(ROOT, 'fixtures', 'snap', `snap-${version}.db`);

for (const name of readdirSync(EXPECTED)) {
  const whole = /^hashkv-snap-(.*)-by-etcdutl-3\.7\.json$/.exec(name);
  if (whole) {
    test(`snapshot of ${whole[1]}`, async () => {
      const { raw: _, ...ran } = await runCommand([
        'hashkv',
        snapshot(whole[1]!),
        '-w',
        'json',
        '--compat',
        '3.7',
      ]);
      assert.deepEqual(ran, { stdout: readFileSync(join(EXPECTED, name), 'utf8'), stderr: '', exitCode: 0 });
    });
  }
  const byRevision = /^hashkv-snap-(.*)-by-rev\.txt$/.exec(name);
  if (byRevision) {
    test(`snapshot of ${byRevision[1]} at revisions`, async () => {
      for (const line of readFileSync(join(EXPECTED, name), 'utf8').trimEnd().split('\n')) {
        const blank = line.indexOf(' ');
        const { raw: _, ...ran } = await runCommand([
          'hashkv',
          snapshot(byRevision[1]!),
          '--rev',
          line.slice(0, blank),
          '-wjson',
        ]);
        assert.deepEqual(ran, { stdout: `${line.slice(blank + 1)}\n`, stderr: '', exitCode: 0 });
      }
    });
  }
}

const TESTS = flagEffectTests(hashkvCommand, {
  rev: ['hashkv backup.db', '--rev 13', /2104891059/],
  backups: ['hashkv data --rev 5', '--backups backup.db', /was compacted/],
  quiet: ['hashkv backup.db', '--quiet', /^hash/m],
});
for (const [title, run] of TESTS) test(title, run);
