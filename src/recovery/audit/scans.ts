/** Records what each input of a recovery shows on its own, from the shared facts. Damage is never an error. */
import { resolve, sep } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isFile } from '../../base/fs/directory.ts';
import type { Source } from '../../base/fs/source.ts';
import { ascending } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { countsAsDamage, worstOutcome } from '../../check/outcome.ts';
import { verify } from '../../check/verify.ts';
import { ignoreDamage } from '../../errors.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import type { Metas } from '../../format/bolt/meta.ts';
import type { OpenedInput } from '../../input/input.ts';
import {
  holdsDatabase,
  listMemberFiles,
  listRenamedSegments,
  listUnusedData,
  parseSnapIndex,
} from '../../input/member-files.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import { schemaOfBolt } from '../../datadir/schema-reader.ts';
import { readSnapDirectory } from '../../datadir/snap-reader.ts';
import type { WalReading } from '../../datadir/wal-reading.ts';
import { endsBeforeCompaction, type LastPosition } from '../evidence/last-position.ts';
import { hasStaleRoot } from '../evidence/stale-root.ts';
import { holdsSecondDatabase, readFileParts } from '../../store/file-parts.ts';
import { EMPTY_STORE_REVISION, newestRevision } from '../../store/mvcc/newest-revision.ts';
import { type Origin, originOf } from '../../store/schema/origin.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import type { DatabaseFacts, InputFacts, WalFacts } from '../evidence/facts.ts';
import { type LocatedDamage } from '../evidence/located-damage.ts';
import type { HashedSpan } from '../evidence/hashed-puts.ts';

/** A data directory or a member directory. */
export interface ScannedMember {
  name: string;
  input: OpenedInput;
  snapDir: string;
  walDir: string;
  wal?: ScannedWal;
}

export interface ScannedWal extends WalFacts {
  name: string;
  member: ScannedMember | undefined;
  /** Whether `backup --follow` has stored it. */
  isOfPieces?: boolean;
}

export interface ScannedDatabase {
  name: string;
  member: ScannedMember | undefined;
  facts: DatabaseFacts;
  /** The file. Unreadable sectors are zeros. */
  source: Source;
  metas: Metas | undefined;
  /** The first damage anywhere in the file, or in the archive around it. */
  damage: string | undefined;
  /** Returns the place of all its damage, if the pages show it. */
  locate(): Promise<LocatedDamage | undefined>;
  /** Whether the live tree passes every check. */
  isTreeIntact: boolean;
  /** Whether a SHA-256 confirms the file. */
  isSealed: boolean;
  /** Whether it has a SHA-256, or a part of one, that does not confirm it. */
  hasBadDigest: boolean;
  /** Whether a later commit than the readable ones can be hidden. */
  isOpen: boolean;
  /** Undefined if the small buckets are unreadable. */
  schema: SchemaState | undefined;
  origin: Origin | undefined;
  revision: number;
  index: number;
}

export class Scans {
  readonly members: ScannedMember[] = [];
  readonly wals: ScannedWal[] = [];
  /** Segments that etcd or an operator has set aside, each on its own. */
  readonly renamed: Array<WalReading & { name: string }> = [];
  readonly databases: ScannedDatabase[] = [];
  /** The databases that lie in a member's directory without being a part of it, by path. */
  readonly unused = new Map<string, LastPosition>();
  /** Indexes of the raft snapshots that were passed as files. */
  readonly snapIndexes: number[] = [];
  /** One sentence for each input, or part of one, that was not read and may hide any file. */
  readonly unreadable: string[] = [];

