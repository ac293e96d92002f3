/** Writes to a server as kube-apiserver does: each write is a transaction that compares the mod revision of its key. */
import { createCipheriv } from 'node:crypto';
import { Client } from '../../src/client/client.ts';
import { COMPARE_TARGET } from '../../src/format/proto/rpcpb.ts';
import { Random } from '../support/mutate.ts';
import { type ObjectIdentity, Templates } from './kubernetes-templates.ts';

/** The kinds of objects, with the smallest and the largest size of a value in bytes. A larger template keeps its size. */
const KINDS = [
  ['pods', 5000, 10_000],
  ['configmaps', 300, 6300],
  ['secrets', 1000, 7000],
  ['events', 400, 1000],
  ['replicasets', 2500, 6500],
  ['endpointslices', 700, 2700],
  ['deployments', 3000, 8000],
] as const;
const [NAMESPACE_COUNT, NODE_COUNT, NODE_LEASE_BYTES] = [300, 2000, 400];
const WRITES_AT_ONCE = 128;
/** Number of batches whose events share a lease. */
const BATCHES_PER_LEASE = 40;
const LEASE_TTL = 1_000_000n;
/** Share of the changes that first fail, because the API server's cache has an older revision. */
const CONFLICT_SHARE = 0.05;
const ENCRYPTED_RESOURCES = ['secrets', 'configmaps'];
const ENCRYPTED_PREFIX = Buffer.from('k8s:enc:aescbc:v1:key1:');
const ENCRYPTION_KEY = Buffer.alloc(32, 1);
const CALL_OPTIONS = { timeoutMs: 120_000 };

/** Shares of the writes by purpose. The others create objects. */
interface Mix {
  renewals: number;
  updates: number;
  deletions: number;
}

const GROWING: Mix = { renewals: 0.12, updates: 0.08, deletions: 0.01 };
const STEADY: Mix = { renewals: 0.45, updates: 0.4, deletions: 0.075 };
/** Number of steady writes, and of writes between two compactions, for each object. */
const [STEADY_WRITES_PER_OBJECT, WRITES_PER_COMPACTION_AND_OBJECT] = [0.55, 0.2];

interface StoredKey {
  key: Buffer;
  isEvent?: boolean;
  /** 0 before the first write. */
  modRevision: number;
}

interface StoredObject extends StoredKey, ObjectIdentity {
  sizeBytes: number;
}

function newObject(identity: ObjectIdentity, sizeBytes: number): StoredObject {
  const { resource, namespace, name } = identity;
  const key = Buffer.from(`/registry/${resource}/${namespace}/${name}`);
  return { ...identity, key, sizeBytes, isEvent: resource === 'events', modRevision: 0 };
}

interface Write {
  object: StoredKey;
  /** Undefined for a deletion. */
  value: Buffer | undefined;
  /** Whether a transaction with an older revision comes first. */
  hasConflict?: boolean;
}

export interface LoadOptions {
  objectCount: number;
  seed: number;
  /** Whether Secrets and ConfigMaps are encrypted. */
  isEncrypted?: boolean | undefined;
  onGrown?: () => Promise<unknown>;
  /** Is awaited before each batch of writes. */
  onBatch?: () => Promise<unknown>;
}

/** Draws the writes. The seed determines them, because none depends on a response. */
class Workload {
  readonly objects: StoredObject[] = [];
  readonly #nodeLeases: StoredObject[];
  readonly #random: Random;
  readonly #templates: Templates;
  readonly #isEncrypted: boolean;
  #createdCount = 0;

