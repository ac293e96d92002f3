/**
 * Locates the damage of a database: each damaged page is unreadable by its own evidence, and its intact parent gives the
 * range of its rows. The other pages are then trusted as far as those of an undamaged database.
 */
import { readAt, type Source } from '../../base/fs/source.ts';
import { compareBytes, compareRuns } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { walkDatabase, type WalkFollower } from '../../check/database.ts';
import { checkSchema } from '../../check/schema.ts';
import {
  affectedBy,
  CorruptError,
  type ErrorCode,
  type Finding,
  ignoreDamage,
  throwDamage,
} from '../../errors.ts';
import type { KeyBounds } from '../../format/bolt/check.ts';
import { BoltFile, type Bucket } from '../../format/bolt/file.ts';
import type { Page } from '../../format/bolt/page.ts';
import { SECTOR_SIZE } from '../../format/wal/layout.ts';
import type { RevisionRange } from './ranges.ts';
import type { BackendView, Layering, Pair, ScanRange } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { readFileParts } from '../../store/file-parts.ts';
import { compactRevisionOf } from '../../store/mvcc/marks.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { RecordView } from '../../store/mvcc/record.ts';
import { malformedRecord } from '../../store/mvcc/records.ts';
import type { HistoryCheck } from '../../check/history.ts';
import { isFreelistDamage } from '../../format/bolt/freelist.ts';

/** Consecutive damaged pages of bucket `key`. `last` is Infinity if the end of the bucket is lost. */
export interface Hole extends RevisionRange {
  /** The revision keys of the intact records around it, if there are any. */
  before: Uint8Array | undefined;
  after: Uint8Array | undefined;
  /** Highest number of its records. Only the sub revisions within one transaction give one. */
  recordCountMax?: number;
}

export interface LocatedDamage {
  fileName: string;
  /** Undefined if a page above the buckets is lost, so that the live tree has no rows. */
  intactRows: BackendView | undefined;
  holes: Hole[];
  /** The other buckets with a damaged page. */
  buckets: string[];
  /** Revision of the last compaction that has finished. */
  finishedRevision?: number | undefined;
}

/** Located damage in a form that a worker can send. */
export type DamagePlaces = Omit<LocatedDamage, 'intactRows'> & { hasRows: boolean };

export function withIntactRows({ hasRows, ...places }: DamagePlaces, source: Source): LocatedDamage {
  return { ...places, intactRows: hasRows ? new IntactRows(source, places.holes) : undefined };
}

/** The findings that make a page unreadable. Any other one can mean that pages of two commits are mixed. */
const UNREADABLE: ReadonlySet<ErrorCode> = new Set([
  'bolt.page.id',
  'bolt.page.flags',
  'bolt.page.overflow',
  'bolt.page.element',
  'mvcc.revision-key',
  'mvcc.value',
]);

/** The results of one lenient walk of a tree. */
export interface TreeSurvey {
  /** The first damage, which a strict walk would throw. */
  damage?: CorruptError | undefined;
  /** Undefined if no damage is visible in the pages, or if some of it cannot be located. */
  located?: LocatedDamage | undefined;
  /** The check of the records. It is set if it has seen exactly those of the tree, or of its `intactRows`. */
  history?: HistoryCheck | undefined;
}

/**
 * Walks a tree once. Throws for an unsupported version, and for a failure that is not damage. `onLeaf` receives the
 * leaves of bucket `key` up to the first damage.
 */
export async function surveyTree(
  source: Source,
  pacer: Pacer,
  onLeaf?: (leaf: Page) => void,
): Promise<TreeSurvey> {
  using _ = pacer.step('checking the pages');
  const survey: TreeSurvey = {};
  try {
    survey.located = await locate(source, pacer, survey, (leaf) => survey.damage ?? onLeaf?.(leaf));
  } catch (error) {
    if (error instanceof CorruptError) survey.damage ??= error;
    else if (survey.damage) ignoreDamage(error);
    else throw error;
  }
  return survey;
}

/** Returns the error for a finding that is damage. */
function toDamage(finding: Finding): CorruptError | undefined {
  try {
    if (!isFreelistDamage(finding)) throwDamage(finding);
    return undefined;
  } catch (error) {
    if (error instanceof CorruptError) return error;
    throw error;
  }
}

