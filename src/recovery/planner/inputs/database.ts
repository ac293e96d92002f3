/** An input database, with the planner's conclusions about it. */
import { fstatSync } from 'node:fs';
import type { FileSource, Source } from '../../../base/fs/source.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import { affectedBy, CorruptError, type Finding, ignoreDamage, type ToolError } from '../../../errors.ts';
import { withOlderMeta } from '../../../format/bolt/meta.ts';
import { kindOfPath } from '../../../format/datadir.ts';
import { endsBeforeCompaction } from '../../evidence/last-position.ts';
import { hasStaleRoot } from '../../evidence/stale-root.ts';
import { readFileParts } from '../../../store/file-parts.ts';
import { type Origin, originOf } from '../../../store/schema/origin.ts';
import {
  type DatabaseFacts,
  describeBadSectors,
  type InputFacts,
  type TreeFacts,
} from '../../evidence/facts.ts';
import type { RecordOrigin } from '../pages/found-record.ts';
import { findMisplacedMeta, scanRoots } from '../pages/page-scan.ts';
import { readLeaves, type TreeLeaves } from '../pages/tree-leaves.ts';
import { readStateTree, type StateTree } from '../pages/tree.ts';
import type { InputWal } from './merged-wal.ts';

/** The WAL of the directory that holds a database. */
export interface OwnWal {
  wal: InputWal | undefined;
  walDir: string;
}

export class InputDatabase {
  readonly name: string;
  readonly facts: DatabaseFacts;
  /** The file. Reads fail on unreadable sectors. */
  readonly file: FileSource;
  /** A view in which unreadable sectors are zeros. */
  readonly lenient: Source;
  /** Undefined if the file was given on its own. */
  readonly member: OwnWal | undefined;
  /** The trees of the two meta pages, if they are readable. */
  live: StateTree | undefined;
  older: StateTree | undefined;
  /** Result of the SHA-256 check. It is set by {@link check}. */
  digest: 'good' | 'wrong' | 'absent' = 'absent';
  /** The first damage in the live tree. It is set by {@link check}, and by a comparison with other inputs. */
  damage: ToolError | undefined;
  /** The first finding of the comparison of the live tree with a WAL. The WAL may be the one at fault. */
  walMisfit: Finding | undefined;
  /** The `latin1` keys in which a tree contradicts a WAL or itself. */
  readonly contradictedKeys = new Set<string>();
  /** Whether it is a backup whose last entry only seems to be in a WAL: a restore or a later leader has used the index again. */
  isOffWal = false;
  /** Offset to which a lost meta page was written, possibly into a value. It is set by {@link check}. */
  misplacedMeta: number | undefined;
  /** Set if `edit` or `recover` wrote the file. */
  origin: Origin | undefined;
  /** Whether the archive around the file is damaged. The file then loses every conflict with another one. */
  hasDamagedArchive = false;
  /** Whether damage is expected. The check then collects the records, which saves a salvage one pass over the file. */
  isSuspect = false;
  #liveLeaves: TreeLeaves | undefined;
  #isChecked = false;

  private constructor(facts: DatabaseFacts, member: OwnWal | undefined) {
    this.facts = facts;
    this.name = facts.file.name;
    this.file = facts.file;
    this.lenient = facts.source;
    this.member = member;
    this.damage = facts.metaDamage;
  }

  /** Reads the small buckets of a file. */
  static async open(path: string, member: OwnWal | undefined, facts: InputFacts): Promise<InputDatabase> {
    const database = new InputDatabase(facts.database(path), member);
    await database.#readTrees(facts.pacer);
    await database.#findOrigin(facts.pacer);
    return database;
  }

