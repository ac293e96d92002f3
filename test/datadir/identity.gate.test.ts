import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { openFile } from '../../src/base/fs/source.ts';
import { listSegments } from '../../src/format/wal/reader.ts';
import { readWalOwner } from '../../src/datadir/identity.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';
import { schemaRows } from '../../src/store/backend/stored-rows.ts';
import { decodeSchema } from '../../src/store/schema/state.ts';
import { fixture, memberDir, readFixture, VERSIONS } from '../support/fixtures.ts';

for (const version of VERSIONS) {
  test(`derives the ids and term of etcd ${version} from its backup and its directory`, () => {
    const text = readFixture(`expected/get-all-${version}.json`).toString();
    const [, clusterId, memberId, raftTerm] =
      /"cluster_id":(\d+),"member_id":(\d+),.*?"raft_term":(\d+)/.exec(text)!;
    const expected = {
      clusterId: BigInt(clusterId!),
      memberId: BigInt(memberId!),
      raftTerm: Number(raftTerm),
    };
    const directory = memberDir(version);
    const { segments } = listSegments(join(directory, 'wal'));
    for (const [path, log] of [
      [fixture(`snap/snap-${version}.db`), []],
      [join(directory, 'snap', 'db'), segments],
    ] as const) {
      const source = openFile(path);
      const rows = new BoltView(source);
      const { members } = decodeSchema(schemaRows(rows), { file: path });
      const ids = members.map(({ id }) => id);
      assert.deepEqual(readWalOwner(rows, ids, log), expected);
      source.close();
    }
  });
}
