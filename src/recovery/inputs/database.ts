/** A database file or a backup that may be damaged, truncated or on a failing disk. */
import { fstatSync } from 'node:fs';
import { BadSectors } from '../../bytes/disk/bad-sectors.ts';
import { FileSource, type Source } from '../../bytes/disk/source.ts';
import { startSha256 } from '../../bytes/hash/sha256.ts';
import { compareBytes } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { affectedBy, CorruptError, ignoreDamage, ToolError } from '../../errors.ts';
import { type Metas, readMetas, withOlderMeta } from '../../format/bolt/meta.ts';
import { guessPageSize } from '../../format/bolt/page-scan.ts';
import { kindOfPath } from '../../format/datadir.ts';
import { assertUndamaged } from '../../state/base.ts';
import { endsBeforeCompaction, type LastPosition, scanLastPosition } from '../../state/last-position.ts';
import { hasStaleRoot } from '../../state/stale-root.ts';
import { readFileParts } from '../../store/file-parts.ts';
import { type Origin, originOf } from '../../store/schema/origin.ts';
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
  /** The file. Reads fail on unreadable sectors. */
  readonly file: FileSource;
  readonly sectors = new BadSectors();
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
  #metas: Metas | undefined;
  #lastPosition: Promise<LastPosition> | undefined;
  #isChecked = false;

  private constructor(path: string, member: OwnWal | undefined) {
    this.name = path;
    this.file = new FileSource(path);
    this.lenient = this.sectors.wrap(this.file);
    this.member = member;
  }

  /** Opens the file and reads its small buckets. The caller closes it. */
  static async open(path: string, member: OwnWal | undefined, pacer: Pacer): Promise<InputDatabase> {
    const database = new InputDatabase(path, member);
    try {
      await database.#readTrees(pacer);
      await database.#findOrigin(pacer);
      return database;
    } catch (error) {
      database.close();
      throw error;
    }
  }

  async #readTrees(pacer: Pacer): Promise<void> {
    try {
      this.#metas = readMetas(this.lenient);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      this.damage = error;
      return;
    }
    this.live = await readStateTree(this.lenient, pacer).catch(ignoreDamage);
    // Both meta pages of a backup point to one tree, which is checked only once.
    const { slots, live } = this.#metas;
    if (slots.every(({ meta }) => meta?.root === live.root && meta.highWaterMark === live.highWaterMark))
      return;
    const older = withOlderMeta(this.lenient, this.#metas);
    this.older = older && (await readStateTree(older, pacer).catch(ignoreDamage));
  }

  async #findOrigin(pacer: Pacer): Promise<void> {
    const tree = [this.live, this.older].find((one) => one?.index !== undefined);
    const [newest] = tree
      ? [tree]
      : await scanRoots({ source: this.lenient, pageSize: this.pageSize, pacer });
    this.origin = newest && originOf(newest.schema, tree?.isOpenEnded === false ? tree.revision : undefined);
  }

  get pageSize(): number {
    return this.#metas?.pageSize ?? guessPageSize(this.lenient);
  }

  /** Whether the file ends in a SHA-256. */
  get hasDigest(): boolean {
    return this.#metas !== undefined && readFileParts(this.lenient, this.#metas).digest !== undefined;
  }

  /** Whether the live tree is certainly the newest one. A damaged or stale meta page may have pointed to a newer tree. */
  get isRootCertain(): boolean {
    const hasBothMetas = this.#metas?.slots.every(({ meta }) => meta !== undefined) ?? false;
    return this.live !== undefined && hasBothMetas && !this.endsBeforeWal;
  }

  /** Whether the structure of the root page is damaged, so that a part of it may be stale. It is set by {@link check}. */
  get hasBrokenRoot(): boolean {
    const { damage } = this;
    return (
      damage !== undefined && affectedBy(damage) === 'tree' && damage.where?.page === this.#metas?.live.root
    );
  }

  /** Whether the WAL of its directory begins after the live tree ends. etcd purges only entries that it has applied. */
  get endsBeforeWal(): boolean {
    return (this.live?.index ?? Infinity) + 1 < (this.member?.wal?.wal.firstIndex ?? 0);
  }

  /** Returns the highest revision and consistent index in any page. */
  lastPosition(pacer: Pacer): Promise<LastPosition> {
    return (this.#lastPosition ??= scanLastPosition({
      source: this.lenient,
      pageSize: this.pageSize,
      pacer,
    }));
  }

  /** Checks the live tree and the SHA-256, once. Returns whether the tree can be used as it is. */
  async check(pacer: Pacer): Promise<boolean> {
    if (!this.#isChecked && this.#metas) await this.#checkOnce(this.#metas, pacer);
    if (!this.#isChecked && !this.isRootCertain) await this.#findMisplacedMeta(pacer);
    this.#isChecked = true;
    return this.damage === undefined;
  }

  async #checkOnce(metas: Metas, pacer: Pacer): Promise<void> {
    if (this.isSuspect) this.damage ??= await this.#findPageDamage(pacer);
    if (this.damage) return;
    const { databaseSize: length, digest: stored } = readFileParts(this.lenient, metas);
    using digest = stored && startSha256({ path: this.name, length });
    this.damage = await this.damageOf(this.lenient, pacer);
    if (!digest) this.damage ??= await this.#findStaleEnd(pacer);
    if (this.damage || !digest) return;
    const computed = await digest.result.catch((error: unknown) => {
      if (error instanceof ToolError && error.code === 'io.failed') return new Uint8Array();
      throw error;
    });
    this.digest = compareBytes(computed, stored!) === 0 ? 'good' : 'wrong';
    if (this.digest === 'wrong')
      this.damage = new CorruptError('backup.digest', 'its SHA-256 does not match');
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
    const isStale = (await this.lastPosition(pacer)).revision > live.revision;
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
    const { code, message, where } = leaves.damage;
    return this.#sectorDamage() ?? new CorruptError(code, message, { where });
  }

  /** Checks every page and row of one tree of this file. Returns the first damage. */
  async damageOf(tree: Source, pacer: Pacer): Promise<ToolError | undefined> {
    try {
      await assertUndamaged(tree, pacer);
      return this.#sectorDamage();
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      return this.#sectorDamage() ?? error;
    }
  }

  #sectorDamage(): ToolError | undefined {
    const { count } = this.sectors;
    return count > 0
      ? new CorruptError('io.failed', `it has ${plural(count, 'unreadable sector')}`)
      : undefined;
  }

  /** Clears what a comparison with other inputs has found. It has an effect only on a backup that its SHA-256 confirms. */
  forgetComparisons(): void {
    if (this.digest !== 'good') return;
    this.damage = undefined;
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
    const { name: path, file: source, sectors, digest } = this;
    return { path, by, source, sectors, digest };
  }

  /** Returns an empty set of pages, with one byte per page. */
  newPageSet(): Uint8Array {
    return new Uint8Array(Math.ceil(this.file.size / this.pageSize));
  }

  /** Returns a view in which the older tree is the live one, and in which reads fail on unreadable sectors. */
  strictOlder(): Source {
    return withOlderMeta(this.file, this.#metas!)!;
  }

  isUnchanged(): boolean {
    const { size, mtimeNs } = fstatSync(this.file.fd, { bigint: true });
    return Number(size) === this.file.size && mtimeNs === this.file.modifiedNs;
  }

  close(): void {
    this.file.close();
  }
}