async function locate(
  source: Source,
  pacer: Pacer,
  survey: TreeSurvey,
  onLeaf: (leaf: Page) => unknown,
): Promise<LocatedDamage | undefined> {
  const findings: Finding[] = [];
  const unreadable = new Set<number>();
  const report = (finding: Finding): void => {
    const { severity, code, where } = finding;
    survey.damage ??= toDamage(finding);
    const isHarmless = severity === 'note' || ['freelist', 'meta'].includes(affectedBy(finding));
    // The walk counts the pages that a cut has taken as lost.
    const isCutOff =
      code === 'bolt.page.bounds' && source.size < bolt.sizeBytes && where.offset! < bolt.sizeBytes;
    if (isHarmless || isCutOff) return;
    findings.push(finding);
    if (UNREADABLE.has(code) && where.page !== undefined) unreadable.add(where.page);
  };
  const bolt: BoltFile = new BoltFile(source, { report });
  const follower = new HoleFinder(unreadable, bolt.live.pageSize, onLeaf);
  const walk = await walkDatabase(bolt, { pages: report, history: report, schema: report }, pacer, {
    follower,
  });
  if (!walk.incomplete.has('schema')) checkSchema(walk, report);
  const { holes, zeroed } = follower;
  const hasOnlyLostPages = zeroed.size === 0 && findings.every(({ code }) => code === 'bolt.page.id');
  if (!survey.damage || hasOnlyLostPages) survey.history = walk.history;
  const pages = new Set([...unreadable, ...zeroed]);
  if (!findings.every(({ where }) => pages.has(where.page!))) return undefined;
  const invalidMetas = [0, 1].filter((id) => bolt.metas.slots[id]!.meta === undefined);
  if (readFileParts(source, bolt.metas).digest) {
    // A fault that alters bytes can have struck anywhere. So only zeros that no client has written explain a wrong SHA-256.
    const isZeroed = (id: number): boolean =>
      zeroed.has(id) || isZeros(readAt(source, id * bolt.live.pageSize, SECTOR_SIZE));
    const causes = [...unreadable, ...invalidMetas];
    const hasCause =
      causes.length > 0 || (await walk.history!.zeroSuspects.findDamaged(new BoltView(source))).length > 0;
    if (!hasCause || !causes.every(isZeroed)) return undefined;
  }
  const isRootDamaged =
    bolt.isRootLost || pages.has(bolt.live.root) || findings.some(({ where }) => !where.bucket);
  if (isRootDamaged) return { fileName: source.name, intactRows: undefined, holes: [], buckets: [] };
  if (!bolt.bucket('key') || follower.missingRevision > Math.max(0, compactRevisionOf(walk.marks)))
    return undefined;
  const buckets = [...new Set([...findings.map(({ where }) => where.bucket!), ...walk.lostBuckets])].filter(
    (name) => name !== 'key',
  );
  if (holes.length + buckets.length + invalidMetas.length === 0) return undefined;
  return {
    fileName: source.name,
    intactRows: new IntactRows(source, holes),
    holes,
    buckets,
    finishedRevision: walk.marks.finished,
  };
}

/** Collects the holes of bucket `key` during a walk. */
class HoleFinder implements WalkFollower {
  readonly holes: Hole[] = [];
  /** The leaves with a zeroed overflow page. */
  readonly zeroed = new Set<number>();
  /** The highest revision that is missing between two intact leaves. The history check stops at the first hole. */
  missingRevision = 0;
  readonly #unreadable: ReadonlySet<number>;
  readonly #pageSize: number;
  readonly #onLeaf: (leaf: Page) => unknown;
  readonly #position = new RecordView();
  #before: Uint8Array | undefined;
  /** The first position of the open hole, according to its parent. */
  #start: RecordView | undefined;

  /** `unreadable` grows during the walk. */
  constructor(unreadable: ReadonlySet<number>, pageSize: number, onLeaf: (leaf: Page) => unknown) {
    this.#onLeaf = onLeaf;
    this.#unreadable = unreadable;
    this.#pageSize = pageSize;
  }

