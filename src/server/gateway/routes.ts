/** Maps gateway paths to gRPC methods (etcd v3.6 api/etcdserverpb/gw, v3lockpb/gw, v3electionpb/gw). */
import type { Message } from '../../format/proto/field.ts';
import { API, type MethodName } from '../../rpc/api.ts';

/** Call type: `unary`, server streaming (`answers`) or bidirectional streaming (`both`). */
export type RouteShape = 'unary' | 'answers' | 'both';

export interface Route {
  /** gRPC method path, such as `/etcdserverpb.KV/Put`. */
  method: string;
  shape: RouteShape;
  request: Message<unknown>;
  response: Message<unknown>;
}

type Row = [path: string, method: MethodName, shape?: RouteShape];

const ROWS: readonly Row[] = [
  ['kv/range', 'Range'],
  ['kv/put', 'Put'],
  ['kv/deleterange', 'DeleteRange'],
  ['kv/txn', 'Txn'],
  ['kv/compaction', 'Compact'],
  ['watch', 'Watch', 'both'],
  ['lease/grant', 'LeaseGrant'],
  ...['lease', 'kv/lease'].flatMap((at): Row[] => [
    [`${at}/revoke`, 'LeaseRevoke'],
    [`${at}/timetolive`, 'LeaseTimeToLive'],
    [`${at}/leases`, 'LeaseLeases'],
  ]),
  ['lease/keepalive', 'LeaseKeepAlive', 'both'],
  ['cluster/member/add', 'MemberAdd'],
  ['cluster/member/remove', 'MemberRemove'],
  ['cluster/member/update', 'MemberUpdate'],
  ['cluster/member/list', 'MemberList'],
  ['cluster/member/promote', 'MemberPromote'],
  ['maintenance/alarm', 'Alarm'],
  ['maintenance/status', 'Status'],
  ['maintenance/defragment', 'Defragment'],
  ['maintenance/hash', 'Hash'],
  ['maintenance/hashkv', 'HashKV'],
  ['maintenance/snapshot', 'Snapshot', 'answers'],
  ['maintenance/transfer-leadership', 'MoveLeader'],
  ['maintenance/downgrade', 'Downgrade'],
  ['auth/enable', 'AuthEnable'],
  ['auth/disable', 'AuthDisable'],
  ['auth/status', 'AuthStatus'],
  ['auth/authenticate', 'Authenticate'],
  ['auth/user/add', 'UserAdd'],
  ['auth/user/get', 'UserGet'],
  ['auth/user/list', 'UserList'],
  ['auth/user/delete', 'UserDelete'],
  ['auth/user/changepw', 'UserChangePassword'],
  ['auth/user/grant', 'UserGrantRole'],
  ['auth/user/revoke', 'UserRevokeRole'],
  ['auth/role/add', 'RoleAdd'],
  ['auth/role/get', 'RoleGet'],
  ['auth/role/list', 'RoleList'],
  ['auth/role/delete', 'RoleDelete'],
  ['auth/role/grant', 'RoleGrantPermission'],
  ['auth/role/revoke', 'RoleRevokePermission'],
  ['lock/lock', 'Lock'],
  ['lock/unlock', 'Unlock'],
  ['election/campaign', 'Campaign'],
  ['election/proclaim', 'Proclaim'],
  ['election/leader', 'Leader'],
  ['election/observe', 'Observe', 'answers'],
  ['election/resign', 'Resign'],
];

export const ROUTES: ReadonlyMap<string, Route> = new Map(
  ROWS.map(([path, name, shape = 'unary']) => {
    const { path: method, request, response } = API[name];
    return [`/v3/${path}`, { method, shape, request, response }];
  }),
);
