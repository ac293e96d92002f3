/**
 * The facts about the input files that are expensive to gather: the scans, the checks and the comparison with a WAL. Each
 * depends only on bytes, so the planner and the audit share it. It is gathered when it is first needed, and never changes.
 * Conclusions are not shared.
 */
import { BadSectors } from '../base/fs/bad-sectors.ts';
import { FileSource, type Source } from '../base/fs/source.ts';
import { startSha256 } from '../base/hash/sha256.ts';
import { compareBytes } from '../base/bytes/order.ts';
import { plural } from '../base/text/humanize.ts';
import { once } from '../base/work/once.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { checkAgreement } from '../check/agreement.ts';
import type { AbsentWrite, Subject } from '../check/agreement/subject.ts';
import type { HistoryCheck } from '../check/history.ts';
import { CorruptError, type Finding, ignoreDamage, ToolError } from '../errors.ts';
import { type Metas, readMetas, withOlderMeta } from '../format/bolt/meta.ts';
import { guessPageSize } from '../format/bolt/page-scan.ts';
import type { Segment } from '../format/wal/reader.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { type WalReading, readWal } from '../datadir/wal-reading.ts';
import { type LastPosition, scanLastPosition } from '../replay/last-position.ts';
import { BoltView } from '../store/backend/bolt-view.ts';
import { readFileParts } from '../store/file-parts.ts';
import { assertUndamaged } from '../check/undamaged.ts';

/** The facts of one recovery. It keeps the databases open until it is disposed of. */
export class InputFacts implements Disposable {
  readonly pacer: Pacer;
  readonly #databases = new Map<string, DatabaseFacts>();
  readonly #wals = new Map<string, Promise<WalReading>>();

  constructor(pacer: Pacer) {
    this.pacer = pacer;
  }