  lost({ label }: Bucket, { low }: KeyBounds): void {
    if (label !== 'key' || this.#openHole) return;
    this.#start = this.#before && low && decodePosition(low);
    const first = this.#start?.main ?? EMPTY_STORE_REVISION + 1;
    this.holes.push({ first, last: Infinity, before: this.#before, after: undefined });
  }

  leaf(bucket: Bucket, leaf: Page, bounds: KeyBounds): void {
    if (bucket.label !== 'key') return;
    this.#onLeaf(leaf);
    if (hasZeroedOverflow(leaf, this.#pageSize)) this.zeroed.add(leaf.id);
    if (this.zeroed.has(leaf.id) || this.#unreadable.has(leaf.id)) return this.lost(bucket, bounds);
    if (leaf.count === 0) return;
    const { main, sub } = decodePosition(leaf.key(0), this.#position);
    if (this.#openHole && this.#start?.main === main) this.#openHole.recordCountMax = sub - this.#start.sub;
    if (this.#openHole)
      Object.assign(this.#openHole, { after: keyAt(leaf, 0), last: sub === 0 ? main - 1 : main });
    else if (
      main >
      (this.#before ? decodePosition(this.#before, this.#position).main : EMPTY_STORE_REVISION) + 1
    )
      this.missingRevision = Math.max(this.missingRevision, main - 1);
    this.#before = keyAt(leaf, leaf.count - 1);
  }

  get #openHole(): Hole | undefined {
    const last = this.holes.at(-1);
    return last?.after ? undefined : last;
  }
}

const isZeros = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0);

/** An overflow page has no header, so only its content shows that it is zeroed. */
function hasZeroedOverflow({ bytes, start, usedSize }: Page, pageSize: number): boolean {
  // A single byte does not count, because a protobuf object ends with a zero.
  for (let at = pageSize; at < usedSize - 1; at += pageSize)
    if (isZeros(bytes.subarray(start + at, start + Math.min(at + pageSize, usedSize)))) return true;
  return false;
}

function keyAt(leaf: Page, index: number): Uint8Array {
  const start = leaf.keyStart(index);
  return leaf.bytes.slice(start, start + leaf.keySize(index));
}

function decodePosition(key: Uint8Array, record = new RecordView()): RecordView {
  const problem = record.decodeRevision(key, 0, key.length);
  if (problem) throw malformedRecord(problem);
  return record;
}

/** Returns the first damage of a tree within some holes. Two commits share most pages, so the holes of one are the place to look in the other. */
export function findDamageIn(source: Source, holes: readonly Hole[]): CorruptError | undefined {
  try {
    for (const { before, after } of holes)
      for (const _ of new BoltView(source).scan('key', { from: before, to: after }));
    return undefined;
  } catch (error) {
    if (error instanceof CorruptError) return error;
    throw error;
  }
}

/** Returns whether a revision key lies in the hole. */
export function isInHole(key: Uint8Array, { before, after }: Hole): boolean {
  return (!before || compareBytes(before, key) < 0) && (!after || compareBytes(key, after) < 0);
}

/** The rows of a database without those of its holes. It never reads a damaged page of bucket `key`. */
class IntactRows implements BackendView {
  readonly #rows: BoltView;
  readonly #holes: readonly Hole[];

  constructor(source: Source, holes: readonly Hole[]) {
    this.#rows = new BoltView(source);
    this.#holes = holes;
  }

  layering(): Layering {
    return { stored: this.#holes, changedKeys: [] };
  }

  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    const isLost = bucket === 'key' && this.#holes.some((hole) => isInHole(key, hole));
    return isLost ? undefined : this.#rows.get(bucket, key);
  }

  *scan(bucket: string, range: ScanRange = {}): Generator<Pair, void> {
    let { from } = range;
    for (const { before, after } of bucket === 'key' ? this.#holes : []) {
      if (before && (!from || compareBytes(from, before) <= 0))
        for (const row of this.#rows.scan(bucket, { ...range, from })) {
          yield row;
          if (compareRuns(row.key, 0, row.key.length, before, 0, before.length) === 0) break;
        }
      if (!after) return;
      if (!from || compareBytes(from, after) < 0) from = after;
    }
    yield* this.#rows.scan(bucket, { ...range, from });
  }
}
