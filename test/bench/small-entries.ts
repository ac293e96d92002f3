/** Input of the `wal dump` job for small entries. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { realDisk } from '../../src/base/fs/disk.ts';
import { internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { SegmentWriter } from '../../src/format/wal/writer.ts';

const ENTRY_COUNT = 300_000;

/** Creates a data directory whose WAL has 60 MB of puts, in records of about 200 bytes. */
export function writeSmallEntries(dataDir: string): string {
  for (const name of ['snap', 'wal']) mkdirSync(join(dataDir, 'member', name), { recursive: true });
  const path = join(dataDir, 'member', 'wal', '0000000000000000-0000000000000000.wal');
  const segment = SegmentWriter.create(realDisk(), path, { zeros: 'write' });
  segment.metadata({ nodeId: 1n, clusterId: 2n }).snapshot({ index: 0, term: 0 });
  for (let index = 1; index <= ENTRY_COUNT; index++) {
    const put = {
      key: Buffer.from(`/registry/leases/node-${index % 5000}`),
      value: Buffer.alloc(120, `${index} `),
    };
    const header = { id: 2n ** 62n + BigInt(index) };
    segment.entry({ term: 1, index, data: internalRaftRequest.encode({ header, put }) });
  }
  segment.state({ term: 1, vote: 1n, commit: ENTRY_COUNT }).close();
  return dataDir;
}
