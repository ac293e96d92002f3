/** Opens members and writes to them as the server does: append to the WAL, sync, apply. */
import { realDisk } from '../../src/base/fs/disk.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { clusterId, memberId } from '../../src/format/ids.ts';
import type { MessageInit } from '../../src/format/proto/field.ts';
import { internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import type { InternalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import type { EntryInput } from '../../src/server/raft-log/frames.ts';
import type { OpenedMember, OpenMemberOptions } from '../../src/server/start/member-options.ts';
import { raftSnapshotOf } from '../../src/server/start/membership.ts';
import { openMember } from '../../src/server/start/start.ts';

export const TOKEN = 'etcd-cluster';
const NAME = 'm1';
const PEER_URL = 'http://127.0.0.1:2380';
const CLIENT_URL = 'http://127.0.0.1:2379';

export interface Said {
  level: 'debug' | 'info' | 'warn' | 'error';
  message: string;
  fields: object;
}

/** Returns a logger that records its messages. */
export function rememberingLog(): { log: OpenMemberOptions['log']; said: Said[] } {
  const said: Said[] = [];
  const at =
    (level: Said['level']) =>
    (fields: object, message: string): void =>
      void said.push({ level, message, fields });
  return { log: { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }, said };
}

/** Returns options for opening a new or existing member. */
export function memberOptions(
  dataDir: string,
  { peerUrl = PEER_URL, ...over }: Partial<OpenMemberOptions> & { peerUrl?: string } = {},
): OpenMemberOptions {
  const name = over.name ?? NAME;
  const id = memberId({ peerUrls: [peerUrl], token: TOKEN });
  const member = { id, name, peerUrls: [peerUrl], isLearner: false, clientUrls: [] };
  return {
    dataDir,
    name,
    advertiseClientUrls: [CLIENT_URL],
    firstMember: async () => ({ clusterId: clusterId([id]), member }),
    disk: realDisk(),
    noLock: true,
    pacer: new Pacer(),
    log: rememberingLog().log,
    ...over,
  };
}

export function openAt(
  dataDir: string,
  over: Parameters<typeof memberOptions>[1] = {},
): Promise<OpenedMember> {
  return openMember(memberOptions(dataDir, over));
}

/**
 * Appends requests as one batch. The result resolves when they are durable and applied. Await results in call order.
 */
export function beginAll(
  { log, applier, term, identity, requestIds }: OpenedMember,
  requests: ReadonlyArray<MessageInit<InternalRaftRequest>>,
): () => Promise<void> {
  const first = log.lastIndex + 1;
  const entries = requests.map((request, i): EntryInput & { data: Uint8Array } => {
    const data = internalRaftRequest.encode({ header: { id: requestIds.next() }, ...request });
    return { type: 0, term, index: first + i, data };
  });
  // Entries must be durable before they are applied.
  log.append(entries, { term, vote: identity.memberId, commit: applier.consistentIndex });
  const synced = log.sync();
  return async () => {
    await synced;
    for (const entry of entries) applier.apply(entry);
  };
}

/** Puts `count` distinct keys in batches, and commits the backend after every second batch. */
export async function putKeys(
  member: OpenedMember,
  prefix: string,
  count: number,
  valueBytes = 40,
): Promise<void> {
  const BATCH = 16;
  for (let at = 0; at < count; at += BATCH) {
    const requests = Array.from({ length: Math.min(BATCH, count - at) }, (_, i) => ({
      put: {
        key: Buffer.from(`${prefix}${at + i}`),
        value: Buffer.from(`${at + i}`.padEnd(valueBytes, '.')),
      },
    }));
    await beginAll(member, requests)();
    if ((at / BATCH) % 2 === 1) await member.backend.commit();
  }
}

/** Takes a raft snapshot at the applied index. */
export async function takeSnapshot(member: OpenedMember): Promise<number> {
  const { applier, backend, log, term } = member;
  const index = applier.consistentIndex;
  const snapshot = raftSnapshotOf(member, { term, index });
  await backend.commit();
  await log.saveSnapshot(snapshot);
  log.release(index);
  return index;
}
