/** Zeroes each page in turn of a real member whose WAL lacks its old writes, and compares each recovery with the truth. */
// @needs etcd
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { latin1 } from '../../src/base/bytes/order.ts';
import { isMalformedKubeValue } from '../../src/format/kube/value.ts';
import { keyValue } from '../../src/format/proto/mvccpb.ts';
import { plainContext } from '../../src/context.ts';
import { recover } from '../../src/recovery/recover.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { includesRevision, type RevisionRange } from '../../src/recovery/evidence/ranges.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';
import { RecordView } from '../../src/store/mvcc/record.ts';
import { type Random, randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { databasePath, UNSYNCED_DISK } from '../support/simulated-member.ts';
import { skipReason } from './cache.ts';
import { compactPhysically, snapshotSave } from './etcd.ts';
import { type EtcdServer, freeMemberPorts, peerUrlOf, startEtcd } from './server.ts';

const PAGE_SIZE = 4096;
const [OBJECT_COUNT, OBJECT_BYTES_MAX] = [60, 7000];

/** The last write of a key. `value` is undefined after a deletion. */
interface LastWrite {
  revision: number;
  value: string | undefined;
}

/** Returns a protobuf field of wire type 2. */
function field(number: number, ...parts: Array<Buffer | string>): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = content;
  return Buffer.concat([
    Buffer.from([(number << 3) | 2, ...(length < 128 ? [length] : [(length & 127) | 128, length >> 7])]),
    content,
  ]);
}

/** Returns a ConfigMap as an API server stores it: in protobuf, in JSON or encrypted. */
function objectOf(number: number, random: Random): Buffer {
  const name = `c${number}`;
  const data = Array.from({ length: random.below(OBJECT_BYTES_MAX) }, () => random.below(8)).join('');
  if (number % 4 === 0) return Buffer.from(`k8s:enc:aescbc:v1:key:${data}`);
  if (number % 4 === 1)
    return Buffer.from(
      JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { data } }),
    );
  const body = [field(1, field(1, name)), field(2, field(1, 'data'), field(2, data))];
  return Buffer.concat([
    Buffer.from('k8s\0'),
    field(1, field(1, 'v1'), field(2, 'ConfigMap')),
    field(2, ...body),
    field(3),
    field(4),
  ]);
}

/** Writes as Kubernetes does: guarded updates and deletions. It uses the JSON gateway, which takes binary values. */
async function writeObjects(
  server: EtcdServer,
  truth: Map<string, LastWrite>,
  count: number,
  random: Random,
): Promise<number> {
  let revision = 0;
  for (let i = 0; i < count; i++) {
    const number = truth.size < OBJECT_COUNT ? truth.size : random.below(OBJECT_COUNT);
    const name = `/registry/configmaps/shop/c${number}`;
    const [key, last] = [btoa(name), truth.get(name)];
    const value = last?.value && random.chance(0.2) ? undefined : objectOf(number, random);
    const compare = [{ key, target: 'MOD', mod_revision: last?.value ? last.revision : 0 }];
    const success = [
      value ? { request_put: { key, value: value.toString('base64') } } : { request_delete_range: { key } },
    ];
    const response = await fetch(`${server.endpoint}/v3/kv/txn`, {
      method: 'POST',
      body: JSON.stringify({ compare, success }),
    });
    const { header, succeeded: isApplied } = (await response.json()) as {
      header: { revision: string };
      succeeded: boolean;
    };
    assert.ok(isApplied);
    revision = Number(header.revision);
    truth.set(name, { revision, value: value && latin1(value) });
  }
  return revision;
}

