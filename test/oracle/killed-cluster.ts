/** Kills a cluster under load and reads its members' WALs. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { requestOf } from '../../src/format/proto/request.ts';
import { listSegments, WalReader } from '../../src/format/wal/reader.ts';
import { endpointStatus, type EtcdServer } from './etcd.ts';

/** Reads a WAL, and returns the entry index of each key's put and the commit index. */
export function readWal(dataDir: string): { puts: Map<string, number>; commit: number; lastIndex: number } {
  const reader = new WalReader(listSegments(join(dataDir, 'member', 'wal')).segments);
  const puts = new Map<string, number>();
  for (const event of reader.events()) {
    if (event.kind === 'truncate')
      for (const [key, index] of puts) if (index >= event.index) puts.delete(key);
    if (event.kind !== 'entry' || event.type !== 0) continue;
    const found = requestOf(event.data);
    if (found.kind === 'v3' && found.request.put)
      puts.set(Buffer.from(found.request.put.key).toString(), event.index);
  }
  return { puts, commit: reader.state!.commit, lastIndex: reader.lastIndex! };
}

async function isLeader(server: EtcdServer): Promise<boolean> {
  const { leader, header } = await endpointStatus(server);
  return leader === header.memberId;
}

/** Kills the leader last, once its WAL extends past the commit index of the others. */
export async function killAll(servers: readonly EtcdServer[]): Promise<void> {
  const isLeading = await Promise.all(servers.map(isLeader));
  await Promise.all(servers.filter((_, i) => !isLeading[i]).map((server) => server.kill()));
  const leader = servers[isLeading.indexOf(true)]!;
  for (let seen = 0, left = 100; seen < 2; left--) {
    assert.ok(left > 0, 'the leader writes nothing more');
    await delay(50);
    try {
      const { commit, lastIndex } = readWal(leader.dataDir);
      seen = lastIndex > commit ? seen + 1 : 0;
    } catch {
      // The WAL is being written.
    }
  }
  await leader.kill();
}
