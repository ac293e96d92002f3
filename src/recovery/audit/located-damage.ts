/**
 * Locates the damage of a database: each damaged page is unreadable by its own evidence, and its intact parent gives the
 * range of its rows. The other pages are then trusted as far as those of an undamaged database.
 */
import { readAt, type Source } from '../../bytes/disk/source.ts';
import { compareBytes } from '../../bytes/memory/order.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { walkDatabase } from '../../check/database.ts';
import { checkSchema } from '../../check/schema.ts';
import { affectedBy, type ErrorCode, type Finding, ignoreDamage } from '../../errors.ts';
import type { KeyBounds } from '../../format/bolt/check.ts';
import { BoltFile, type Bucket } from '../../format/bolt/file.ts';
import type { Page } from '../../format/bolt/page.ts';
import { SECTOR_SIZE } from '../../format/wal/layout.ts';
import type { RevisionRange } from '../../state/ranges.ts';
import type { BackendView, Pair, ScanRange } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { readFileParts } from '../../store/file-parts.ts';
import { compactRevisionOf } from '../../store/mvcc/marks.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { RecordView } from '../../store/mvcc/record.ts';
import { malformedRecord } from '../../store/mvcc/records.ts';

/** Consecutive damaged pages of bucket `key`. `last` is Infinity if the end of the bucket is lost. */
export interface Hole extends RevisionRange {
  /** The revision keys of the intact records around it, if there are any. */
  before: Uint8Array | undefined;
  after: Uint8Array | undefined;
}

export interface LocatedDamage {
  /** Undefined if a page above the buckets is lost, so that the live tree has no rows. */
  intactRows: BackendView | undefined;
  holes: Hole[];
  /** The other buckets with a damaged page. */
  buckets: string[];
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

/** Returns undefined if no damage is visible in the pages, or if some of it cannot be located. */
export async function locateDamage(source: Source, pacer: Pacer): Promise<LocatedDamage | undefined> {
  try {
    return await locate(source, pacer);
  } catch (error) {
    return ignoreDamage(error);
  }
}

async function locate(source: Source, pacer: Pacer): Promise<LocatedDamage | undefined> {
  const findings: Finding[] = [];
  const report = (finding: Finding): void => {
    const isHarmless = finding.severity === 'note' || ['freelist', 'meta'].includes(affectedBy(finding));
    // The walk counts the pages that a cut has taken as lost.
    const isCutOff =
      finding.code === 'bolt.page.bounds' &&
      source.size < bolt.sizeBytes &&
      finding.where.offset! < bolt.sizeBytes;
    if (!isHarmless && !isCutOff) findings.push(finding);
  };
  const bolt: BoltFile = new BoltFile(source, { report });
  /** The leaves of bucket `key` with a zeroed overflow page. */
  const zeroed = new Set<number>();
  const leaf = ({ label }: Bucket, page: Page): unknown =>
    label === 'key' && hasZeroedOverflow(page, bolt.live.pageSize) && zeroed.add(page.id);
  const follower = { begin() {}, leaf, end() {} };
  const walk = await walkDatabase(bolt, { pages: report, history: report, schema: report }, pacer, {
    follower,
  });
  if (!walk.incomplete.has('schema')) checkSchema(walk, report);
  const unreadable = findings.flatMap(({ code, where }) => (UNREADABLE.has(code) ? (where.page ?? []) : []));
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
  if (isRootDamaged) return { intactRows: undefined, holes: [], buckets: [] };
  const holes = await findHoles(source, pages, { compactRevision: compactRevisionOf(walk.marks), pacer });
  const buckets = [...new Set([...findings.map(({ where }) => where.bucket!), ...walk.lostBuckets])].filter(
    (name) => name !== 'key',
  );
  if (!holes || holes.length + buckets.length + invalidMetas.length === 0) return undefined;
  return { intactRows: new IntactRows(source, holes), holes, buckets };
}

/** Returns undefined if revisions are missing between two intact leaves. The history check stops at the first hole. */
async function findHoles(
  source: Source,
  damagedPages: ReadonlySet<number>,
  { compactRevision, pacer }: { compactRevision: number; pacer: Pacer },
): Promise<Hole[] | undefined> {
  const bolt = new BoltFile(source, { report() {} });
  const bucket = bolt.bucket('key');
  if (!bucket) return undefined;
  const holes: Hole[] = [];
  let before: Uint8Array | undefined;
  const openHole = (): Hole | undefined => (holes.at(-1)?.after ? undefined : holes.at(-1));
  const onLost = ({ low }: KeyBounds): void => {
    const first = before && low ? positionOf(low).main : EMPTY_STORE_REVISION + 1;
    if (!openHole()) holes.push({ first, last: Infinity, before, after: undefined });
  };
  const leaves = bolt.leaves(bucket, { onLost });
  for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    if (damagedPages.has(leaf.id)) {
      onLost(leaves.bounds);
      continue;
    }
    if (leaf.count === 0) continue;
    const [after, hole] = [keyAt(leaf, 0), openHole()];
    const { main, sub } = positionOf(after);
    if (hole) Object.assign(hole, { after, last: sub === 0 ? main - 1 : main });
    else if (main > Math.max(before ? positionOf(before).main : EMPTY_STORE_REVISION, compactRevision) + 1)
      return undefined;
    before = keyAt(leaf, leaf.count - 1);
  }
  return holes;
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
  return Uint8Array.from(leaf.bytes.subarray(start, start + leaf.keySize(index)));
}

function positionOf(key: Uint8Array): RecordView {
  const record = new RecordView();
  const problem = record.decodeRevision(key, 0, key.length);
  if (problem) throw malformedRecord(problem);
  return record;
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
          if (compareBytes(row.key, before) === 0) break;
        }
      if (!after) return;
      if (!from || compareBytes(from, after) < 0) from = after;
    }
    yield* this.#rows.scan(bucket, { ...range, from });
  }
}
