/** The receipt for the data of this host. */
import { Pacer } from '../../base/work/pacer.ts';
import { countPossibleRevisions } from '../../check/agreement/writes.ts';
import { findLastWrite } from '../../check/last-write.ts';
import { examineWal } from '../../check/later-writes.ts';
import type { Context } from '../../context.ts';
import { readMemberSummary } from '../../datadir/summary.ts';
import { formatId } from '../../format/ids.ts';
import { type LocalMember, refusal } from './local-member.ts';
import { findCurrentData, isEmptyCluster } from './old-data.ts';
import { type DataEnd, encodeReceipt, isSameEnd, parseReceipt, tagOfId, tagOfUrl } from './receipt.ts';

const NO_DATA: DataEnd = {
  data: 'none',
  memberTag: 0,
  clusterTag: 0,
  revision: undefined,
  lastWrite: undefined,
};

/** The member must be stopped. */
export async function issueReceipt(member: LocalMember, context: Context): Promise<string> {
  const { name } = member.model.facts.settings;
  const end = await readDataEnd(member, context);
  return encodeReceipt({ ...end, name, urlTag: readUrlTag(member), timeMs: Date.now() });
}

/** Throws `member.refused` unless the receipt is of this host, and still describes its data. Its age does not matter then. */
export async function assertOwnReceipt(word: string, member: LocalMember, context: Context): Promise<void> {
  const { name, urlTag, timeMs: _, ...issued } = parseReceipt(word);
  if (urlTag !== readUrlTag(member))
    throw refusal(
      'replace',
      `the receipt is of another host, ${name}`,
      'Run the command that member restore has printed for this host.',
    );
  const end = await readDataEnd(member, context);
  // An interrupted run has set the data aside already.
  if (end.data === 'none' || isSameEnd(end, issued)) return;
  throw refusal(
    'replace',
    'its data has changed since the receipt, so the restore may lack writes that this host has',
    'Stop it, and compare both with etcdkit diff. To give those writes up, leave out --stopped.',
  );
}

const readUrlTag = ({ model }: LocalMember): number => tagOfUrl(model.facts.settings.peerUrls[0] ?? '');

async function readDataEnd(member: LocalMember, { signal }: Context): Promise<DataEnd> {
  const files = findCurrentData(member);
  const summary = files && readMemberSummary(files);
  if (!summary || isEmptyCluster(summary)) return NO_DATA;
  const { schema, isDatabaseUnreadable, isBehindSnapshot } = summary;
  const { wal, endLoss } = (await examineWal(files.walDir, new Pacer({ signal }))) ?? {};
  const { nodeId = summary.memberId, clusterId = summary.clusterId } = wal?.reader.metadata ?? {};
  const [memberTag, clusterTag] = [nodeId, clusterId].map((id) =>
    tagOfId(id === undefined ? id : formatId(id)),
  );
  const appliedIndex = schema?.consistentIndex ?? 0;
  const lastWrite = wal && findLastWrite(wal, appliedIndex);
  // A raft snapshot from the leader stands for writes that the WAL lacks.
  const hasEnd = lastWrite ? lastWrite.index >= wal!.firstIndex : summary.wal === 'unused';
  const isWhole = wal !== undefined && endLoss === undefined && appliedIndex <= wal.lastIndex && hasEnd;
  const hasRevision = isWhole && schema !== undefined && !isDatabaseUnreadable && !isBehindSnapshot;
  const revision = hasRevision
    ? summary.revision! + countPossibleRevisions(wal.entries({ after: appliedIndex, upTo: wal.lastIndex }))
    : undefined;
  return {
    data: isWhole ? 'whole' : 'damaged',
    memberTag: memberTag!,
    clusterTag: clusterTag!,
    revision,
    lastWrite,
  };
}