  constructor({ seed, isEncrypted = false }: LoadOptions) {
    this.#random = new Random(seed);
    this.#templates = new Templates(seed);
    this.#isEncrypted = isEncrypted;
    this.#nodeLeases = Array.from({ length: NODE_COUNT }, (_, i) =>
      newObject({ resource: 'leases', namespace: 'kube-node-lease', name: `node-${i}` }, NODE_LEASE_BYTES),
    );
  }

  /** Returns writes of different keys, which can run concurrently. */
  nextBatch(mix: Mix): Write[] {
    const batch = new Map<StoredKey, Write>();
    while (batch.size < WRITES_AT_ONCE) {
      const write = this.#next(mix);
      batch.set(write.object, write);
    }
    return [...batch.values()];
  }

  #next({ renewals, updates, deletions }: Mix): Write {
    const { objects } = this;
    const share = this.#random.u32() / 2 ** 32;
    if (share < renewals) return this.#put(this.#random.pick(this.#nodeLeases));
    if (share >= renewals + updates + deletions || objects.length === 0) return this.#put(this.#create());
    // Most changes are to the newest twentieth of the objects.
    const at = objects.length - 1 - this.#random.below(objects.length / (this.#random.chance(0.8) ? 20 : 1));
    if (share < renewals + updates) return this.#put(objects[at]!);
    return { object: objects.splice(at, 1)[0]!, value: undefined };
  }

  #create(): StoredObject {
    const [resource, sizeMin, sizeMax] = KINDS[this.#createdCount++ % KINDS.length]!;
    const name = `workload-${(Math.imul(this.#createdCount, 0x9e3779b1) >>> 0).toString(16)}`;
    const namespace = `namespace-${this.#random.below(NAMESPACE_COUNT)}`;
    const object = newObject({ resource, namespace, name }, sizeMin + this.#random.below(sizeMax - sizeMin));
    this.objects.push(object);
    return object;
  }

  #put(object: StoredObject): Write {
    const plain = this.#templates.encode(object, object.sizeBytes);
    const isEncrypted = this.#isEncrypted && ENCRYPTED_RESOURCES.includes(object.resource);
    const value = isEncrypted ? this.#encrypt(plain) : plain;
    return { object, value, hasConflict: this.#random.chance(CONFLICT_SHARE) };
  }

  #encrypt(plain: Buffer): Buffer {
    const iv = this.#random.bytes(16);
    const cipher = createCipheriv('aes-256-cbc', ENCRYPTION_KEY, iv);
    return Buffer.concat([ENCRYPTED_PREFIX, iv, cipher.update(plain), cipher.final()]);
  }
}

/** Sends a write, and stores its revision in the object. Throws if the compare fails. */
async function send(client: Client, { object, value, hasConflict }: Write, lease: bigint): Promise<void> {
  const { key, modRevision, isEvent } = object;
  const put = value && { requestPut: { key, value, lease: isEvent ? lease : 0n } };
  const txn = {
    compare: [{ key, target: COMPARE_TARGET.mod, modRevision: BigInt(modRevision) }],
    success: [put ?? { requestDeleteRange: { key } }],
    failure: modRevision > 0 ? [{ requestRange: { key } }] : [],
  };
  if (hasConflict && modRevision > 0) {
    const compare = [{ ...txn.compare[0]!, modRevision: BigInt(modRevision - 1) }];
    await client.call('Txn', { ...txn, compare }, CALL_OPTIONS);
  }
  const { header, succeeded } = await client.call('Txn', txn, CALL_OPTIONS);
  if (!succeeded) throw new TypeError(`another client has written ${key.toString()}`);
  object.modRevision = header!.revision;
}

/**
 * Creates `objectCount` objects of 0.3 to 10 kB among other writes, and then keeps their number steady for a while. Each
 * compaction goes up to the revision at which the previous one was requested. The seed determines the history of each key.
 */
export async function writeAsKubernetes(endpoint: string, options: LoadOptions): Promise<void> {
  const { objectCount, onGrown } = options;
  const client = new Client({ endpoints: [endpoint] });
  const workload = new Workload(options);
  const batchesPerCompaction = Math.ceil((objectCount * WRITES_PER_COMPACTION_AND_OBJECT) / WRITES_AT_ONCE);
  const mark: StoredKey = { key: Buffer.from('compact_rev_key'), modRevision: 0 };
  let [batchCount, lease] = [0, 0n];
  const writeBatch = async (mix: Mix): Promise<void> => {
    await options.onBatch?.();
    if (batchCount++ % BATCHES_PER_LEASE === 0)
      await client.call('LeaseGrant', { id: ++lease, ttl: LEASE_TTL }, CALL_OPTIONS);
    await Promise.all(workload.nextBatch(mix).map((write) => send(client, write, lease)));
    if (batchCount % batchesPerCompaction !== 0) return;
    const revision = mark.modRevision;
    await send(client, { object: mark, value: Buffer.from(`${batchCount}`) }, lease);
    if (revision > 0)
      await client.call('Compact', { revision: BigInt(revision), physical: true }, CALL_OPTIONS);
  };
  try {
    while (workload.objects.length < objectCount) await writeBatch(GROWING);
    await onGrown?.();
    for (let i = 0; i < objectCount * STEADY_WRITES_PER_OBJECT; i += WRITES_AT_ONCE) await writeBatch(STEADY);
  } finally {
    await client.close();
  }
}
