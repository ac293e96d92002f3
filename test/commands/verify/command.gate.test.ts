import { copyFileSync, mkdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { verifyCommand } from '../../../src/commands/verify/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { flagEffectTests, type SetUp } from '../../support/flag-effects.ts';
import { dialEffects } from '../../support/shared-effects.ts';
import { Archive } from '../../../src/format/archive/archive.ts';

const ONLINE = 'verify backup.db --endpoints https://127.0.0.1:0 --dial-timeout 50ms';

/** Makes each archive seem to unpack to more than the GiB from which the ratio counts. */
const countGibibyte: SetUp = (_, t) => {
  const counting = t.mock.method(Archive.prototype, 'countBytes');
  counting.mock.mockImplementationOnce(function (this: Archive) {
    this.countBytes(2 ** 30 + 1);
  });
};

const TESTS = flagEffectTests(
  verifyCommand,
  {
    summary: ['verify backup.db', '--summary', /^GOOD  backup/m],
    'max-age': ['verify old', '--max-age 1h', /is older than --max-age 1h/],
    exclude: ['verify old', '--exclude a.db', /^2 backups/m],
    newest: ['verify old', '--newest 1', /^2 backups/m],
    recursive: ['verify old', '--recursive', /^1 folder/m],
    shard: ['verify old --recursive', '--shard 0/2', /in shard 0\/2/],
    quick: ['verify backup.db', '--quick', /only partly checked/],
    layers: ['verify backup.db', '--layers pages', /checked +pages;/],
    'wal-dir': ['verify data', '--wal-dir absent', /^exit 0/],
    'encryption-config': ['verify backup.db --quick', '--encryption-config keys', /needs the layer history/],
    'max-size': ['verify backup.gz', '--max-size 1000', /^exit 0/],
    'max-ratio': ['verify backup.gz', '--max-ratio 2', /over 2 times as much/, countGibibyte],
    'max-entries': ['verify data.tar.gz', '--max-entries 1', /^exit 0/],
    endpoints: ['verify backup.db', '--endpoints 127.0.0.1:0 --dial-timeout 50ms', /^exit 0/],
    cacert: [ONLINE, '--cacert absent.pem', /absent\.pem/],
    cert: [`${ONLINE} --key backup.db`, '--cert absent.pem', /absent\.pem/],
    key: [`${ONLINE} --cert backup.db`, '--key absent.pem', /absent\.pem/],
    ...dialEffects('verify backup.db'),
    user: [ONLINE, '--user root', /^exit 2/],
    password: [`${ONLINE} --user root`, '--password secret', /^exit 2/],
    quiet: ['verify backup.db', '--quiet', /GOOD/],
  },
  {
    prepare(directory) {
      const backup = readFileSync(join(directory, 'backup.db'));
      writeFileSync(join(directory, 'backup.gz'), gzipSync(backup));
      copyFileSync(fixture('datadir/datadir-3.6.tar.gz'), join(directory, 'data.tar.gz'));
      mkdirSync(join(directory, 'old'));
      for (const name of ['old/a.db', 'old/b.db']) {
        writeFileSync(join(directory, name), backup);
        utimesSync(join(directory, name), 1e9, 1e9);
      }
    },
  },
);
for (const [title, run] of TESTS) test(title, run);
