/**
 * Decodes and classifies WAL entries like etcd-dump-logs (etcd v3.6 tools/etcd-dump-logs). An entry is a membership
 * change, a request, a bare v2 request as written by 3.4 and 3.5, or unknown.
 */
import { CorruptError, UsageError } from '../../errors.ts';
import { type ConfChange, confChange, ENTRY_TYPE } from '../../format/proto/raftpb.ts';
import type { RequestName } from '../../format/proto/request.ts';
import { type InternalRaftRequest, internalRaftRequest } from '../../format/proto/rpcpb.ts';
import { type V2Request, v2Request } from '../../format/proto/v2pb.ts';
import { flagText } from '../../ui/flags.ts';

/** Decoded entry. A malformed membership change has no `change`. */
export type EntryContent =
  | { kind: 'ConfigChange'; change?: ConfChange | undefined }
  | { kind: 'InternalRaftRequest'; request: InternalRaftRequest }
  | { kind: 'Request'; request: V2Request }
  | { kind: 'Unknown' };

/** Decodes an entry and redacts its passwords. Returns `Unknown` for malformed data instead of throwing. */
export function decodeEntry({ type, data }: { type: number; data: Uint8Array }): EntryContent {
  if (type === ENTRY_TYPE.confChange)
    return { kind: 'ConfigChange', change: attempt(() => confChange.decode(data)) };
  if (type !== ENTRY_TYPE.normal) return { kind: 'Unknown' };
  const request = attempt(() => internalRaftRequest.decode(data));
  if (request) return { kind: 'InternalRaftRequest', request: withoutSecrets(request) };
  const old = attempt(() => v2Request.decode(data));
  return old ? { kind: 'Request', request: old } : { kind: 'Unknown' };
}

function attempt<V>(decode: () => V): V | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof CorruptError) return undefined;
    throw error;
  }
}

const HIDDEN = '<value removed>';
const hide = (secret: string): string => (secret === '' ? '' : HIDDEN);

/**
 * Redacts passwords, password hashes and tokens. etcd-dump-logs redacts only the password in a password change. This
 * function redacts more, because a password hash can be cracked.
 */
function withoutSecrets(request: InternalRaftRequest): InternalRaftRequest {
  const { authenticate, authUserAdd, authUserChangePassword } = request;
  if (authenticate) {
    const { password, simpleToken } = authenticate;
    const hidden = { password: hide(password), simpleToken: hide(simpleToken) };
    return { ...request, authenticate: { ...authenticate, ...hidden } };
  }
  if (authUserAdd) return { ...request, authUserAdd: { ...authUserAdd, ...withoutPassword(authUserAdd) } };
  if (!authUserChangePassword) return request;
  const hidden = { ...authUserChangePassword, ...withoutPassword(authUserChangePassword) };
  return { ...request, authUserChangePassword: hidden };
}

function withoutPassword(secrets: { password: string; hashedPassword: string }): typeof secrets {
  return { password: hide(secrets.password), hashedPassword: hide(secrets.hashedPassword) };
}

type Filter = (content: EntryContent) => boolean;

const asks =
  (name: RequestName): Filter =>
  (content) =>
    content.kind === 'InternalRaftRequest' && content.request[name] !== undefined;

const FILTERS = {
  ConfigChange: ({ kind }) => kind === 'ConfigChange',
  Normal: ({ kind }) => kind !== 'ConfigChange',
  Request: ({ kind }) => kind === 'Request',
  InternalRaftRequest: ({ kind }) => kind === 'InternalRaftRequest',
  IRRRange: asks('range'),
  IRRPut: asks('put'),
  IRRDeleteRange: asks('deleteRange'),
  IRRTxn: asks('txn'),
  IRRCompaction: asks('compaction'),
  IRRLeaseGrant: asks('leaseGrant'),
  IRRLeaseRevoke: asks('leaseRevoke'),
  IRRLeaseCheckpoint: asks('leaseCheckpoint'),
} as const satisfies Record<string, Filter>;

type EntryType = keyof typeof FILTERS;

/** Names of the entry filters. */
export const ENTRY_TYPES = Object.keys(FILTERS) as EntryType[];

/** Returns the names as types. Throws `usage` for an unknown name. */
export function readEntryTypes(names: readonly string[]): EntryType[] {
  return names.map((name) => {
    const type = ENTRY_TYPES.find((word) => word === name);
    if (type !== undefined) return type;
    const message = `${flagText('entry-type')} takes ${ENTRY_TYPES.join(', ')}, not ${JSON.stringify(name)}`;
    throw new UsageError('usage', message);
  });
}

export function hasType(content: EntryContent, types: readonly EntryType[]): boolean {
  return types.some((type) => FILTERS[type](content));
}
