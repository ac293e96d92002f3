/** Damaged data directories, each with the undamaged directory that it was made from. */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { MemorySource } from '../../src/base/fs/source.ts';
import { HEADER_SIZE, PAGE_BRANCH, PAGE_FREELIST, PAGE_HEADER } from '../../src/format/bolt/layout.ts';
import { encodeMetaPage, type Meta, readMetas } from '../../src/format/bolt/meta.ts';
import { ALARM_ACTION } from '../../src/format/proto/rpcpb.ts';
import { formatSnapName } from '../../src/format/snap/file.ts';
import type { SnapPoint } from '../../src/datadir/start.ts';
import { encodeRevision } from '../../src/store/mvcc/record.ts';
import { encodeOrigin, ORIGIN_KEY } from '../../src/store/schema/origin.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import { filesIn, snapFile } from '../check/directories.ts';
import { grant, put } from '../store/apply/state-machine.ts';
import { deletion, text } from '../store/database-builder.ts';
import { appendTo } from '../support/member-copy.ts';
import { damage, describeEdit, type Edit, flipBit, cut, Random, zeroUnit } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { databasePath, SimulatedMember } from '../support/simulated-member.ts';
import { compact, puts, runWorkload, WORKLOADS } from '../support/workloads.ts';
import { type DatabaseMap, mapDatabase } from './database-map.ts';
import { directoryBases } from './directories.ts';
import { editOf, metaEdit } from './edits.ts';
import { aimedLogEdit } from './log-edits.ts';
import { mapSegment } from './log-map.ts';

type Scope = Parameters<typeof SimulatedMember.start>[0];

export interface Original {
  name: string;
  path: string;
  map: DatabaseMap;
}

export interface Damaged {
  /** Description of the damage, for messages. */
  what: string;
  path: string;
  /** Path of the undamaged directory. */
  original: string;
}

/** Returns directories of real etcd, and larger simulated ones with a complete and with a purged WAL. */
export async function originals(t: Scope): Promise<Original[]> {
  const member = await SimulatedMember.start(t);
  const random = new Random(1);
  runWorkload(member, WORKLOADS.mixed, random, 300);
  member.apply(compact(20));
  await member.commit();
  runWorkload(member, WORKLOADS.mixed, random, 20);
  const database = await member.commit();
  runWorkload(member, WORKLOADS.mixed, random, 20);
  const all = [
    ...directoryBases(scratch(t)).filter(({ name }) => !name.includes('preallocated')),
    { name: 'complete WAL', path: await member.directory({ database, cuts: [100, 200] }) },
    { name: 'purged WAL', path: await member.directory({ database, firstIndex: 10, cuts: [200] }) },
  ];
  return all.map(({ name, path }) => ({ name, path, map: mapDatabase(readFileSync(databasePath(path))) }));
}

/** Copies one of the directories into `folder`, and edits or removes one of its files. */
export function damagedBySeed(all: readonly Original[], random: Random, folder: string): Damaged {
  const { name, path: original, map } = random.pick(all);
  const path = join(folder, 'damaged');
  cpSync(original, path, { recursive: true });
  const file = random.chance(0.5) ? databasePath(path) : random.pick(filesIn(path).paths);
  const what = `${name}, ${relative(path, file)}`;
  if (random.chance(0.05)) {
    rmSync(file);
    return { what: `${what}: removed`, path, original };
  }
  const bytes = new Uint8Array(readFileSync(file));
  const edit = editFor(file, { bytes, map }, random);
  writeFileSync(file, damage(bytes, edit));
  return { what: `${what}: ${describeEdit(edit)}`, path, original };
}

function editFor(file: string, base: { bytes: Uint8Array; map: DatabaseMap }, random: Random): Edit {
  const { bytes } = base;
  if (file.endsWith('/db')) return (random.chance(0.1) ? metaEdit : editOf)(random, base);
  if (file.endsWith('.wal') && random.chance(0.7)) return aimedLogEdit(random, bytes, mapSegment(bytes));
  const whole = { start: 0, end: bytes.length };
  return random.pick([
    flipBit(random, bytes, whole),
    cut(random, whole),
    zeroUnit(random, bytes.length, 512),
  ]);
}