/** Returns the directory of a member that was restored, and has written and compacted since. */
async function makeMember(folder: string, truth: Map<string, LastWrite>): Promise<string> {
  const random = randomFor(85, 0, 0);
  const [backup, dataDir, ports] = [join(folder, 'b.db'), join(folder, 'data'), await freeMemberPorts()];
  const first = await startEtcd('3.6', { dataDir: join(folder, 'first'), unsafeNoFsync: true });
  await writeObjects(first, truth, 70, random)
    .then(() => snapshotSave(first, backup))
    .finally(() => first.stop());
  // Like a purge, the restore leaves a WAL without the earlier writes.
  const peerUrls = peerUrlOf(ports);
  await restoreSnapshot(
    backup,
    { target: { name: 'm', dataDir, peerUrls }, initialCluster: `m=${peerUrls}`, bump: 0 },
    plainContext(),
  );
  const server = await startEtcd('3.6', { name: 'm', dataDir, ports });
  try {
    await compactPhysically(server, await writeObjects(server, truth, 20, random));
    await writeObjects(server, truth, 30, random);
  } finally {
    await server.stop();
  }
  return dataDir;
}

function liveValuesOf(backup: Buffer): Map<string, string> {
  const live = new Map<string, string>();
  const record = new RecordView();
  for (const row of new BoltView(new MemorySource(backup)).scan('key')) {
    record.decodeRevision(row.key, 0, row.key.length);
    const { key, value } = keyValue.decode(row.value);
    if (record.isTombstone) live.delete(latin1(key));
    else if (key.length > 0) live.set(latin1(key), latin1(value));
  }
  return live;
}

/** The rule for zeros, written a second time. */
const isVisiblyZeroed = (value: string): boolean =>
  (value.includes('\0'.repeat(PAGE_SIZE)) || value.endsWith('\0'.repeat(16))) &&
  isMalformedKubeValue(Buffer.from(value, 'latin1'));

test('names or bounds what each zeroed page has lost', { skip: skipReason('3.6') }, async (t) => {
  const folder = scratch(t);
  const truth = new Map<string, LastWrite>();
  const dataDir = await makeMember(folder, truth);
  const [database, output, lost] = [
    databasePath(dataDir),
    join(folder, 'out.db'),
    join(folder, 'lost.jsonl'),
  ];
  const original = readFileSync(database);
  const counts = { pages: 0, consistent: 0, unseen: 0, partial: 0, anyKey: 0 };
  for (let start = 0; start < original.length; start += PAGE_SIZE) {
    if (original.subarray(start, start + PAGE_SIZE).every((byte) => byte === 0)) continue;
    writeFileSync(database, Buffer.from(original).fill(0, start, start + PAGE_SIZE));
    const { verdict, losses } = await recover(
      [dataDir],
      { output, lost },
      plainContext({ disk: UNSYNCED_DISK }),
    );
    const live = liveValuesOf(readFileSync(output));
    const named = readFileSync(lost, 'utf8');
    const wrong = [...new Set([...truth.keys(), ...live.keys()])].filter(
      (key) => live.get(key) !== truth.get(key)?.value,
    );
    const page = `page ${start / PAGE_SIZE}: ${losses.map(({ message }) => message).join('; ')}`;
    // Below a compaction, a range covers only a missing key.
    const rangesFor = (key: string): RevisionRange[] =>
      losses.flatMap(({ kind, revisions = [] }) =>
        kind === 'compacted-keys' && live.has(key) ? [] : revisions,
      );
    const isStated = (key: string): boolean =>
      named.includes(`"${key}"`) ||
      rangesFor(key).some((range) => includesRevision([range], truth.get(key)?.revision ?? 0));
    const isUnseen = (key: string): boolean =>
      live.get(key)?.length === truth.get(key)?.value?.length && !isVisiblyZeroed(live.get(key)!);
    assert.deepEqual(
      wrong.filter((key) => !(verdict === 'PARTIAL' ? isStated : isUnseen)(key)),
      [],
      page,
    );
    counts.pages++;
    counts[verdict === 'PARTIAL' ? 'partial' : wrong.length > 0 ? 'unseen' : 'consistent']++;
    if (/any key|a value may be wrong/.test(page)) counts.anyKey++;
    for (const path of [output, lost]) rmSync(path);
  }
  t.diagnostic(JSON.stringify(counts));
  assert.ok(
    counts.pages > 60 && counts.partial > 20 && counts.anyKey <= counts.partial / 10,
    JSON.stringify(counts),
  );
});
