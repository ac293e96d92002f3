import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { Finding } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import { type LeaseLsItem, leaseLs } from '../../../src/commands/lease/ls.ts';
import { buildDatabase, leaseRow, put, text } from '../../store/database-builder.ts';
import { scratch } from '../../support/scratch.ts';

const folder = scratch({ after });

async function listed(
  file: Uint8Array,
  hasKeys: boolean,
): Promise<{ leases: LeaseLsItem[]; findings: Finding[] }> {
  const path = join(folder, 'test.db');
  writeFileSync(path, file);
  const leases: LeaseLsItem[] = [];
  const findings: Finding[] = [];
  const onFinding = (finding: Finding): void => void findings.push(finding);
  await leaseLs(
    path,
    { keys: hasKeys, onFinding, onItem: (lease) => leases.push(lease) > 0 },
    plainContext(),
  );
  return { leases, findings };
}

test('lists each lease with its live keys', async () => {
  const records = [
    put(2, 'b', { lease: 9n }),
    put(3, 'a', { lease: 9n }),
    put(4, 'c', { lease: -2n }),
    put(5, 'd'),
    put(6, 'e', { lease: 4n }),
    // This lease no longer exists.
    put(7, 'f', { lease: 5n }),
    put(8, 'b', { createRevision: 2, version: 2, lease: 4n }),
  ];
  const file = buildDatabase({ records, buckets: { lease: [4n, 6n, 9n, -2n].map((id) => leaseRow(id)) } });
  const { leases, findings } = await listed(file, true);
  assert.deepEqual(
    leases.map(({ id, ttlMs, keyCount, keys }) => [id, ttlMs, keyCount, ...keys!]),
    [
      ['4', 60_000, 2, 'b', 'e'],
      ['6', 60_000, 0],
      ['9', 60_000, 1, 'a'],
      ['fffffffffffffffe', 60_000, 1, 'c'],
    ],
  );
  assert.deepEqual(findings, []);
  const counted = await listed(file, false);
  assert.deepEqual(
    counted.leases.map(({ keyCount, keys }) => [keyCount, ...(keys ?? [])]),
    [[2], [0], [1], [1]],
  );
});

test('reports each malformed lease once and lists the others', async () => {
  const [key, value] = leaseRow(7n);
  const rows = [[text('short'), value] as const, [key, text('?')] as const, leaseRow(8n), leaseRow(9n)];
  const records = [put(2, 'a', { lease: 8n }), put(3, 'b', { lease: 9n })];
  const { leases, findings } = await listed(buildDatabase({ records, buckets: { lease: rows } }), true);
  assert.deepEqual(
    leases.map(({ id, keys }) => [id, ...keys!]),
    [
      ['8', 'a'],
      ['9', 'b'],
    ],
  );
  assert.deepEqual(
    findings.map(({ code }) => code),
    ['schema.lease', 'schema.lease'],
  );
  assert.ok(findings.every(({ where }) => where.offset! > 0));
});