const row = (bucket: string, key: string, value: string | Uint8Array) => (member: SimulatedMember) =>
  member.backend.put(bucket, text(key), typeof value === 'string' ? text(value) : value);

/** Changes to a member with ten keys at revisions 2 to 11, written by entries 3 to 12, and lease 7 of entry 13. */
const MEMBER_DAMAGE: Record<string, (member: SimulatedMember) => void> = {
  'an object that ends in zeros'(member) {
    member.apply(put('/registry/pods/a/b', `{"kind":"${'x'.repeat(40)}"}`));
    const position = encodeRevision(member.revision, 0);
    const record = Buffer.from(member.backend.get('key', position)!);
    member.backend.put('key', position, record.fill(0, record.length - 20));
  },
  'an edited backup as the database'({ applier, backend, revision }) {
    const state = { consistentIndex: applier.consistentIndex, members: applier.cluster.members(), revision };
    backend.put('meta', text(ORIGIN_KEY), encodeOrigin({ command: 'edit', changes: [] }, state));
  },
  'a changed value': (member) => member.misapply(put('a', 'right'), put('a', 'wrong')),
  'a lost write': (member) => member.misapply(put('a')),
  'a stray write': (member) => member.misapply(grant(8n), put('stray')),
  'a lost record below the compaction'(member) {
    member.apply(compact(5));
    member.backend.delete('key', encodeRevision(2, 0));
  },
  'a lost lease': (member) => member.misapply(grant(8n)),
  'an old consistent index': row('meta', 'consistent_index', encodeIndex(8)),
  'an entry of a newer version': (member) => void member.append(Uint8Array.of(0xa2, 0x01, 0x00)),
  'an alarm that stops only etcd 3.5'(member) {
    member.backend.delete('meta', text('storageVersion'));
    member.backend.put('cluster', text('clusterVersion'), text('3.5.0'));
    member.append({ alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: 7 } });
  },
  'a malformed lease': row('lease', '12345678', '\xff'),
  'a malformed user': row('authUsers', 'root', '\xff'),
  'a malformed alarm': row('alarm', '\xff', ''),
  'an impossible cluster version': row('cluster', 'clusterVersion', '3.6.1'),
  'a downgrade without a target': row('cluster', 'downgrade', '{"target-version":"","enabled":true}'),
  'an impossible storage version': row('meta', 'storageVersion', '3.5.0'),
  'a compaction that was not scheduled': row('meta', 'finishedCompactRev', encodeRevision(5, 0)),
  'a tombstone without a key': (member) => member.backend.put('key', ...deletion(12, 'absent')),
};

const snapPath = (dataDir: string, point: SnapPoint): string =>
  join(dataDir, 'member', 'snap', formatSnapName(point));

const PAGE_SIZE = 4096;

/** Returns a change that appends pages to the database. `build` receives the live meta, and returns the new fields. */
function withPages(build: (live: Meta) => Partial<Meta> & { pages: Buffer[] }): (dataDir: string) => void {
  return (dataDir) => {
    const file = readFileSync(databasePath(dataDir));
    const { live } = readMetas(new MemorySource(file));
    const { pages, ...fields } = build(live);
    for (const [i, page] of pages.entries()) page.writeBigUInt64LE(BigInt(live.highWaterMark + i));
    const meta = { ...live, ...fields, highWaterMark: live.highWaterMark + pages.length };
    file.set(encodeMetaPage(meta), live.page * PAGE_SIZE);
    writeFileSync(databasePath(dataDir), Buffer.concat([file, ...pages]));
  };
}

function freelistPage(ids: readonly number[]): Buffer {
  const page = Buffer.alloc(PAGE_SIZE);
  PAGE_HEADER.encode({ id: 0n, flags: PAGE_FREELIST, count: ids.length, overflow: 0 }, page);
  for (const [i, id] of ids.entries()) page.writeBigUInt64LE(BigInt(id), HEADER_SIZE + 8 * i);
  return page;
}