  async #readTrees(pacer: Pacer): Promise<void> {
    const { metas, older } = this.facts;
    if (!metas) return;
    this.live = await readStateTree(this.lenient, pacer).catch(ignoreDamage);
    // Both meta pages of a backup point to one tree, which is checked only once.
    const { slots, live } = metas;
    if (slots.every(({ meta }) => meta?.root === live.root && meta.highWaterMark === live.highWaterMark))
      return;
    this.older = older && (await readStateTree(older.source, pacer).catch(ignoreDamage));
  }

  async #findOrigin(pacer: Pacer): Promise<void> {
    const tree = [this.live, this.older].find((candidate) => candidate?.index !== undefined);
    const [newest] = tree
      ? [tree]
      : await scanRoots({ source: this.lenient, pageSize: this.pageSize, pacer });
    this.origin = newest && originOf(newest.schema, tree?.isOpenEnded === false ? tree.revision : undefined);
  }

  get pageSize(): number {
    return this.facts.pageSize;
  }

  /** Whether the file ends in a SHA-256. */
  get hasDigest(): boolean {
    const { metas } = this.facts;
    return metas !== undefined && readFileParts(this.lenient, metas).digest !== undefined;
  }

  /** Whether the live tree is certainly the newest one. A damaged or stale meta page may have pointed to a newer tree. */
  get isRootCertain(): boolean {
    return this.live !== undefined && this.facts.hasBothMetas && !this.endsBeforeWal;
  }

  /** Whether the structure of the root page is damaged, so that a part of it may be stale. It is set by {@link check}. */
  get hasBrokenRoot(): boolean {
    const { damage } = this;
    return (
      damage !== undefined &&
      affectedBy(damage) === 'tree' &&
      damage.where?.page === this.facts.metas?.live.root
    );
  }

  /** Whether the WAL of its directory begins after the live tree ends. etcd purges only entries that it has applied. */
  get endsBeforeWal(): boolean {
    return (this.live?.index ?? Infinity) + 1 < (this.member?.wal?.wal.firstIndex ?? 0);
  }

  /** Returns the facts about {@link live} or {@link older}. */
  treeFacts(tree: StateTree): TreeFacts {
    return tree === this.live ? this.facts.live : this.facts.older!;
  }

  /** Checks the live tree and the SHA-256, once. Returns whether the tree can be used as it is. */
  async check(pacer: Pacer): Promise<boolean> {
    if (!this.#isChecked && this.facts.metas) await this.#checkOnce(pacer);
    if (!this.#isChecked && !this.isRootCertain) await this.#findMisplacedMeta(pacer);
    this.#isChecked = true;
    return this.damage === undefined;
  }

  async #checkOnce(pacer: Pacer): Promise<void> {
    if (this.isSuspect) this.damage ??= await this.#findPageDamage(pacer);
    if (this.damage) return;
    const { damage, digest } = await this.facts.check();
    this.digest = digest ?? 'absent';
    this.damage = damage ?? (digest ? undefined : await this.#findStaleEnd(pacer));
    if (digest === 'wrong') this.damage = new CorruptError('backup.digest', 'its SHA-256 does not match');
  }

  /** A WAL that holds the last entry shows lost writes. Without one, only later records in other pages can. */
  async #findStaleEnd(pacer: Pacer): Promise<ToolError | undefined> {
    const { live } = this;
    // A database from the leader is a backup of a running member, whose free pages can hold later records.
    const wal = kindOfPath(this.name) === 'received-database' ? undefined : this.member?.wal?.wal;
    if (wal && (await hasStaleRoot(this.lenient, wal, pacer)))
      return new CorruptError('agreement.lost-write', 'its previous commit has applied later entries');
    if (!live || !(wal ? (live.index ?? 0) > wal.lastIndex : endsBeforeCompaction(this.lenient)))
      return undefined;
    const isStale = (await this.facts.lastPosition()).revision > live.revision;
    const problem = wal ? 'other pages hold later records' : 'its records end before its compaction';
    return isStale ? new CorruptError('agreement.lost-write', problem) : undefined;
  }

  async #findMisplacedMeta(pacer: Pacer): Promise<void> {
    const offset = await findMisplacedMeta({ source: this.lenient, pageSize: this.pageSize, pacer });
    this.misplacedMeta = offset;
    if (offset !== undefined)
      this.damage ??= new CorruptError('bolt.meta.invalid', `a meta page was written to offset ${offset}`);
  }

  /** Returns the first damaged page of bucket `key`. If there is one, the records are kept for the salvage. */
  async #findPageDamage(pacer: Pacer): Promise<ToolError | undefined> {
    const leaves =
      this.live && (await readLeaves(this.live, this.newOrigin('tree'), this.newPageSet(), pacer));
    if (!leaves?.damage) return undefined;
    this.#liveLeaves = leaves;
    this.facts.startPass('places');
    const { code, message, where } = leaves.damage;
    return describeBadSectors(this.facts.sectors) ?? new CorruptError(code, message, { where });
  }

  /** Clears what a comparison with other inputs has found. It has an effect only on a backup that its SHA-256 confirms. */
  forgetComparisons(): void {
    if (this.digest !== 'good') return;
    this.damage = undefined;
    this.walMisfit = undefined;
    this.contradictedKeys.clear();
    this.isOffWal = false;
  }

  /** Returns the records that the check has collected from `tree`, at most once. */
  takeLeaves(tree: StateTree | undefined): TreeLeaves | undefined {
    const leaves = tree === this.live ? this.#liveLeaves : undefined;
    this.#liveLeaves = undefined;
    return leaves;
  }

  newOrigin(by: RecordOrigin['by']): RecordOrigin {
    const { name: path, file: source, facts, digest } = this;
    return { path, by, source, sectors: facts.sectors, digest };
  }

  /** Returns an empty set of pages, with one byte per page. */
  newPageSet(): Uint8Array {
    return new Uint8Array(Math.ceil(this.file.size / this.pageSize));
  }

  /** Returns a view in which the older tree is the live one, and in which reads fail on unreadable sectors. */
  strictOlder(): Source {
    return withOlderMeta(this.file, this.facts.metas!)!;
  }

  isUnchanged(): boolean {
    const { size, mtimeNs } = fstatSync(this.file.fd, { bigint: true });
    return Number(size) === this.file.size && mtimeNs === this.file.modifiedNs;
  }
}
