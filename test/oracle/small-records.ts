/** Fills a server with records of 300 to 600 bytes in random key order, as a large Kubernetes cluster has them. */
import { createHash } from 'node:crypto';
import { Client } from '../../src/client/client.ts';
import { Random } from '../support/mutate.ts';

const PUTS_PER_TRANSACTION = 50;
const TRANSACTIONS_AT_ONCE = 16;
/** With the key and the revisions, these make a record of 300 to 600 bytes. */
const [VALUE_SIZE_MIN, VALUE_SIZE_MAX] = [230, 530];
const KINDS = ['pods', 'events', 'configmaps', 'secrets', 'replicasets', 'endpointslices', 'leases'];

function keyOf(index: number): Buffer {
  const suffix = (Math.imul(index, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0');
  return Buffer.from(`/registry/${KINDS[index % KINDS.length]}/team-${index % 64}/checkout-worker-${suffix}`);
}

/** Writes `recordCount` puts of about `keyCount` keys, and returns the last revision. */
export async function writeSmallRecords(
  endpoint: string,
  { recordCount, keyCount, seed }: { recordCount: number; keyCount: number; seed: number },
): Promise<number> {
  const client = new Client({ endpoints: [endpoint] });
  const random = new Random(seed);
  const text = Buffer.from(
    createHash('shake256', { outputLength: 1 << 16 })
      .update(`${seed}`)
      .digest('hex'),
  );
  const nextValue = (): Buffer => {
    const start = random.below(text.length - VALUE_SIZE_MAX);
    return text.subarray(start, start + VALUE_SIZE_MIN + random.below(VALUE_SIZE_MAX - VALUE_SIZE_MIN + 1));
  };
  let [leftCount, revision] = [recordCount, 0];
  const write = async (): Promise<void> => {
    while (leftCount > 0) {
      // A transaction may not put a key twice.
      const indexes = new Set<number>();
      while (indexes.size < Math.min(PUTS_PER_TRANSACTION, keyCount, leftCount))
        indexes.add(random.below(keyCount));
      leftCount -= indexes.size;
      const success = Array.from(indexes, (index) => ({
        requestPut: { key: keyOf(index), value: nextValue() },
      }));
      const { header } = await client.call('Txn', { success }, { timeoutMs: 120_000 });
      revision = Math.max(revision, header!.revision);
    }
  };
  try {
    await Promise.all(Array.from({ length: TRANSACTIONS_AT_ONCE }, write));
    return revision;
  } finally {
    await client.close();
  }
}