  static async read(inputs: readonly OpenedInput[], facts: InputFacts): Promise<Scans> {
    const scans = new Scans();
    const sorted = inputs.toSorted((a, b) => ascending(a.name, b.name));
    for (const input of sorted) await scans.#add(input, facts);
    const holdsInput = (path: string): boolean =>
      inputs.some((input) => (resolve(input.path) + sep).startsWith(resolve(path) + sep));
    // The `path` of an archive is that of its unpacked content.
    const given = new Set(inputs.map(({ name }) => resolve(name)));
    for (const path of sorted.flatMap(listUnusedData)) {
      if (holdsInput(path) || given.has(resolve(path))) continue;
      const found = isFile(path) && (await examineDatabase(facts.database(path), undefined, facts.pacer));
      if (found) scans.unused.set(path, { index: found.index, revision: found.revision });
      if (!holdsDatabase(path) || (found && found.isOpen))
        scans.unreadable.push(`${path} may hold data of etcd, and must be passed on its own`);
    }
    return scans;
  }

  async #add(input: OpenedInput, facts: InputFacts): Promise<void> {
    const { name, damage } = input;
    const outerDamage = damage.find(countsAsDamage)?.message;
    if (outerDamage !== undefined) this.unreadable.push(`${name} is damaged: ${outerDamage}`);
    const { databases, segments, walDir, snapDir } = listMemberFiles(input);
    const member: ScannedMember | undefined =
      snapDir === undefined ? undefined : { name, input, snapDir, walDir };
    if (member) this.members.push(member);
    if (segments.length > 0) {
      const wal = { ...(await facts.wal(segments)), name: walDir, member, isOfPieces: input.isOfPieces };
      if (outerDamage !== undefined) wal.endLoss ??= 'may lack its last segments';
      if (member) member.wal = wal;
      this.wals.push(wal);
    }
    for (const segment of listRenamedSegments(walDir))
      this.renamed.push({ ...(await facts.wal([segment])), name: segment.path });
    if (input.isFile && databases.length + segments.length === 0) {
      this.snapIndexes.push(parseSnapIndex(input.path)!);
      this.unreadable.push(`${name} is a raft snapshot without its data directory`);
    }
    for (const path of databases) {
      const database = await examineDatabase(facts.database(path), member, facts.pacer);
      const { source, metas } = database;
      if (metas && readFileParts(source, metas).mayHoldMore)
        this.unreadable.push(`${name} continues after its SHA-256, perhaps with a later backup`);
      else if (metas && database.isTreeIntact && holdsSecondDatabase(source, metas))
        this.unreadable.push(`${path} continues with a second database, which may be later`);
      this.databases.push({
        ...database,
        // A damaged archive can have changed any byte.
        ...(outerDamage !== undefined && { locate: () => Promise.resolve(undefined) }),
        damage: database.damage ?? (database.isSealed ? undefined : outerDamage),
      });
    }
  }
}

async function examineDatabase(
  facts: DatabaseFacts,
  member: ScannedMember | undefined,
  pacer: Pacer,
): Promise<ScannedDatabase> {
  const checked = await checkFile(facts, member);
  const { source } = facts;
  const schema = orUndefined(() => schemaOfBolt(new BoltFile(source)));
  const treeRevision = orUndefined(() => newestRevision(new BoltFile(source)));
  const wal = member?.wal?.wal;
  const tree = { ...checked, schema, treeRevision, wal };
  const damage = checked.damage ?? (await findStalePage(tree, pacer));
  const stored = { revision: treeRevision ?? 0, index: schema?.consistentIndex ?? 0 };
  const { revision, index } = damage ? await placeDamaged(tree) : stored;
  return {
    ...checked,
    name: facts.file.name,
    member,
    damage,
    locate: () => facts.live.locate(),
    isOpen: !facts.hasBothMetas || schema === undefined || treeRevision === undefined,
    schema,
    origin: schema && !wal?.isRestored ? originOf(schema, treeRevision) : undefined,
    revision: Math.max(EMPTY_STORE_REVISION, revision),
    index,
  };
}

type CheckedFile = Pick<
  ScannedDatabase,
  'facts' | 'source' | 'metas' | 'damage' | 'isTreeIntact' | 'isSealed' | 'hasBadDigest'
>;

