import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { v2Request } from '../../../src/format/proto/v2pb.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { memberDir } from '../../support/fixtures.ts';
import { appendTo, editRows } from '../../support/member-copy.ts';
import { atFirstWrite, changeValue, failureTests, Folder } from '../../support/promises.ts';

test('writes the container that the name asks for, and asks no server for a path', async (t) => {
  const folder = new Folder(t);
  const environment = { ETCDCTL_ENDPOINTS: '127.0.0.1:0' };
  for (const [name, unpack] of [
    ['out.db.gz', gunzipSync],
    ['out.db.zst', zstdDecompressSync],
  ] as const) {
    await folder.run(`bundle create backup.db -o ${name}`, 0, { environment });
    assert.ok(unpack(folder.read(name)).equals(folder.read('backup.db')), name);
  }
});

const LATER_SEGMENT = 'data/member/wal/0000000000000001-0000000000000022.wal';

failureTests('bundle create', [
  {
    when: 'damage that a bare database cannot record',
    line: 'backup.db -o out.db.gz --accept-loss',
    exitCode: 4,
    code: 'bundle.manifest',
    prepare: (folder) => folder.change('backup.db', changeValue),
  },
  {
    when: 'v2 keys that a bare database lacks',
    line: 'data -o out.db.gz',
    exitCode: 4,
    code: 'bundle.log',
    async prepare(folder) {
      folder.addMember('data', memberDir('3.5'));
      const data = v2Request.encode({ id: 5n, method: 'PUT', path: '/1/a', val: 'b' }, { zeros: 'write' });
      appendTo(folder.path('data'), (wal) =>
        wal.entry({ type: 0, term: 2, index: 34, data }).state({ term: 2, vote: 0n, commit: 34 }),
      );
      await editRows(folder.path('data'), 'meta', { consistent_index: encodeIndex(34) });
    },
  },
  {
    when: 'a segment that appears during the run',
    line: 'data -o out.tar',
    exitCode: 1,
    code: 'backup.changing',
    outputs: [LATER_SEGMENT],
    prepare: (folder) => atFirstWrite(folder, () => folder.write(LATER_SEGMENT, '')),
  },
]);