/** Returns a branch page whose keys are `a`, `b` and so on. */
function branchPage(children: readonly number[], overflow = 0): Buffer {
  const page = Buffer.alloc(PAGE_SIZE);
  PAGE_HEADER.encode({ id: 0n, flags: PAGE_BRANCH, count: children.length, overflow }, page);
  for (const [i, child] of children.entries()) {
    const [at, keyAt] = [HEADER_SIZE * (i + 1), HEADER_SIZE * (children.length + 1) + i];
    page.writeUInt32LE(keyAt - at, at);
    page.writeUInt32LE(1, at + 4);
    page.writeBigUInt64LE(BigInt(child), at + 8);
    page[keyAt] = 0x61 + i;
  }
  return page;
}

/** Changes to the directory of such a member. */
const FILE_DAMAGE: Record<string, (dataDir: string) => void> = {
  'a database of zeros': (dataDir) => writeFileSync(databasePath(dataDir), Buffer.alloc(8 * PAGE_SIZE)),
  'a freelist that lacks free pages': withPages(({ highWaterMark }) => ({
    freelist: highWaterMark,
    pages: [freelistPage([])],
  })),
  'a freelist with a live page': withPages(({ highWaterMark, root }) => ({
    freelist: highWaterMark,
    pages: [freelistPage([root])],
  })),
  'an unsorted freelist': withPages(({ highWaterMark }) => ({
    freelist: highWaterMark,
    pages: [freelistPage([3, 2, 3])],
  })),
  'a page with two parents': withPages(({ highWaterMark, root }) => ({
    root: highWaterMark,
    pages: [branchPage([root, root])],
  })),
  'a needless overflow page': withPages(({ highWaterMark, root }) => ({
    root: highWaterMark,
    pages: [branchPage([root], 1), Buffer.alloc(PAGE_SIZE)],
  })),
  'a tree that is too deep': withPages(({ highWaterMark, root }) => ({
    root: highWaterMark,
    pages: [
      ...Array.from({ length: 100 }, (_, i) => branchPage([highWaterMark + i + 1])),
      branchPage([root]),
    ],
  })),
  'an empty raft snapshot': (dataDir) => {
    appendTo(dataDir, (writer) => writer.snapshot({ index: 5, term: 2 }));
    writeFileSync(snapPath(dataDir, { index: 5, term: 2 }), '');
  },
  'a raft snapshot under another name': (dataDir) =>
    writeFileSync(snapPath(dataDir, { index: 5, term: 2 }), snapFile({ index: 6, term: 2 })),
  'a raft snapshot of a restore': (dataDir) =>
    writeFileSync(snapPath(dataDir, { index: 1, term: 1 }), snapFile({ index: 1, term: 1 })),
  'a raft snapshot of another term': (dataDir) => {
    appendTo(dataDir, (writer) => writer.snapshot({ index: 5, term: 3 }));
    writeFileSync(snapPath(dataDir, { index: 5, term: 2 }), snapFile({ index: 5, term: 2 }));
  },
  'a term that goes back': (dataDir) => appendTo(dataDir, (writer) => writer.entry({ index: 14, term: 1 })),
  'the metadata of another member': (dataDir) =>
    appendTo(dataDir, (writer) => writer.metadata({ nodeId: 9n, clusterId: 9n })),
};

/** Yields kinds of damage that random byte edits rarely produce. */
export async function* damagedByHand(t: Scope): AsyncGenerator<Damaged> {
  for (const what of Object.keys({ ...MEMBER_DAMAGE, ...FILE_DAMAGE })) {
    const member = await SimulatedMember.start(t);
    member.apply(...puts(10), grant(7n));
    const [database, { lastIndex }] = [await member.commit(), member];
    MEMBER_DAMAGE[what]?.(member);
    const path = await member.directory();
    FILE_DAMAGE[what]?.(path);
    const isWalDamaged = member.lastIndex > member.applier.consistentIndex;
    yield {
      what,
      path,
      original: await member.directory(isWalDamaged ? { database, lastIndex } : { database }),
    };
  }
}