interface ReadTree extends CheckedFile, Pick<ScannedDatabase, 'schema'> {
  /** Undefined if the last leaf is unreadable. */
  treeRevision: number | undefined;
  /** The WAL in the same directory. */
  wal: EffectiveWal | undefined;
}

/** Judges the live tree, the SHA-256 and the meta pages. */
async function checkFile(facts: DatabaseFacts, member: ScannedMember | undefined): Promise<CheckedFile> {
  const { source, metas } = facts;
  const backup = metas && readFileParts(source, metas);
  const { damage: treeDamage, digest } = await facts.check();
  const isSealed = digest === 'good';
  const hasBadDigest = backup?.digest ? !isSealed : backup?.damage !== undefined && !member;
  const digestDamage = backup?.digest ? 'its SHA-256 does not match' : 'its SHA-256 is cut off';
  const metaDamage = facts.hasBothMetas ? undefined : 'a meta page is invalid';
  const damage = treeDamage?.message ?? (hasBadDigest ? digestDamage : metaDamage);
  return { facts, source, metas, damage, isTreeIntact: !treeDamage, isSealed, hasBadDigest };
}

/** Looks for a sign that a valid tree is of an earlier commit. */
async function findStalePage(
  { source, wal, isSealed, treeRevision, facts }: ReadTree,
  pacer: Pacer,
): Promise<string | undefined> {
  if (wal)
    return (await hasStaleRoot(source, wal, pacer))
      ? 'its previous commit has applied later entries'
      : undefined;
  const isCut =
    !isSealed && endsBeforeCompaction(source) && (await facts.lastPosition()).revision > treeRevision!;
  return isCut ? 'its records end before its compaction' : undefined;
}

/** Returns the highest position that a damaged database can have reached. */
async function placeDamaged(tree: ReadTree): Promise<LastPosition> {
  const { schema, facts, hasBadDigest, wal } = tree;
  const scanned = await facts.lastPosition();
  // The root page of a damaged file can be stale. But the free pages of a restored member hold the index of the cluster before.
  const isIndexHidden = (!schema || !facts.hasBothMetas || hasBadDigest) && !wal?.isRestored;
  return {
    revision: Math.max(scanned.revision, credibleRevision(tree)),
    index: Math.max(schema?.consistentIndex ?? 0, isIndexHidden ? scanned.index : 0),
  };
}

/** In a history without a restore, each revision has an entry. A higher one in a damaged tree is part of the damage. */
function credibleRevision({ treeRevision = 0, isTreeIntact, schema, wal }: ReadTree): number {
  if (isTreeIntact || !wal || wal.whyIncomplete !== undefined) return treeRevision;
  const lastIndex = Math.max(wal.lastIndex, schema?.consistentIndex ?? Infinity);
  return treeRevision > EMPTY_STORE_REVISION + lastIndex ? 0 : treeRevision;
}

/** Returns whether a member is GOOD for `verify`, and has no damaged raft snapshot, even one that etcd would skip. */
export async function isUndamaged({ input, snapDir }: ScannedMember): Promise<boolean> {
  const { path, walDir, databaseCopy, context } = input;
  const report = await verify(path, { walDir, databaseCopy, signal: context.signal });
  return worstOutcome([report]) === 'good' && readSnapDirectory(snapDir).brokenSnaps.length === 0;
}

/** Returns whether two files hold the same commit of one database. */
export function isCopy({ source, metas }: ScannedDatabase, other: ScannedDatabase | undefined): boolean {
  return source.size === other?.source.size && isDeepStrictEqual(metas?.live, other.metas?.live);
}

function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    return ignoreDamage(error);
  }
}

/** Returns the hashed spans of some WALs. */
export async function hashAllSpans(wals: readonly ScannedWal[]): Promise<HashedSpan[]> {
  const spans: HashedSpan[] = [];
  for (const { hashSpans } of wals) spans.push(...(await hashSpans()));
  return spans;
}
