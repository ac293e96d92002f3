/**
 * Entries that a member writes at startup: its attributes, the cluster version and membership changes. The encoding
 * depends on the version; up to 3.5, attributes and versions are v2 requests. etcd v3.6 server/etcdserver/server.go
 * (publishV3), cluster_util.go; v3.5 server.go (publish).
 */
import { formatId } from '../../format/ids.ts';
import { stringifyJson } from '../../format/proto/json-ids.ts';
import { encodeMember, type Member } from '../../format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../format/proto/raftpb.ts';
import { internalRaftRequest } from '../../format/proto/rpcpb.ts';
import { VERSION_PATH } from '../../format/proto/v2-paths.ts';
import { v2Request } from '../../format/proto/v2pb.ts';
import type { Applier } from '../../store/apply/applier.ts';
import { TRAITS, type Version } from '../../store/versions.ts';
import type { EntryInput } from '../raft-log/frames.ts';
import type { OwnBatch } from '../raft-log/raft-log.ts';
import type { RequestIds } from './request-ids.ts';

/** An entry without its term and index. */
export type EntryBody = Pick<EntryInput, 'type' | 'data'>;

/** The empty entry with which a leader starts its term. */
export const NO_OP: EntryBody = { type: ENTRY_TYPE.normal };

/** Builds the bodies of one member's entries. */
export class OwnEntries {
  readonly #version: Version;
  readonly #ids: RequestIds;

  constructor(version: Version, ids: RequestIds) {
    this.#version = version;
    this.#ids = ids;
  }

  /** Returns an entry that publishes the member's name and client URLs. */
  attributes({ id, name, clientUrls }: Pick<Member, 'id' | 'name' | 'clientUrls'>): EntryBody {
    if (this.#isV2) {
      const val = stringifyJson({
        name: name || undefined,
        clientURLs: clientUrls.length > 0 ? [...clientUrls] : undefined,
      });
      return this.#v2Put(`/0/members/${formatId(id)}/attributes`, val);
    }
    return this.#request({ clusterMemberAttrSet: { memberId: id, memberAttributes: { name, clientUrls } } });
  }

  /** Returns an entry that sets the cluster version, such as `3.6.0`. */
  clusterVersion(version: string): EntryBody {
    if (this.#isV2) return this.#v2Put(VERSION_PATH, version);
    return this.#request({ clusterVersionSet: { ver: version } });
  }

  joining(member: Member): EntryBody {
    const context = encodeMember(member);
    return this.#change({ type: CONF_CHANGE_TYPE.addNode, nodeId: member.id, context });
  }

  leaving(id: bigint): EntryBody {
    return this.#change({ type: CONF_CHANGE_TYPE.removeNode, nodeId: id });
  }

  get #isV2(): boolean {
    return TRAITS[this.#version].usesV2Store;
  }

  #change(change: Parameters<typeof confChange.encode>[0]): EntryBody {
    return {
      type: ENTRY_TYPE.confChange,
      data: confChange.encode(change, { zeros: TRAITS[this.#version].zeros }),
    };
  }

  #request(request: Parameters<typeof internalRaftRequest.encode>[0]): EntryBody {
    const header = { id: this.#ids.next() };
    return { type: ENTRY_TYPE.normal, data: internalRaftRequest.encode({ header, ...request }) };
  }

  #v2Put(path: string, val: string): EntryBody {
    const request = { id: this.#ids.next(), method: 'PUT', path, val };
    return { type: ENTRY_TYPE.normal, data: v2Request.encode(request, { zeros: 'write' }) };
  }
}

/** Builds a batch by assigning a term and indexes to entry bodies. The batch has a hard state only if `vote` is set. */
export function batchOf(
  bodies: readonly EntryBody[],
  { term, after, vote }: { term: number; after: number; vote?: bigint },
): OwnBatch {
  const entries = bodies.map((body, i) => ({ ...body, term, index: after + 1 + i }));
  return {
    entries,
    ...(vote === undefined ? {} : { state: { term, vote, commit: after + entries.length } }),
  };
}

/** Applies batches that are already durable in the WAL. */
export function applyOwn(applier: Applier, batches: readonly OwnBatch[]): void {
  for (const { entries } of batches)
    for (const entry of entries) applier.apply({ ...entry, data: entry.data ?? NOTHING });
}

const NOTHING = new Uint8Array();
