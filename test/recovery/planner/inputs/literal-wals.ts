/** Builds WALs in memory, with the parts that `MergedWal` reads. */
import type { EffectiveWal, EntrySpan, WalEntry } from '../../../../src/datadir/effective-wal.ts';
import { ENTRY_TYPE } from '../../../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../../../src/format/proto/rpcpb.ts';
import type { Request } from '../../../store/apply/state-machine.ts';

export function entryOf(request: Request, index: number, term = 2): WalEntry {
  const data = internalRaftRequest.encode({ header: { id: 1n }, ...request });
  return { index, term, type: ENTRY_TYPE.normal, data, at: { file: 'wal', offset: 0 } };
}

export interface WalSpec extends Partial<
  Pick<EffectiveWal, 'isRestored' | 'hasNormalEntry' | 'lastForcedIndex'>
> {
  /** Defaults to the last entry. */
  commit?: number;
  nodeId?: bigint;
  /** Whether only an unconfirmed search has found the entries. */
  isUncertain?: boolean;
}

/** Returns a WAL of consecutive entries. */
export function literalWal(entries: readonly WalEntry[], spec: WalSpec = {}): { wal: EffectiveWal } {
  const lastIndex = entries.at(-1)!.index;
  const { commit = lastIndex, nodeId = 1n, isUncertain, ...flags } = spec;
  const span: EntrySpan = {
    firstIndex: entries[0]!.index,
    lastIndex,
    commit,
    found: isUncertain ? ({ isConfirmed: false } as EntrySpan['found']) : undefined,
    termAt: (index) => entries.find((entry) => entry.index === index)?.term,
    *entries({ after, upTo }) {
      yield* entries.filter(({ index }) => after < index && index <= upTo);
    },
  };
  const wal = {
    hasNormalEntry: true,
    lastForcedIndex: 0,
    ...flags,
    reader: { metadata: { nodeId } },
    spans: () => [span],
  };
  return { wal: wal as unknown as EffectiveWal };
}