  /** Throws `io.` errors if the file cannot be opened. */
  database(path: string): DatabaseFacts {
    return ensure(this.#databases, path, () => new DatabaseFacts(path, this.pacer));
  }

  wal(segments: readonly Segment[]): Promise<Readonly<WalReading>> {
    return ensure(this.#wals, segments.map(({ path }) => path).join('\0'), () =>
      readWal(segments, 'salvage', this.pacer),
    );
  }

  [Symbol.dispose](): void {
    for (const { file } of this.#databases.values()) file.close();
  }
}

/** A database file or a backup that may be damaged, truncated or on a failing disk. */
export class DatabaseFacts {
  /** The file. Reads fail on unreadable sectors. */
  readonly file: FileSource;
  readonly sectors = new BadSectors();
  /** A view in which unreadable sectors are zeros. */
  readonly source: Source;
  /** Undefined if no meta page is valid. `metaDamage` then has the reason. */
  readonly metas: Metas | undefined;
  readonly metaDamage: CorruptError | undefined;
  /** The trees of the two meta pages. */
  readonly live: TreeFacts;
  readonly older: TreeFacts | undefined;
  /** Returns the highest revision and consistent index in any page. */
  readonly lastPosition: () => Promise<LastPosition>;
  /** Checks the live tree. Returns its first damage, or else the result of the SHA-256. */
  readonly check: () => Promise<{ damage?: CorruptError; digest?: 'good' | 'wrong' }>;

  constructor(path: string, pacer: Pacer) {
    this.file = new FileSource(path);
    this.source = this.sectors.wrap(this.file);
    try {
      this.metas = readMetas(this.source);
    } catch (error) {
      if (!(error instanceof CorruptError)) this.file.close();
      ignoreDamage(error);
      this.metaDamage = error as CorruptError;
    }
    const older = this.metas && withOlderMeta(this.source, this.metas);
    this.live = new TreeFacts(this.source, this.sectors, pacer);
    this.older = older && new TreeFacts(older, this.sectors, pacer);
    this.lastPosition = once(() => scanLastPosition({ source: this.source, pageSize: this.pageSize, pacer }));
    this.check = once(() => this.#check());
  }

  get pageSize(): number {
    return this.metas?.pageSize ?? guessPageSize(this.source);
  }

  /** Whether both meta pages are valid. Otherwise the other one may have pointed to a newer tree. */
  get hasBothMetas(): boolean {
    return this.metas?.slots.every(({ meta }) => meta !== undefined) ?? false;
  }

  async #check(): ReturnType<DatabaseFacts['check']> {
    const { databaseSize = 0, digest: stored } = this.metas ? readFileParts(this.source, this.metas) : {};
    using digest = stored && startSha256({ path: this.file.name, length: databaseSize });
    const damage = await this.live.findDamage();
    if (damage || !digest) return { ...(damage && { damage }) };
    const computed = await digest.result.catch((error: unknown) => {
      if (error instanceof ToolError && error.code === 'io.failed') return new Uint8Array();
      throw error;
    });
    return { digest: compareBytes(computed, stored!) === 0 ? 'good' : 'wrong' };
  }
}

/** The tree of one meta page. */
export class TreeFacts {
  readonly source: Source;
  /** Checks every page and row, and returns the first damage. */
  readonly findDamage: () => Promise<CorruptError | undefined>;
  readonly #pacer: Pacer;
  readonly #comparisons = new Map<EffectiveWal, Map<number | undefined, Promise<WalComparison>>>();
  #history: HistoryCheck | undefined;

  constructor(source: Source, sectors: BadSectors, pacer: Pacer) {
    this.source = source;
    this.#pacer = pacer;
    this.findDamage = once(async () => {
      const damage = await this.#walk();
      return describeBadSectors(sectors) ?? damage;
    });
  }

  /** Compares an undamaged tree with a WAL, given the term of its last entry. */
  compareWith(wal: EffectiveWal, term: number | undefined): Promise<WalComparison> {
    const byTerm = ensure(this.#comparisons, wal, () => new Map<typeof term, Promise<WalComparison>>());
    return ensure(byTerm, term, () => {
      const [file, rows] = [this.source.name, new BoltView(this.source)];
      const schema = { ...schemaOfView(rows, file, () => {}), term };
      return compareWithWal({ file, rows, schema, wal, history: this.#history, pacer: this.#pacer });
    });
  }

  async #walk(): Promise<CorruptError | undefined> {
    try {
      this.#history = (await assertUndamaged(this.source, this.#pacer)).history;
      return undefined;
    } catch (error) {
      if (error instanceof CorruptError) return error;
      throw error;
    }
  }
}

/** The outcome of `checkAgreement`. */
export interface WalComparison {
  findings: readonly Finding[];
  /** The writes that the state lacks. They may have failed. */
  absentWrites: readonly AbsentWrite[];
  /** The revisions of the live values that the WAL does not confirm. Undefined if the comparison has not reached them. */
  uncoveredRevisions: readonly number[] | undefined;
}

/** Compares a state with the part of a WAL that holds its last entry. Data that does not decode ends the comparison. */
export async function compareWithWal(
  subject: Omit<Subject, 'sink' | 'onAbsentWrite'>,
): Promise<WalComparison> {
  const [findings, absentWrites]: [Finding[], AbsentWrite[]] = [[], []];
  const compared = await checkAgreement({
    ...subject,
    wal: subject.wal.around(subject.schema.consistentIndex ?? 0),
    sink: (finding) => findings.push(finding),
    onAbsentWrite: (write) => absentWrites.push(write),
  }).catch(ignoreDamage);
  const { hasComparedAllKeys, uncoveredRevisions } = compared ?? {};
  return { findings, absentWrites: hasComparedAllKeys ? [] : absentWrites, uncoveredRevisions };
}

/** Returns the damage if any sector was unreadable so far. */
export function describeBadSectors({ count }: BadSectors): CorruptError | undefined {
  return count > 0
    ? new CorruptError('io.failed', `it has ${plural(count, 'unreadable sector')}`)
    : undefined;
}

function ensure<Key, Value>(map: Map<Key, Value>, key: Key, create: () => Value): Value {
  if (!map.has(key)) map.set(key, create());
  return map.get(key)!;
}
