import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BulkWriter } from '../../../src/format/bolt/bulk.ts';
import { packedFileSize, PackedTree, PACKINGS } from '../../../src/format/bolt/packing.ts';
import { Random } from '../../support/mutate.ts';
import { SEED } from '../../support/tier.ts';

/** Generates rows that are mostly short and sometimes longer than a page. May return no rows. */
function rowsOf(random: Random): Array<[key: Uint8Array, value: Uint8Array]> {
  const count = random.pick([0, 1, 5, 40, 400, 3000]);
  const keyMax = random.pick([17, 17, 300]);
  const valueMax = random.pick([10, 400, 5000]);
  return Array.from({ length: count }, (_, i) => {
    const key = Buffer.alloc(8 + random.below(keyMax));
    key.writeUInt32BE(i);
    return [key, new Uint8Array(random.below(random.chance(0.02) ? 20 * valueMax : valueMax))];
  });
}

test("predicts the bulk writer's page count from sizes alone", () => {
  for (let round = 0; round < 150; round++) {
    const random = new Random(SEED + round);
    const pageSize = random.pick([1024, 4096, 16384]);
    const { ours: packing } = PACKINGS;
    const writer = new BulkWriter({ write() {} }, { pageSize });
    const buckets = Array.from({ length: random.pick([0, 1, 10]) }, (_, i) => {
      const name = Buffer.from(`bucket ${String.fromCodePoint(0x41 + i)}`);
      const tree = new PackedTree(packing, pageSize);
      writer.beginBucket(name);
      for (const [key, value] of rowsOf(random)) {
        writer.addPair(key, value);
        tree.add(key.length, value.length);
      }
      writer.endBucket();
      return { nameSize: name.length, ...tree.finish() };
    });
    const { sizeBytes } = writer.finish({ txid: 2n });
    assert.equal(packedFileSize(buckets, { packing, pageSize }), sizeBytes, `ETCDKIT_SEED=${SEED} #${round}`);
  }
});
