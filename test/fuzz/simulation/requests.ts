/** The requests that the clients of a simulated cluster send. */
import { PERMISSION_TYPE } from '../../../src/format/proto/authpb.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import type { Applier } from '../../../src/store/apply/applier.ts';
import { ROOT } from '../../../src/store/apply/users.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import type { Random } from '../../support/mutate.ts';
import type { Request } from '../../support/simulated-member.ts';
import { swap } from '../../support/workloads.ts';

const KEY_COUNT = 48;
const NAME_COUNT = 4;

export type Workload = (random: Random, applier: Applier, timeMs: number) => Request;

/** Returns a value that no other request has. One in fifty needs an overflow page. */
function drawUniqueValue(random: Random): string {
  return Buffer.from(random.bytes(random.chance(0.02) ? 2500 : 8 + random.below(150))).toString('hex');
}

/** Returns a request of any kind that needs no authentication. */
export function drawRequest(random: Random, applier: Applier): Request {
  return drawWithValue(random, applier, drawUniqueValue);
}

function drawWithValue(
  random: Random,
  { keys, leases }: Applier,
  drawValue: typeof drawUniqueValue,
): Request {
  const drawKey = (): string => `/k/${String(random.below(KEY_COUNT)).padStart(2, '0')}`;
  const key = drawKey();
  const value = drawValue(random);
  const seen = keys.heads({ key: text(key), end: undefined })[0]?.modRevision ?? 0;
  const newLease = BigInt(1 + random.below(1000));
  const lease = random.pick([newLease, ...leases.list()]);
  const [user, role] = [`user${random.below(NAME_COUNT)}`, `role${random.below(NAME_COUNT)}`];
  const conditional = swap(key, value, seen).txn!;
  const deletion = { requestDeleteRange: remove(drawKey()).deleteRange };
  if (random.chance(0.6)) return random.chance(0.5) ? put(key, value) : { txn: conditional };
  return random.pick<Request>([
    put(key, value, lease),
    put(key, value, lease),
    swap(key, value, 1),
    swap(key, value, 0),
    { txn: { ...conditional, success: [{ requestDeleteRange: remove(key).deleteRange }] } },
    {
      txn: {
        ...conditional,
        success: [...conditional.success!, { requestPut: put(`${key}/child`, value).put }],
      },
    },
    { txn: { ...conditional, success: [deletion] } },
    remove(key),
    remove(key, `${key}~`),
    grant(newLease),
    grant(newLease),
    { leaseRevoke: { id: lease } },
    { authUserAdd: { name: user, options: { noPassword: true } } },
    { authRoleAdd: { name: role } },
    { authUserGrantRole: { user, role } },
    random.pick([{ authUserDelete: { name: user } }, { authRoleDelete: { role } }]),
  ]);
}

/** Like {@link drawRequest}, but the clients often repeat a put. */
export function drawRepeated(random: Random, applier: Applier): Request {
  return drawWithValue(random, applier, () => random.pick(['on', 'off', 'a value that is written often']));
}

/** Like {@link drawRequest}, but the clients also turn authentication and NOSPACE on and off, and are often refused. */
export function drawRestricted(random: Random, applier: Applier): Request {
  const { users } = applier;
  if (!users.user(ROOT)) return { authUserAdd: { name: ROOT, options: { noPassword: true } } };
  if (!users.rightsOf(ROOT)!.isRoot) return { authUserGrantRole: { user: ROOT, role: ROOT } };
  const request = random.chance(0.85) ? drawRequest(random, applier) : drawRestriction(random, applier);
  if (!users.isEnabled) return request;
  const username = random.chance(0.8) ? ROOT : `user${random.below(NAME_COUNT)}`;
  return { ...request, header: { username, authRevision: users.revision - Number(random.chance(0.05)) } };
}

function drawRestriction(random: Random, applier: Applier): Request {
  const alarm = { memberId: 1n, alarm: ALARM_TYPE.nospace };
  if (applier.alarms().length > 0) return { alarm: { ...alarm, action: ALARM_ACTION.deactivate } };
  const name = `role${random.below(NAME_COUNT)}`;
  const range = { key: text(`/k/${random.below(4)}`), rangeEnd: text('/k/~') };
  return random.pick<Request>([
    { alarm: { ...alarm, action: ALARM_ACTION.activate } },
    { authEnable: {} },
    { authEnable: {} },
    { authDisable: {} },
    { authRoleGrantPermission: { name, perm: { ...range, permType: PERMISSION_TYPE.readWrite } } },
    { authRoleGrantPermission: { name, perm: { ...range, permType: PERMISSION_TYPE.readWrite } } },
    { authRoleRevokePermission: { role: name, ...range } },
  ]);
}

/** Returns a request as kube-apiserver sends it: each write compares the mod revision of its key. */
export function drawConditional(random: Random, { keys, leases }: Applier): Request {
  const number = random.below(KEY_COUNT);
  const key = `/k/${String(number).padStart(2, '0')}`;
  const value = Buffer.from(random.bytes(60 + random.below(200))).toString('hex');
  const seen = keys.heads({ key: text(key), end: undefined })[0]?.modRevision ?? 0;
  const conditional = swap(key, value, seen).txn!;
  const [lease] = leases.list();
  if (lease === undefined) return grant(BigInt(1 + random.below(1_000_000)));
  if (random.chance(0.02)) return { leaseRevoke: { id: lease } };
  // One key in eight is an event, which has a lease.
  if (number % 8 === 0)
    return { txn: { ...conditional, success: [{ requestPut: put(key, value, lease).put }] } };
  if (random.chance(0.1)) return swap(key, value, Math.max(0, seen - 1 - random.below(20)));
  if (seen === 0 || random.chance(0.9)) return { txn: conditional };
  return { txn: { ...conditional, success: [{ requestDeleteRange: remove(key).deleteRange }] } };
}

/** Returns a write to one of three keys, so that a compaction leaves few records by which to tell two histories apart. */
export function drawHot(random: Random): Request {
  const key = `/k/1${random.below(3)}`;
  return random.chance(0.9) ? put(key, drawUniqueValue(random)) : remove(key);
}

/** The keys of the node leases. Their renewals are the only writes that hold a time. */
export const RENEWAL_PREFIX = '/registry/leases/kube-node-lease/';
/** Size of a ConfigMap's data, so that it fills a whole page. */
const LARGE_SIZE = 9000;
/** The bytes before that data. */
export const LARGE_START = /"data":\{"text":"/g;

/** Adds Kubernetes objects to a workload: `share` of the requests renew a node lease, and a few write a large ConfigMap. */
export function withKubernetes(workload: Workload, share: number): Workload {
  return (random, applier, timeMs) => {
    const name = `n${random.below(2)}`;
    if (random.chance(share)) {
      const spec = { renewTime: new Date(timeMs).toISOString().replace('Z', '000Z') };
      const lease = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata: { name }, spec };
      return put(RENEWAL_PREFIX + name, JSON.stringify(lease));
    }
    if (random.chance(0.98)) return workload(random, applier, timeMs);
    const data = { text: ''.padEnd(LARGE_SIZE, `${random.u32()},`) };
    const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'shop' }, data };
    return put(`/registry/configmaps/shop/${name}`, JSON.stringify(configMap));
  };
}
