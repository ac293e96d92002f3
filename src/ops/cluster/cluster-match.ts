/**
 * Decides whether a backup comes from a running cluster. A backup holds no cluster id, and a cluster that is created
 * again with the same URLs gets the same member ids. So a sample of keys is compared first: a live key that has not
 * changed since the backup must be equal to the key in the backup. A data directory also has the ids in its WAL.
 */
import { compareBytes, latin1, showBytes } from '../../bytes/memory/order.ts';
import { pathArgument } from '../../bytes/text/shell.ts';
import { Pacer } from '../../bytes/work/pacer.ts';
import type { ClusterMatch, VerifyReport } from '../../check/report.ts';
import type { Client } from '../../client/client.ts';
import { inParts, isEtcdError, readKeys } from '../../client/kv.ts';
import { type EndpointOptions, withClient } from '../../client/with-client.ts';
import { ToolError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import type { MemberMessage } from '../../format/proto/cluster-service.ts';
import { type KeyValue, keyValue } from '../../format/proto/mvccpb.ts';
import type { Context } from '../../input/context.ts';
import type { OpenedInput } from '../../input/input.ts';
import {
  hasMissedJoin,
  type MemberSummary,
  readMemberSummary,
  withRaftMembers,
} from '../../member/summary.ts';
import { readOpenedState, type State } from '../../state/state.ts';
import { Cluster } from '../../store/apply/cluster.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { verifySnapshot, type VerifySnapshotOptions } from '../snapshot/verify.ts';

const SAMPLE_SIZE = 32;
const LISTED_KEYS_MAX = 1000;
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const STATUS_TIMEOUT_MS = 5000;

/** Like `verifySnapshot`, and compares an undamaged input with the cluster of `server`. Throws `rpc.status`. */
export function verifyAgainstCluster(
  path: string,
  { server, ...options }: Omit<VerifySnapshotOptions, 'compare'> & { server: EndpointOptions },
  context: Context,
): Promise<VerifyReport> {
  const compare: VerifySnapshotOptions['compare'] = async (input, { isSound }) => {
    await assertOneCluster(input, server);
    return (
      (await findMemberMismatch(input, server)) ?? (isSound ? compareWithCluster(input, server) : undefined)
    );
  };
  return verifySnapshot(path, { ...options, compare }, context);
}

/**
 * Throws `backup.unhealthy` unless the endpoints lead to one cluster that has a leader. A member without one can lag, so
 * it proves nothing about the input.
 */
function assertOneCluster({ name, context }: OpenedInput, server: EndpointOptions): Promise<void> {
  return withClient(server, context.signal, async (client) => {
    const answers = await Promise.allSettled(
      client.endpoints.map(async (endpoint) => {
        const { leader, header } = await client
          .at(endpoint)
          .call('Status', {}, { timeoutMs: STATUS_TIMEOUT_MS });
        return { endpoint, hasLeader: leader !== 0n, cluster: formatId(header?.clusterId ?? 0n) };
      }),
    );
    const answered = answers.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
    if (new Set(answered.map(({ cluster }) => cluster)).size > 1) {
      const list = answered.map(({ endpoint, cluster }) => `${endpoint} is of ${cluster}`).join(', ');
      throw new ToolError('backup.unhealthy', `cannot compare ${name} with several clusters: ${list}`, {
        hint: 'pass the endpoints of one cluster; etcdkit doctor on each host shows why they differ',
      });
    }
    if (answered.length === 0 || answered.some(({ hasLeader }) => hasLeader)) return;
    throw new ToolError(
      'backup.unhealthy',
      `cannot compare ${name} with ${client.endpoints.join(',')}: there is no leader`,
      {
        hint: `to check the files alone: etcdkit verify ${pathArgument(name)}`,
      },
    );
  });
}

/** Compares the ids in the WAL of a member with the cluster. Returns undefined if they agree, or if there are none. */
async function findMemberMismatch(
  input: OpenedInput,
  server: EndpointOptions,
): Promise<ClusterMatch | undefined> {
  const { memberDir, walDir } = input.isDirectory ? input.walFiles : {};
  if (memberDir === undefined || walDir === undefined) return undefined;
  const paths = { memberDir, walDir };
  const data = await withRaftMembers(readMemberSummary(paths), paths, input.context.signal);
  return await withClient(server, input.context.signal, async (client) => {
    const { header, members } = await client.call('MemberList', { linearizable: true });
    const reason =
      mismatchOf(data, header?.clusterId, members) ??
      (hasMissedJoin(paths, data, members)
        ? 'it is the only member in its data, and has never seen the others join'
        : undefined);
    if (reason === undefined) return undefined;
    const { revision } = await readKeys(client, [Uint8Array.of(0)]);
    return {
      endpoint: client.endpoints.join(','),
      isSame: false,
      reason,
      revision,
      revisionsBehind: revision - (data.revision ?? 0),
    };
  });
}

function mismatchOf(
  data: MemberSummary,
  clusterId: bigint | undefined,
  members: readonly MemberMessage[],
): string | undefined {
  if (data.wal === 'absent')
    return (data.schema?.consistentIndex ?? 0) > 0
      ? undefined
      : 'it has neither a WAL nor keys, so it has lost its data or has never joined';
  if (data.clusterId === undefined || data.memberId === undefined) return undefined;
  if (data.clusterId !== clusterId)
    return `its WAL is of cluster ${formatId(data.clusterId)}, not of ${formatId(clusterId ?? 0n)}`;
  const own = members.find(({ id }) => id === data.memberId);
  if (!own) return `member ${formatId(data.memberId)} was removed from that cluster`;
  const removed = members.find(
    ({ id }) => data.schema?.removedMembers.includes(id) && data.schema.members.every((one) => one.id !== id),
  );
  if (removed) return `it has removed member ${formatId(removed.id)}, which that cluster still has`;
  const isWiped = data.wal === 'unused' && own.clientUrls.length > 0;
  return isWiped
    ? `it has lost its data: its WAL has no entry from a leader, but ${own.name} has run before`
    : undefined;
}

function compareWithCluster(input: OpenedInput, server: EndpointOptions): Promise<ClusterMatch> {
  const { signal, disk } = input.context;
  return readOpenedState(input, { report: () => {} }, async (state) => {
    using directory = await KeyDirectory.read(state.rows, { disk, pacer: new Pacer({ signal }) });
    const sample = sampleOf(directory, state);
    return await withClient(server, signal, async (client) => {
      const { revision } = await readKeys(client, [sample[0]?.key ?? Uint8Array.of(0)]);
      const keys = sample.map(({ key }) => key);
      const found = await inParts(keys, async (part) => (await readKeys(client, part)).found);
      const byKeys = judgeByKeys(sample, found, state.revision);
      const difference =
        input.isDirectory || !byKeys
          ? await findDifference(client, { sample, directory, state, revision })
          : undefined;
      const verdict =
        difference ??
        byKeys ??
        (await findLackingKey(client, directory, state)) ??
        (await judgeByMembers(client, state));
      return {
        endpoint: client.endpoints.join(','),
        ...verdict,
        revision,
        revisionsBehind: revision - state.revision,
      };
    });
  });
}

interface MemberState {
  sample: readonly KeyValue[];
  directory: KeyDirectory;
  state: State;
  /** The revision of the cluster. */
  revision: number;
}

/**
 * A member or a backup has a state that its cluster had, so both are compared at the input's revision. Returns
 * undefined if they agree, or if that revision is compacted.
 */
async function findDifference(
  client: Client,
  { sample, directory, state, revision }: MemberState,
): Promise<Verdict | undefined> {
  const differs = (reason: string): Verdict => ({
    isSame: false,
    reason: `${reason}, so it may have writes that the cluster lacks`,
  });
  if (state.revision > revision)
    return differs(`it is at revision ${state.revision}, and the cluster only at ${revision}`);
  try {
    const keys = sample.map(({ key }) => key);
    const found = await inParts(keys, async (part) => (await readKeys(client, part, state.revision)).found);
    const other = sample.find(
      ({ modRevision, value }, at) =>
        found[at]?.modRevision !== modRevision || compareBytes(found[at].value, value) !== 0,
    );
    if (other) return differs(`key ${showBytes(other.key)} differs at revision ${state.revision}`);
    const all = { ...ALL_KEYS, revision: BigInt(state.revision), countOnly: true };
    let surplus = (await client.call('Range', all)).count;
    for (const _ of directory.live()) surplus--;
    return surplus === 0 ? undefined : differs(`the number of keys differs at revision ${state.revision}`);
  } catch (error) {
    if (isEtcdError(error, 'has been compacted')) return undefined;
    throw error;
  }
}

/** Returns live keys that are spread evenly over the key space, and the one that was written last. */
function sampleOf(directory: KeyDirectory, { rows }: State): KeyValue[] {
  let sample: Uint8Array[] = [];
  let [count, stride] = [0, 1];
  let last = { modRevision: 0, sub: 0 };
  for (const { modRevision, sub } of directory.live()) {
    if (modRevision > last.modRevision) last = { modRevision, sub };
    if (count++ % stride === 0) sample.push(encodeRevision(modRevision, sub));
    if (sample.length <= SAMPLE_SIZE) continue;
    sample = sample.filter((_, i) => i % 2 === 0);
    stride *= 2;
  }
  const lastRevision = encodeRevision(last.modRevision, last.sub);
  if (count > 0 && sample.every((one) => compareBytes(one, lastRevision) !== 0)) sample.push(lastRevision);
  return sample.map((revision) => keyValue.decode(new Uint8Array(rows.get('key', revision)!)));
}

type Verdict = Pick<ClusterMatch, 'isSame' | 'reason' | 'isByMembers'>;

/** Returns undefined if every key of the sample has changed since the backup. */
function judgeByKeys(
  sample: readonly KeyValue[],
  found: ReadonlyArray<KeyValue | undefined>,
  revision: number,
): Verdict | undefined {
  let equalCount = 0;
  for (const [i, { key, createRevision, modRevision, value }] of sample.entries()) {
    const live = found[i];
    if (!live || live.createRevision > revision) continue;
    const isChanged = live.modRevision > revision;
    const isEqual = live.modRevision === modRevision && compareBytes(live.value, value) === 0;
    if (live.createRevision !== createRevision || !(isChanged || isEqual))
      return { isSame: false, reason: `key ${showBytes(key)} has another history there` };
    if (isEqual) equalCount++;
  }
  return equalCount === 0
    ? undefined
    : { isSame: true, reason: `${equalCount} of ${sample.length} sampled keys are unchanged` };
}

/** Returns a verdict if the cluster has a key that is as old as the input, and is not in it. That outlasts a compaction. */
async function findLackingKey(
  client: Client,
  directory: KeyDirectory,
  { revision }: State,
): Promise<Verdict | undefined> {
  const { kvs } = await client.call('Range', { ...ALL_KEYS, keysOnly: true, limit: BigInt(LISTED_KEYS_MAX) });
  const old = new Map(
    kvs
      .map((bytes) => keyValue.decode(bytes))
      .filter((one) => one.createRevision <= revision)
      .map(({ key }) => [latin1(key), key]),
  );
  for (const { key } of directory.live()) old.delete(key);
  const [lacking] = old.values();
  return (
    lacking && {
      isSame: false,
      reason: `it lacks key ${showBytes(lacking)}, which the cluster had at revision ${revision}`,
    }
  );
}

async function judgeByMembers(client: Client, { rows }: State): Promise<Verdict> {
  const live = (await client.call('MemberList', {})).members.map(({ id }) => id);
  const isSame = new Cluster(new Overlay(rows)).members().some(({ id }) => live.includes(id));
  return {
    isSame,
    isByMembers: true,
    reason: `no sampled key is unchanged, and the member ids ${isSame ? 'match' : 'differ'}`,
  };
}
