/** Checks that etcd can apply the entries after the consistent index, by applying them in memory. */
import { CorruptError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { decodeMemberChange } from '../../format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../format/proto/raftpb.ts';
import type { WalEntry } from '../../member/effective-wal.ts';
import { entriesToApply } from '../../member/replay.ts';
import { Applier } from '../../store/apply/applier.ts';
import { THROWAWAY_PASSWORD_COST } from '../../store/apply/users.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import type { Subject } from './subject.ts';
import { v3RequestOf, writeOf } from './writes.ts';

/** Reports the first entry on which etcd would panic. */
export async function checkRemaining({ rows, schema, wal, sink, pacer }: Subject): Promise<void> {
  if (wal.lastIndex <= (schema.consistentIndex ?? 0)) return;
  const backend = new Overlay(rows);
  const applier = new Applier(backend, new MvccStore(backend), {
    hasTerm: false,
    passwordCost: THROWAWAY_PASSWORD_COST,
  });
  for (const entry of entriesToApply(wal, applier)) {
    const problem = tryApply(entry, applier);
    if (problem !== undefined) {
      const message = `etcd cannot apply entry ${entry.index}: ${problem}`;
      return sink({ code: 'agreement.entry', severity: 'fatal', where: entry.at, message });
    }
    if (pacer.isDue()) await pacer.yieldIfDue();
  }
}

/**
 * Applies an entry in memory. Returns the reason why etcd could not apply it, or undefined if etcd would apply it or
 * reject it with an ordinary error.
 */
function tryApply(entry: WalEntry, applier: Applier): string | undefined {
  try {
    if (entry.type === ENTRY_TYPE.confChange) return tryChange(entry, applier);
    // Writes are only decoded, because etcd can apply or reject any write that decodes. Applying them would require
    // building the key index.
    if (!writeOf(v3RequestOf(entry))) applier.apply(entry, entry.at);
    return undefined;
  } catch (error) {
    if (error instanceof CorruptError) return error.message;
    throw error;
  }
}

/**
 * Applies a membership change in memory, and returns the reason why etcd could not apply it, if there is one. Source:
 * `applyConfChange` in etcd v3.6 server/etcdserver/server.go; raft v3.6 confchange/confchange.go.
 */
function tryChange(entry: WalEntry, applier: Applier): string | undefined {
  const { type, nodeId, context } = confChange.decode(entry.data, entry.at);
  const member = `member ${formatId(nodeId)}`;
  if (!Object.values<number>(CONF_CHANGE_TYPE).includes(type))
    return `${type} is not a type of membership change`;
  const { rejection } = applier.apply(entry, entry.at);
  if (type === CONF_CHANGE_TYPE.removeNode)
    return !rejection && applier.cluster.members().length === 0
      ? `it removes ${member}, the last voter`
      : undefined;
  if (!context?.length) return `the change of ${member} has no member data`;
  const { id } = decodeMemberChange(context);
  return rejection || id === nodeId
    ? undefined
    : `the change of ${member} holds the data of member ${formatId(id)}`;
}
