/**
 * The facts about the input files that are expensive to gather: the scans, the checks and the comparison with a WAL. Each
 * depends only on bytes, so the planner and the audit share it. It is gathered when it is first needed, and never changes.
 * Conclusions are not shared.
 */
import { BadSectors } from '../../base/fs/bad-sectors.ts';
import { FileSource, type Source } from '../../base/fs/source.ts';
import { startSha256 } from '../../base/hash/sha256.ts';
import { compareBytes } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { once } from '../../base/work/once.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { checkAgreement } from '../../check/agreement.ts';
import { type AbsentWrite, NO_KEYS, type Subject } from '../../check/agreement/subject.ts';
import type { HistoryCheck } from '../../check/history.ts';
import { CorruptError, type Finding, ignoreDamage, ToolError } from '../../errors.ts';
import { type Metas, readMetas, withOlderMeta } from '../../format/bolt/meta.ts';
import { guessPageSize } from '../../format/bolt/page-scan.ts';
import type { Segment } from '../../format/wal/reader.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import { schemaOfView } from '../../datadir/schema-reader.ts';
import { type WalReading, readWal } from '../../datadir/wal-reading.ts';
import { type LastPosition, scanLastPosition } from './last-position.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { readFileParts } from '../../store/file-parts.ts';
import {
  findDamageIn,
  type LocatedDamage,
  surveyTree,
  type TreeSurvey,
  withIntactRows,
} from './located-damage.ts';
import { hashSpans } from './hashed-puts.ts';
import { NewestIndex } from './newest-index.ts';
import { fillHoles, type FillingWal } from './rebuild/holes.ts';
import { type BackendView, layeringOf } from '../../store/backend/backend.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import { spawnWorker } from '../../base/work/program.ts';
import { isWorthWorker, type PendingJob, startJob } from '../../base/work/worker-job.ts';
import { assertUndamaged } from '../../check/undamaged.ts';
import { ShownCollector, type ShownPart } from './shown-records.ts';
import type { DamagePasses, DamageRequest } from './damage-worker.ts';
import { compareRecords, type RecordCounts } from './comparison.ts';

/** The facts of one recovery. It keeps the databases open until it is disposed of. */
export class InputFacts implements Disposable {
  readonly pacer: Pacer;
  readonly #shown: ShownPart | undefined;
  readonly #databases = new Map<string, DatabaseFacts>();
  readonly #wals = new Map<string, Promise<WalFacts>>();

  /** With `shown`, the facts serve only a reader of that part, and never an audit. */
  constructor(pacer: Pacer, shown?: ShownPart) {
    this.pacer = pacer;
    this.#shown = shown;
  }

  /** Throws `io.` errors if the file cannot be opened. */
  database(path: string): DatabaseFacts {
    return this.#databases.getOrInsertComputed(path, () => new DatabaseFacts(path, this.pacer, this.#shown));
  }

  wal(segments: readonly Segment[]): Promise<Readonly<WalFacts>> {
    return this.#wals.getOrInsertComputed(segments.map(({ path }) => path).join('\0'), async () => {
      const reading = await readWal(segments, 'salvage', this.pacer);
      return { ...reading, hashSpans: once(() => hashSpans(reading.wal, this.pacer)) };
    });
  }

  /** Closes a database that is no longer needed, if it was opened. */
  release(path: string): void {
    this.#databases.get(path)?.close();
    this.#databases.delete(path);
  }

  [Symbol.dispose](): void {
    for (const database of this.#databases.values()) database.close();
  }
}

/** A scanned WAL. */
export type WalFacts = WalReading & FillingWal;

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

  /** The passes that run on another core. */
  readonly #jobs = new Map<keyof DamagePasses, PendingJob<{ found: unknown; fingerprint: string }>>();

  constructor(path: string, pacer: Pacer, shown: ShownPart | undefined) {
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
    this.live = new TreeFacts(this.source, this.sectors, pacer, { shown, file: this.file });
    this.older = older && new TreeFacts(older, this.sectors, pacer, { later: this.live });
    this.lastPosition = once(() => this.#findLastPosition(pacer));
    this.check = once(() => this.#check());
  }

  get pageSize(): number {
    return this.metas?.pageSize ?? guessPageSize(this.source);
  }

  /** Whether both meta pages are valid. Otherwise the other one may have pointed to a newer tree. */
  get hasBothMetas(): boolean {
    return this.metas?.slots.every(({ meta }) => meta !== undefined) ?? false;
  }

  close(): void {
    for (const job of this.#jobs.values()) job.cancel();
    this.file.close();
  }

  /** Begins a pass that the damage of a large file will make necessary. */
  startPass(pass: keyof DamagePasses): void {
    const request: DamageRequest = { pass, path: this.file.name, pageSize: this.pageSize };
    if (isWorthWorker(this.file.size))
      this.#jobs.getOrInsertComputed(pass, () => startJob(spawnWorker('damage'), request));
  }

  /** Returns undefined unless a worker has finished the pass. It stops at an unreadable sector, which only this thread skips. */
  async #awaitPass<Pass extends keyof DamagePasses>(pass: Pass): Promise<DamagePasses[Pass] | undefined> {
    const answer = await this.#jobs.get(pass)?.result.catch(() => undefined);
    return answer?.fingerprint === this.file.fingerprint ? (answer.found as DamagePasses[Pass]) : undefined;
  }

  async #findLastPosition(pacer: Pacer): Promise<LastPosition> {
    using _ = pacer.step('finding the last write');
    return (
      (await this.#awaitPass('position')) ??
      (await scanLastPosition({ source: this.source, pageSize: this.pageSize, pacer }))
    );
  }

  /** Like `live.locate`, for a caller that needs no other fact about the tree. It keeps no table of keys. */
  async locateOnly(pacer: Pacer): Promise<LocatedDamage | undefined> {
    const places = await this.#awaitPass('places');
    if (places === undefined) return (await surveyTree(this.source, pacer)).located;
    return places ? withIntactRows(places, this.source) : undefined;
  }

  async #check(): ReturnType<DatabaseFacts['check']> {
    const { databaseSize = 0, digest: stored } = this.metas ? readFileParts(this.source, this.metas) : {};
    using digest = stored && startSha256({ path: this.file.name, length: databaseSize });
    const damage = await this.live.findDamage();
    if (damage) this.startPass('position');
    if (damage || !digest) return { ...(damage && { damage }) };
    const computed = await digest.result.catch((error: unknown) => {
      if (error instanceof ToolError && error.code === 'io.failed') return new Uint8Array();
      throw error;
    });
    return { digest: compareBytes(computed, stored!) === 0 ? 'good' : 'wrong' };
  }
}

