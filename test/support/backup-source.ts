/** A member from which `backup` can take backups. A test sets its state. */
import type { TestContext } from 'node:test';
import { memberListResponse } from '../../src/format/proto/cluster-service.ts';
import { rangeResponse } from '../../src/format/proto/kvpb.ts';
import { alarmResponse, hashKvResponse, statusResponse } from '../../src/format/proto/maintenance-service.ts';
import { ALARM_TYPE } from '../../src/format/proto/rpcpb.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import { buildDatabase, metaRows, put, sealed } from '../store/database-builder.ts';
import { sendBackup, startSnapshotServer } from './snapshot-server.ts';

const PAGE_SIZE = 4096;

export interface BackupSource {
  endpoint: string;
  clusterId: bigint;
  memberId: bigint;
  leader: bigint;
  revision: number;
  /** Whether its last record contradicts itself. */
  isDamaged: boolean;
  /** Records that follow those up to `revision`. */
  records?: ReadonlyArray<ReturnType<typeof put>>;
  /** Text that fills a page after the last one in use. */
  stale?: string;
  /** Whether the alarm CORRUPT names it. */
  isCorrupt: boolean;
  /** The other members in its member list. */
  others: BackupSource[];
  /** Runs before its answer to HashKV. */
  beforeHashing: () => void;
  /** Runs after the state for a backup is fixed, and before it is sent. */
  beforeSending: () => Promise<unknown>;
}

/** Appends a page of an unfinished commit. */
function withStalePage(database: Uint8Array, text: string): Uint8Array {
  const page = Buffer.alloc(PAGE_SIZE, text);
  page.writeBigUInt64LE(BigInt(database.length / PAGE_SIZE));
  return Buffer.concat([database, page]);
}

export async function startBackupSource(
  t: TestContext,
  over: Partial<BackupSource> = {},
): Promise<BackupSource> {
  const source = {
    clusterId: 7n,
    memberId: 1n,
    leader: 1n,
    revision: 5,
    isDamaged: false,
    isCorrupt: false,
    others: [] as BackupSource[],
    beforeHashing: () => {},
    beforeSending: async () => {},
    ...over,
  };
  const header = (): object => ({
    clusterId: source.clusterId,
    memberId: source.memberId,
    revision: source.revision,
  });
  const { server, endpoint } = await startSnapshotServer(
    async (stream) => {
      const { revision, isDamaged } = source;
      const records = [put(2, 'a'), put(3, 'b', { modRevision: isDamaged ? 4 : 3 })];
      for (let main = 4; main <= revision; main++) records.push(put(main, `k${main}`));
      const database = buildDatabase({
        records: [...records, ...(source.records ?? [])],
        buckets: { meta: metaRows({ consistent_index: encodeIndex(revision + 20) }) },
      });
      const backup = sealed(source.stale ? withStalePage(database, source.stale) : database);
      await source.beforeSending();
      await sendBackup(stream, { database: backup.subarray(0, -32), digest: backup.subarray(-32) });
    },
    {
      '/etcdserverpb.Maintenance/Status': () =>
        statusResponse.encode({
          header: header(),
          leader: source.leader,
          errors: source.isCorrupt ? ['alarm:CORRUPT'] : [],
        }),
      '/etcdserverpb.Maintenance/Alarm': () =>
        alarmResponse.encode({ alarms: [{ memberId: 1n, alarm: ALARM_TYPE.corrupt }] }),
      '/etcdserverpb.Maintenance/HashKV': () => {
        source.beforeHashing();
        return hashKvResponse.encode({ hash: 1 });
      },
      '/etcdserverpb.Cluster/MemberList': () =>
        memberListResponse.encode({
          members:
            source.others.length === 0
              ? [{ id: source.memberId }]
              : source.others.map((one) => ({ id: one.memberId, clientUrls: [one.endpoint] })),
        }),
      '/etcdserverpb.KV/Range': () => rangeResponse.encode({ header: header() }),
    },
  );
  t.after(() => server.close(0));
  return Object.assign(source, { endpoint });
}
