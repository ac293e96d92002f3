/** Replaying the WAL of a killed etcd produces the rows that etcd had after its restart. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { listSegments } from '../../src/format/wal/reader.ts';
import { EffectiveWal } from '../../src/datadir/effective-wal.ts';
import { replayWal } from '../../src/datadir/replay.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';
import { Overlay } from '../../src/store/backend/overlay.ts';
import { indexOf } from '../../src/store/schema/rows.ts';
import { unpackSparsely } from '../check/directories.ts';
import { text } from '../store/database-builder.ts';
import { readFixture } from '../support/fixtures.ts';

type HexRow = [key: string, value: string];

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

describe('replays a WAL with every kind of request as etcd did', () => {
  /** Rows changed by etcd's own startup, which published its URL and began a term. Sorted by bucket and key. */
  const ofStart: Array<[bucket: string, key: RegExp, here: RegExp, there: RegExp]> = [
    ['members', /^[0-9a-f]{15,16}$/, /"clientURLs":\["[^"]+"\]/, /"clientURLs":\["[^"]+"\]/],
    ['meta', /^consistent_index$/, /^0{14}3d$/, /^0{14}40$/],
    ['meta', /^term$/, /^0{15}2$/, /^0{15}3$/],
  ];

  for (const version of ['3.5', '3.6', '3.7'] as const) {
    test(`etcd ${version}`, async () => {
      const directory = unpackSparsely(`tail/tail-before-${version}.tar.gz`);
      const member = join(directory, 'member');
      const { buckets } = JSON.parse(readFixture(`tail/tail-after-buckets-${version}.json`).toString()) as {
        buckets: Record<string, HexRow[]>;
      };
      const overlay = new Overlay(
        new BoltView(new MemorySource(readFileSync(join(member, 'snap', 'db')), 'db')),
      );
      const from = indexOf(overlay.get('meta', text('consistent_index'))!, 'consistent_index');
      const { segments } = listSegments(join(member, 'wal'));
      const replay = await replayWal(overlay, await EffectiveWal.scan(segments, { pacer: new Pacer() }), {
        version,
        hasTerm: true,
        pacer: new Pacer(),
      });

      const found: Record<string, HexRow[]> = {};
      for (const bucket of Object.keys(buckets))
        found[bucket] = [...overlay.scan(bucket)].map(({ key, value }) => [hex(key), hex(value)]);
      const differing = Object.keys(buckets).flatMap((bucket) =>
        differences(found[bucket]!, buckets[bucket]!).map((row) => ({ bucket, ...row })),
      );
      assert.deepEqual(
        differing.map(({ bucket }) => bucket),
        ofStart.map(([bucket]) => bucket),
      );
      for (const [i, [, key, here, there]] of ofStart.entries()) {
        const row = differing[i]!;
        assert.match(row.key, key);
        assert.match(row.here, here);
        assert.match(row.there, there);
        assert.equal(row.here.replace(here, ''), row.there.replace(there, ''));
      }

      assert.deepEqual([replay.from, replay.to, replay.lastIndex, replay.revision], [from, 61, 61, 25]);
      assert.ok(replay.revisionBefore < 25);
      assert.deepEqual(
        replay.rejected.map(({ index, what, reason }) => `${index} ${what}: ${reason.replace(/^.*: /, '')}`),
        ['33 put: requested lease not found', '55 put: permission denied'],
      );
      assert.equal(
        [...replay.counts.values()].reduce((sum, count) => sum + count, 0),
        61 - from,
      );
    });
  }
});

/** Returns the rows that differ, with numbers in hex. */
function differences(
  a: readonly HexRow[],
  b: readonly HexRow[],
): Array<{ key: string; here: string; there: string }> {
  const [left, right] = [new Map(a), new Map(b)];
  const textOf = (row = ''): string => Buffer.from(row, 'hex').toString('latin1');
  const shown = (value: string | undefined): string => (value?.length === 16 ? value : textOf(value));
  return [...new Set([...left.keys(), ...right.keys()])]
    .filter((key) => left.get(key) !== right.get(key))
    .sort()
    .map((key) => ({ key: textOf(key), here: shown(left.get(key)), there: shown(right.get(key)) }));
}
