/**
 * Decides whether a backup comes from a running cluster. A backup holds no cluster id, and a cluster that is created
 * again with the same URLs gets the same member ids. So a sample of keys is compared too: a live key that has not
 * changed since the backup must be equal to the key in the backup. A data directory also has the ids in its WAL.
 */
import { compareBytes, latin1, showBytes } from '../../base/bytes/order.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { ClusterMatch, VerifyReport } from '../../check/report.ts';
import type { Client } from '../../client/client.ts';
import { inParts, isEtcdError, readKeys } from '../../client/kv.ts';
import { type EndpointOptions, withClient } from '../../client/with-client.ts';
import { ToolError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import type { MemberMessage } from '../../format/proto/cluster-service.ts';
import { type KeyValue, keyValue } from '../../format/proto/mvccpb.ts';
import type { Context } from '../../context.ts';
import type { OpenedInput } from '../../input/input.ts';
import { evidenceOfOtherEntries, isAbsentFounder } from '../../datadir/history.ts';
import {
  hasMissedJoin,
  type MemberSummary,
  readMemberSummary,
  withRaftMembers,
} from '../../datadir/summary.ts';
import { readOpenedState, type State } from '../../state/state.ts';
import { Cluster } from '../../store/apply/cluster.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { verifySnapshot, type VerifySnapshotOptions } from '../../check/verify-input.ts';
import { assertOneCluster } from '../../client/one-cluster.ts';
import { step } from '../../base/text/step.ts';

const SAMPLE_SIZE = 32;
const LISTED_KEYS_MAX = 1000;
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const OWN_WRITES = 'so it may have writes that the cluster lacks';

/** Like `verifySnapshot`, and compares an undamaged input with the cluster of `server`. Throws `rpc.status`. */
export function verifyAgainstCluster(
  path: string,
  { server, ...options }: Omit<VerifySnapshotOptions, 'compare'> & { server: EndpointOptions },
  context: Context,
): Promise<VerifyReport> {
  const compare: VerifySnapshotOptions['compare'] = async (input, { isSound }) => {
    await assertComparable(input, server);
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
function assertComparable({ name, context }: OpenedInput, server: EndpointOptions): Promise<void> {
  return withClient(server, context.signal, async (client) => {
    const answered = await assertOneCluster(client, {
      code: 'backup.unhealthy',
      action: `cannot compare ${name} with`,
    });
    if (answered.length === 0 || answered.some(({ hasLeader }) => hasLeader)) return;
    throw new ToolError(
      'backup.unhealthy',
      `cannot compare ${name} with ${client.endpoints.join(',')}: there is no leader`,
      {
        hint: step('to check the files alone', sh`etcdkit verify ${argument(name)}`),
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
      describeMismatch(data, header?.clusterId, members) ??
      (hasMissedJoin(paths, data, members)
        ? 'it is the only member in its data, and has never seen the others join'
        : await findOtherEntries(client, data, header?.raftTerm ?? 0));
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

/** Returns the evidence that the member is ahead of the cluster in raft. Without the right to call Status, only the term is known. */
async function findOtherEntries(
  client: Client,
  data: MemberSummary,
  term: number,
): Promise<string | undefined> {
  const cluster = { term, index: 0 };
  try {
    await readKeys(client, [Uint8Array.of(0)]);
    cluster.index = (await client.call('Status', {})).raftIndex;
  } catch (error) {
    if (!isEtcdError(error, 'permission denied')) throw error;
  }
  const evidence = evidenceOfOtherEntries(data, cluster);
  return evidence && `${evidence}, ${OWN_WRITES}`;
}

function describeMismatch(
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
    ({ id }) =>
      data.schema?.removedMembers.includes(id) && data.schema.members.every((item) => item.id !== id),
  );
  if (removed) return `it has removed member ${formatId(removed.id)}, which that cluster still has`;
  const hasRun = data.schema?.members.some(({ id, clientUrls }) => id === own.id && clientUrls.length > 0);
  if (data.wal === 'used' && hasRun && isAbsentFounder(own))
    return `that cluster has not seen it start since its restore or creation, ${OWN_WRITES}`;
  const isWiped = data.wal === 'unused' && own.clientUrls.length > 0;
  return isWiped
    ? `it has lost its data: its WAL has no entry from a leader, but ${own.name} has run before`
    : undefined;
}

function compareWithCluster(input: OpenedInput, server: EndpointOptions): Promise<ClusterMatch> {
  const { signal, disk } = input.context;
  return readOpenedState(input, { report: () => {}, isVerified: true }, async (state) => {
    using directory = await KeyDirectory.read(state.rows, { disk, pacer: new Pacer({ signal }) });
    const sample = sampleKeys(directory, state);
    return await withClient(server, signal, async (client) => {
      const { revision } = await readKeys(client, [sample[0]?.key ?? Uint8Array.of(0)]);
      const keys = sample.map(({ key }) => key);
      const found = await inParts(keys, async (part) => (await readKeys(client, part)).found);
      const { equalCount, otherKey } = compareKeys(sample, found, state.revision);
      const sharesIds = await hasCommonMember(client, state);
      // A cluster that was restored from an older backup is behind the later ones, which are still its own.
      const isDecided = !input.isDirectory && (otherKey !== undefined || (sharesIds && equalCount > 0));
      const atRevision = isDecided
        ? undefined
        : await compareAtRevision(client, { sample, directory, state, revision });
      const reason =
        atRevision?.difference ??
        (otherKey && `key ${showBytes(otherKey)} has another history there`) ??
        (await findLackingKey(client, directory, state));
      const evidence = { sharesIds, equalCount: atRevision ? sample.length : equalCount };
      const verdict =
        reason === undefined ? judgeMatch(input, evidence, sample.length) : { isSame: false, reason };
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
 * undefined if that revision is compacted.
 */
async function compareAtRevision(
  client: Client,
  { sample, directory, state, revision }: MemberState,
): Promise<{ difference?: string } | undefined> {
  const differs = (reason: string): { difference: string } => ({
    difference: `${reason}, ${OWN_WRITES}`,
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
    return surplus === 0 ? {} : differs(`the number of keys differs at revision ${state.revision}`);
  } catch (error) {
    if (isEtcdError(error, 'has been compacted')) return undefined;
    throw error;
  }
}

/** Returns live keys that are spread evenly over the key space, and the one that was written last. */
function sampleKeys(directory: KeyDirectory, { rows }: State): KeyValue[] {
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
  if (count > 0 && sample.every((item) => compareBytes(item, lastRevision) !== 0)) sample.push(lastRevision);
  return sample.map((revision) => keyValue.decode(new Uint8Array(rows.get('key', revision)!)));
}

type Verdict = Pick<ClusterMatch, 'isSame' | 'reason' | 'sharesOnly'>;

/** Returns the number of unchanged keys in the sample, and a key that has another history in the cluster. */
function compareKeys(
  sample: readonly KeyValue[],
  found: ReadonlyArray<KeyValue | undefined>,
  revision: number,
): { equalCount: number; otherKey?: Uint8Array } {
  let equalCount = 0;
  for (const [i, { key, createRevision, modRevision, value }] of sample.entries()) {
    const live = found[i];
    if (!live || live.createRevision > revision) continue;
    const isChanged = live.modRevision > revision;
    const isEqual = live.modRevision === modRevision && compareBytes(live.value, value) === 0;
    if (live.createRevision !== createRevision || !(isChanged || isEqual))
      return { equalCount, otherKey: key };
    if (isEqual) equalCount++;
  }
  return { equalCount };
}

/**
 * Describes a key of the cluster that is as old as the input, and is not in it. That evidence outlasts a compaction. A
 * user who may read only some keys gets none.
 */
async function findLackingKey(
  client: Client,
  directory: KeyDirectory,
  { revision }: State,
): Promise<string | undefined> {
  const { kvs } = await client
    .call('Range', { ...ALL_KEYS, keysOnly: true, limit: BigInt(LISTED_KEYS_MAX) })
    .catch((error: unknown) => {
      if (isEtcdError(error, 'permission denied')) return { kvs: [] };
      throw error;
    });
  const old = new Map(
    kvs
      .map((bytes) => keyValue.decode(bytes))
      .filter((item) => item.createRevision <= revision)
      .map(({ key }) => [latin1(key), key]),
  );
  for (const { key } of directory.live()) old.delete(key);
  const [lacking] = old.values();
  return lacking && `it lacks key ${showBytes(lacking)}, which the cluster had at revision ${revision}`;
}

async function hasCommonMember(client: Client, { rows }: State): Promise<boolean> {
  const live = (await client.call('MemberList', {})).members.map(({ id }) => id);
  return new Cluster(new Overlay(rows)).members().some(({ id }) => live.includes(id));
}

/**
 * Judges an input that does not contradict the cluster. Other member ids prove nothing, because members get replaced. A
 * few equal keys do not either, because an application writes the same first keys everywhere. Throws `backup.unhealthy`.
 */
function judgeMatch(
  { name }: OpenedInput,
  { sharesIds, equalCount }: { sharesIds: boolean; equalCount: number },
  sampleSize: number,
): Verdict {
  const reason = `${equalCount} of ${sampleSize} sampled keys are confirmed, and the member ids ${sharesIds ? 'match' : 'differ'}`;
  if (sharesIds) return { isSame: true, reason, ...(equalCount === 0 && { sharesOnly: 'member ids' }) };
  if (equalCount > 0 && equalCount === sampleSize) return { isSame: true, reason, sharesOnly: 'keys' };
  throw new ToolError('backup.unhealthy', `${name} may be of another cluster: ${reason}`, {
    hint: step(
      'if that cluster was restored or has replaced all members since, check the files alone',
      sh`etcdkit verify ${argument(name)}`,
    ),
  });
}
