/** The requests that the clients of a simulated cluster send. */
import type { Applier } from '../../../src/store/apply/applier.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { text } from '../../store/database-builder.ts';
import type { Random } from '../../support/mutate.ts';
import type { Request } from '../../support/simulated-member.ts';
import { swap } from '../../support/workloads.ts';

const KEY_COUNT = 48;
const NAME_COUNT = 4;

export function drawRequest(random: Random, { keys, leases }: Applier): Request {
  const drawKey = (): string => `/k/${String(random.below(KEY_COUNT)).padStart(2, '0')}`;
  const key = drawKey();
  // One value in fifty needs an overflow page.
  const value = Buffer.from(random.bytes(random.chance(0.02) ? 2500 : 8 + random.below(150))).toString('hex');
  const seen = keys.heads({ key: text(key), end: undefined })[0]?.modRevision ?? 0;
  const newLease = BigInt(1 + random.below(1000));
  const lease = random.pick([newLease, ...leases.list()]);
  const [user, role] = [`user${random.below(NAME_COUNT)}`, `role${random.below(NAME_COUNT)}`];
  const guarded = swap(key, value, seen).txn!;
  const deletion = { requestDeleteRange: remove(drawKey()).deleteRange };
  if (random.chance(0.6)) return random.chance(0.5) ? put(key, value) : { txn: guarded };
  return random.pick<Request>([
    put(key, value, lease),
    put(key, value, lease),
    swap(key, value, 1),
    swap(key, value, 0),
    { txn: { ...guarded, success: [{ requestDeleteRange: remove(key).deleteRange }] } },
    { txn: { ...guarded, success: [...guarded.success!, { requestPut: put(`${key}/child`, value).put }] } },
    { txn: { ...guarded, success: [deletion] } },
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
