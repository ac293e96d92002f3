/** Archives with two entries of one name, as `tar rf` creates them. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { TAR_END, tarEntry, zipOfEntries } from '../support/archives.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';

const monday = sealed(buildDatabase({ records: [put(2, 'day', { value: 'monday' })] }));
const tuesday = sealed(buildDatabase({ records: [put(2, 'other'), put(3, 'day', { value: 'tuesday' })] }));

type Entry = Parameters<typeof tarEntry>[0];
const tar = (...entries: Entry[]): Buffer => Buffer.concat([...entries.map(tarEntry), TAR_END]);
const first = { name: 'snap.db', content: monday };
const last = { name: 'snap.db', content: tuesday };

for (const [name, archive] of Object.entries({
  'b.tar': tar(first, { ...last, name: './snap.db' }),
  'b.tar.gz': gzipSync(tar(first, last)),
  'b.zip': zipOfEntries([first, last]),
})) {
  test(`appended-archive: every command reads the last entry of ${name}`, async (t) => {
    const path = join(scratch(t), name);
    writeFileSync(path, archive);
    const read = await runCommand(['kv', 'get', path, 'day']);
    assert.deepEqual([read.exitCode, read.stdout], [0, 'day\ntuesday\n']);
    assert.match(read.stderr, /occurs again; the later entry is used/);
    assert.match(
      (await runCommand(['verify', path, '--verbose'])).stdout,
      /GOOD\n.*revision 3,[^]*occurs again/,
    );
    assert.match(
      (await runCommand(['snapshot', 'restore', path, '--data-dir', `${path}.etcd`])).stdout,
      /revision 3,/,
    );
  });
}

for (const [name, entry] of Object.entries<Entry>({
  'a name in another case': { ...last, name: 'SNAP.db' },
  'a compressed file of the same name': { name: 'snap.db.gz', content: gzipSync(tuesday) },
  'a link of the same name': { name: 'snap.db', type: '2', link: 'elsewhere.db' },
})) {
  test(`does not silently use a backup that is followed by ${name}`, async (t) => {
    const path = join(scratch(t), 'b.tar');
    writeFileSync(path, tar(first, entry));
    for (const args of [
      ['snapshot', 'verify'],
      ['snapshot', 'restore', '--dry-run'],
    ]) {
      const { exitCode, stdout, stderr } = await runCommand([...args, path]);
      // The entry is intact, and only etcdkit cannot unpack it beside the other.
      assert.equal(exitCode, args[1] === 'verify' ? 1 : 5, args.join(' '));
      assert.match(stdout + stderr, /is left out/);
    }
  });
}
