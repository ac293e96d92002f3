/** Detects a database and a WAL that belong to different clusters. */
import { foreignWal } from '../../check/agreement.ts';
import { isForeignWal } from '../../check/agreement/position.ts';
import type { ToolError } from '../../errors.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import { leadsTo, readLastWrites } from '../evidence/shared-history.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import type { ReadableInputs } from './bases.ts';
import { DifferentHistories } from './pages/record-set.ts';
import type { StateTree } from './pages/tree.ts';

/**
 * Returns an `agreement.cluster` error if a database lists none of the members that wrote the WALs. A backup may be
 * older than the member, or than the restore that created it.
 */
export async function findForeignWal({
  databases,
  wals,
  pacer,
}: Pick<ReadableInputs, 'databases' | 'wals' | 'pacer'>): Promise<ToolError | undefined> {
  for (const database of databases) {
    const { live, older, member, name } = database;
    const { wal } = member?.wal ?? wals[0] ?? {};
    if (!wal || !live || live.damaged.size > 0 || !schemaTraitsOf(live.schema).keepsBucketsCurrent) continue;
    const { schema } = live;
    const isNewcomer = hasJoinedAfter(wal, live);
    const memberTree = databases.find((other) => other.member && other.live)?.live;
    const isNewer = memberTree?.isOpenEnded === false && live.revision > memberTree.revision;
    // A restore starts the indexes again, and it can keep the member ids.
    const isRenumbered = isNewer && live.index! < (memberTree.index ?? 0);
    const isOnWal = (): boolean =>
      wals.some((input) =>
        leadsTo(input.wal, readLastWrites(new BoltView(live.source), live.revision), {
          ...live,
          term: schema.term,
        }),
      );
    if (!member && isRenumbered && !isOnWal() && (await database.check(pacer)))
      return new DifferentHistories(name, wals[0]!.path);
    if (!isForeignWal({ schema, wal })) continue;
    const hasSuccessor = databases.some(
      (other) =>
        other.live &&
        other.live.revision >= live.revision &&
        !isForeignWal({ schema: other.live.schema, wal }),
    );
    const mayPrecede = memberTree
      ? !isNewer && wal.whyIncomplete !== undefined
      : wal.isRestored || (hasSuccessor && wal.whyIncomplete !== undefined);
    // A stale page can bring back the members from before a restore.
    const otherIds = [
      ...(older?.schema.members.map(({ id }) => id) ?? []),
      ...(schema.confState?.voters ?? []),
    ];
    const isListed = member !== undefined && otherIds.includes(wal.reader.metadata!.nodeId);
    const isExcused = isListed || (!member?.wal && isNewcomer) || (!member && mayPrecede);
    if (!isExcused)
      return member ? foreignWal({ file: name, wal }) : new DifferentHistories(name, wals[0]!.path);
  }
  return undefined;
}

/** Returns whether the WAL shows that its member was added after a state, or has a peer that the state lists. */
function hasJoinedAfter({ cluster, reader, records }: EffectiveWal, { index, schema }: StateTree): boolean {
  const isListed = (id: bigint): boolean => schema.members.some((member) => member.id === id);
  return (
    cluster.events.some(
      (event) =>
        event.kind === 'change' && event.index > index! && event.change.nodeId === reader.metadata?.nodeId,
    ) || records.some((record) => record.index > index! && record.confState?.voters.some(isListed))
  );
}
