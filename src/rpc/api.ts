/** The methods of etcd's gRPC API, with their paths and messages (etcd v3.7 api/etcdserverpb/rpc.proto). */
import * as auth from '../format/proto/auth-requests.ts';
import * as answer from '../format/proto/auth-service.ts';
import * as cluster from '../format/proto/cluster-service.ts';
import * as concurrency from '../format/proto/concurrency-services.ts';
import type { Message, MessageInit } from '../format/proto/field.ts';
import * as kv from '../format/proto/kvpb.ts';
import * as lease from '../format/proto/lease-service.ts';
import * as maintenance from '../format/proto/maintenance-service.ts';
import type { Value } from '../format/proto/message.ts';
import * as request from '../format/proto/rpcpb.ts';
import { watchRequest, watchResponse } from '../format/proto/watchpb.ts';

type Messages = Record<string, { request: Message<unknown>; response: Message<unknown> }>;
type Service<M extends Messages> = { [Name in keyof M]: M[Name] & { path: string } };

function service<M extends Messages>(name: string, methods: M): Service<M> {
  const rows = Object.entries(methods).map(([method, row]) => [
    method,
    { ...row, path: `/${name}/${method}` },
  ]);
  return Object.fromEntries(rows) as Service<M>;
}

/** The methods by name. Names are unique across the services. */
export const API = {
  ...service('etcdserverpb.KV', {
    Range: { request: request.rangeRequest, response: kv.rangeResponse },
    RangeStream: { request: request.rangeRequest, response: kv.rangeStreamResponse },
    Put: { request: request.putRequest, response: kv.putResponse },
    DeleteRange: { request: request.deleteRangeRequest, response: kv.deleteRangeResponse },
    Txn: { request: request.txnRequest, response: kv.txnResponse },
    Compact: { request: request.compactionRequest, response: kv.compactionResponse },
  }),
  ...service('etcdserverpb.Watch', {
    Watch: { request: watchRequest, response: watchResponse },
  }),
  ...service('etcdserverpb.Lease', {
    LeaseGrant: { request: request.leaseGrantRequest, response: lease.leaseGrantResponse },
    LeaseRevoke: { request: request.leaseRevokeRequest, response: lease.leaseRevokeResponse },
    LeaseTimeToLive: { request: lease.leaseTimeToLiveRequest, response: lease.leaseTimeToLiveResponse },
    LeaseLeases: { request: lease.leaseLeasesRequest, response: lease.leaseLeasesResponse },
    LeaseKeepAlive: { request: lease.leaseKeepAliveRequest, response: lease.leaseKeepAliveResponse },
  }),
  ...service('etcdserverpb.Cluster', {
    MemberAdd: { request: cluster.memberAddRequest, response: cluster.memberAddResponse },
    MemberRemove: { request: cluster.memberRemoveRequest, response: cluster.memberRemoveResponse },
    MemberUpdate: { request: cluster.memberUpdateRequest, response: cluster.memberUpdateResponse },
    MemberList: { request: cluster.memberListRequest, response: cluster.memberListResponse },
    MemberPromote: { request: cluster.memberPromoteRequest, response: cluster.memberPromoteResponse },
  }),
  ...service('etcdserverpb.Maintenance', {
    Alarm: { request: request.alarmRequest, response: maintenance.alarmResponse },
    Status: { request: maintenance.statusRequest, response: maintenance.statusResponse },
    Defragment: { request: maintenance.defragmentRequest, response: maintenance.defragmentResponse },
    Hash: { request: maintenance.hashRequest, response: maintenance.hashResponse },
    HashKV: { request: kv.hashKvRequest, response: maintenance.hashKvResponse },
    Snapshot: { request: maintenance.snapshotRequest, response: maintenance.snapshotResponse },
    MoveLeader: { request: maintenance.moveLeaderRequest, response: maintenance.moveLeaderResponse },
    Downgrade: { request: maintenance.downgradeRequest, response: maintenance.downgradeResponse },
  }),
  ...service('etcdserverpb.Auth', {
    AuthEnable: { request: auth.authEnableRequest, response: answer.authChangeResponse },
    AuthDisable: { request: auth.authDisableRequest, response: answer.authChangeResponse },
    AuthStatus: { request: auth.authStatusRequest, response: answer.authStatusResponse },
    Authenticate: { request: answer.authenticateRequest, response: answer.authenticateResponse },
    UserAdd: { request: auth.authUserAddRequest, response: answer.authChangeResponse },
    UserGet: { request: auth.authUserGetRequest, response: answer.authUserGetResponse },
    UserList: { request: auth.authUserListRequest, response: answer.authUserListResponse },
    UserDelete: { request: auth.authUserDeleteRequest, response: answer.authChangeResponse },
    UserChangePassword: { request: auth.authUserChangePasswordRequest, response: answer.authChangeResponse },
    UserGrantRole: { request: auth.authUserGrantRoleRequest, response: answer.authChangeResponse },
    UserRevokeRole: { request: auth.authUserRevokeRoleRequest, response: answer.authChangeResponse },
    RoleAdd: { request: auth.authRoleAddRequest, response: answer.authChangeResponse },
    RoleGet: { request: auth.authRoleGetRequest, response: answer.authRoleGetResponse },
    RoleList: { request: auth.authRoleListRequest, response: answer.authRoleListResponse },
    RoleDelete: { request: auth.authRoleDeleteRequest, response: answer.authChangeResponse },
    RoleGrantPermission: {
      request: auth.authRoleGrantPermissionRequest,
      response: answer.authChangeResponse,
    },
    RoleRevokePermission: {
      request: auth.authRoleRevokePermissionRequest,
      response: answer.authChangeResponse,
    },
  }),
  ...service('v3lockpb.Lock', {
    Lock: { request: concurrency.lockRequest, response: concurrency.lockResponse },
    Unlock: { request: concurrency.unlockRequest, response: concurrency.unlockResponse },
  }),
  ...service('v3electionpb.Election', {
    Campaign: { request: concurrency.campaignRequest, response: concurrency.campaignResponse },
    Proclaim: { request: concurrency.proclaimRequest, response: concurrency.proclaimResponse },
    Leader: { request: concurrency.leaderRequest, response: concurrency.leaderResponse },
    Observe: { request: concurrency.leaderRequest, response: concurrency.leaderResponse },
    Resign: { request: concurrency.resignRequest, response: concurrency.resignResponse },
  }),
};

export type MethodName = keyof typeof API;
/** Methods that answer one request with several messages. */
export type StreamMethod = 'RangeStream' | 'Snapshot' | 'Observe';
/** Methods that answer one request with one message. */
export type UnaryMethod = Exclude<MethodName, StreamMethod | 'Watch'>;
/** The request of a method, in which every field is optional. */
export type RequestOf<M extends MethodName> = MessageInit<Value<(typeof API)[M]['request']>>;
/** The response of a method. */
export type ResponseOf<M extends MethodName> = Value<(typeof API)[M]['response']>;
