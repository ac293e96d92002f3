/** Compares the old data of a host with the source of a restore, and refuses a rescue that would drop writes. */
import { dirname } from 'node:path';
import { freeName } from '../../base/fs/directory.ts';
import { joinWithAnd, plural } from '../../base/text/humanize.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { recoverCommand } from '../../check/advice.ts';
import { findLaterWrites } from '../../check/later-writes.ts';
import type { Context } from '../../context.ts';
import type { SourceRecord } from '../../datadir/source-record.ts';
import { type MemberSummary, readMemberSummary } from '../../datadir/summary.ts';
import { RefusedError } from '../../errors.ts';
import type { DataPlace } from '../../host/host.ts';
import { type Step, step } from '../../base/text/step.ts';
import { findOldData, isEmptyCluster, type OldFiles } from './old-data.ts';

interface Comparison {
  /** Absent for a directory without a record. */
  source: SourceRecord | undefined;
  acceptLoss?: boolean | undefined;
  /** Whether the only data is what an earlier, finished command has set aside. */
  isWiped?: boolean;
  /** The start of a refusal, and the sentence that says how to go on anyway. */
  refusal: { start: string; override: string };
}

/** Returns a warning about the writes that are given up, or may be. Throws `member.refused` if a rescue would drop any. */
export async function compareOldData(
  place: DataPlace,
  { source, acceptLoss, isWiped, refusal }: Comparison,
  { signal }: Context,
): Promise<string[]> {
  const old = findOldData(place);
  if (!old || !source) return [];
  const later = await findLaterWrites(old, source, new Pacer({ signal }));
  // The command that has set another history aside has given it up already.
  if (!later) return isWiped ? [] : compareOtherHistory(old, { source, acceptLoss, refusal });
  const unknown = `${old.memberDir} is damaged or incomplete, so it is unknown whether it has later writes`;
  if (later.count === 0) return later.isIncomplete ? [unknown] : [];
  const writes = `${later.isIncomplete ? 'at least ' : ''}${plural(later.count, 'write')}`;
  if (!source.isRescue || acceptLoss)
    return [`the restore gives up ${writes} after revision ${source.revision}; the old data keeps them`];
  const reason = `${old.memberDir} has ${writes} that the restore lacks, because its source on ${source.hostname} was behind this member`;
  throw new RefusedError('member.refused', `${refusal.start}: ${reason}. ${refusal.override}`, {
    hint: planRescue(old),
  });
}

/** A rescue from a host that an earlier restore has left out is of the history before that restore. */
function compareOtherHistory(old: OldFiles, { source, acceptLoss, refusal }: Comparison): string[] {
  const summary = readMemberSummary(old);
  // A restore that never had a leader has taken no write.
  if (isEmptyCluster(summary) || summary.wal === 'unused') return [];
  const reason = `${old.memberDir} has keys of another history than the restore${describeStrangers(summary, source!)}`;
  if (!source!.isRescue || acceptLoss) return [`${reason}; they are given up, and the old data keeps them`];
  throw new RefusedError('member.refused', `${refusal.start}: ${reason}. ${refusal.override}`, {
    hint: 'if this data is the current one, rescue from this host instead',
  });
}

/** Returns a clause if the source shares no peer URL with the old data, as with the backup of another cluster. */
function describeStrangers({ schema }: MemberSummary, { members }: SourceRecord): string {
  const oldUrls = new Set(schema?.members.flatMap(({ peerUrls }) => peerUrls));
  const urls = members.flatMap(({ peerUrls }) => peerUrls);
  if (oldUrls.size === 0 || urls.length === 0 || urls.some((url) => oldUrls.has(url))) return '';
  return `, whose input has only members at other URLs (${joinWithAnd(members.map(({ name }) => name))})`;
}

/** Names only the data of this host. The path of the source may hold the new cluster by now. */
function planRescue({ memberDir, walDir }: OldFiles): Step {
  const recover = recoverCommand(memberDir, dirname(walDir) === memberDir ? undefined : walDir);
  return step(
    'to keep them, rescue from this member instead; with it stopped, run this, and follow its steps',
    sh`${recover} --keep-tail -o ${argument(freeName('rescued', '.db'))}`,
  );
}