interface TreeOptions {
  /** The tree of the next commit. */
  later?: TreeFacts;
  shown?: ShownPart | undefined;
  /** The same bytes, whose reads fail on unreadable sectors. */
  file?: Source;
}

/** The tree of one meta page. */
export class TreeFacts {
  readonly source: Source;
  /** Checks every page and row, and returns the first damage. */
  readonly findDamage: () => Promise<CorruptError | undefined>;
  /** The part to which the comparisons are limited. It is set by the walk of an undamaged tree. */
  shown: Subject['shown'];
  readonly #pacer: Pacer;
  readonly #survey: () => Promise<TreeSurvey>;
  readonly #comparisons = new Map<EffectiveWal, Map<number | undefined, Promise<WalComparison>>>();
  readonly #strictestSource: () => Source;
  readonly #recordCounts = new Map<TreeFacts, Promise<RecordCounts>>();
  readonly #fillings = new Map<EffectiveWal, Promise<FilledTree | undefined>>();

  constructor(
    source: Source,
    sectors: BadSectors,
    pacer: Pacer,
    { later, shown, file = source }: TreeOptions,
  ) {
    this.source = source;
    this.#pacer = pacer;
    this.#strictestSource = () => (sectors.count === 0 ? file : source);
    this.#survey = once(async () => {
      if (shown === NO_KEYS) {
        this.shown = shown;
        await assertUndamaged(source, pacer, { skipsRecords: true });
        return {};
      }
      const collector = shown && new ShownCollector(shown);
      const survey = await surveyTree(source, pacer, collector && ((leaf) => collector.leaf(leaf)));
      if (!survey.damage) this.shown = collector?.records;
      return survey;
    });
    this.findDamage = once(async () => {
      const shared = later && findDamageIn(source, (await later.locate())?.holes ?? []);
      const damage = shared ?? (await this.#survey()).damage;
      return describeBadSectors(sectors) ?? damage;
    });
  }

  /** Returns the rows. `source` may be a strict view of the same tree. */
  view(source = this.source): BackendView {
    return new BoltView(source, { tree: this });
  }

  /** Returns undefined if no damage is visible in the pages, or if some of it cannot be located. */
  async locate(): Promise<LocatedDamage | undefined> {
    return (await this.#survey()).located;
  }

  /** Returns the check of the records, if `rows` are this tree or its intact rows, with changes. */
  async findHistory(rows: BackendView): Promise<HistoryCheck | undefined> {
    const { history, damage, located } = await this.#survey();
    return layeringOf(rows, 'key').stored === (damage ? located?.holes : this) ? history : undefined;
  }

  /** Returns the tree with every lost record, if the WAL of its directory supplies them. */
  fill(own: FillingWal): Promise<FilledTree | undefined> {
    return this.#fillings.getOrInsertComputed(own.wal, async () => {
      const located = await this.locate();
      if (!located?.intactRows) return undefined;
      // These rows can become the result, so a new read error must not yield zeros.
      const strict = withIntactRows({ ...located, hasRows: true }, this.#strictestSource());
      const rows = await fillHoles(strict, own, this.#pacer).catch(ignoreDamage);
      return rows && { rows, wal: own.wal, compare: once(() => this.#compare(rows, own.wal)) };
    });
  }

  compareRecords(other: TreeFacts): Promise<RecordCounts> {
    return this.#recordCounts.getOrInsertComputed(other, () =>
      compareRecords(this.view(), other.view(), this.#pacer),
    );
  }

  /** Compares an undamaged tree with a WAL, given the term of its last entry. */
  compareWith(wal: EffectiveWal, term: number | undefined): Promise<WalComparison> {
    const byTerm = this.#comparisons.getOrInsertComputed(
      wal,
      () => new Map<typeof term, Promise<WalComparison>>(),
    );
    return byTerm.getOrInsertComputed(term, () => this.#compare(this.view(), wal, { term }));
  }

  async #compare(
    rows: BackendView,
    wal: EffectiveWal,
    changes: Partial<SchemaState> = {},
  ): Promise<WalComparison> {
    const file = this.source.name;
    const schema = { ...schemaOfView(rows, file, () => {}), ...changes };
    const walked = await this.findHistory(rows);
    const history = walked && new NewestIndex(walked, rows);
    return await compareWithWal({ file, rows, schema, wal, history, shown: this.shown, pacer: this.#pacer });
  }
}

/** A damaged tree whose holes the WAL of its directory has filled. */
export interface FilledTree {
  rows: BackendView;
  wal: EffectiveWal;
  /** Compares the rows with that WAL. */
  compare: () => Promise<WalComparison>;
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
