/** Draws the inputs of one recovery from the files of a moment, and damages them. */
import { MemorySource } from '../../../src/base/fs/source.ts';
import { latin1 } from '../../../src/base/bytes/order.ts';
import { BoltFile } from '../../../src/format/bolt/file.ts';
import { SEGMENT_SIZE } from '../../../src/format/wal/layout.ts';
import type { Random } from '../../support/mutate.ts';
import type { Moment } from './cluster.ts';
import { type Damage, type Input, PAGE_SIZE, type SimulatedFile } from './files.ts';

export interface TryOptions {
  keepsTail: boolean;
  /** Whether the operands are passed in reverse order. */
  isReversed?: boolean;
  until?: { revision: number } | { index: number } | undefined;
}

const SECTOR_SIZE = 512;
const PAGE_ID_SIZE = 8;
const NO_BYTES = new Uint8Array();

export function drawInputs(random: Random, { directories, archive }: Moment, damage = withDamage): Input[] {
  const share = random.pick([0, 0.3, 0.6, 1]);
  const inputs = directories.filter(() => random.chance(share));
  const backups = archive.filter(({ kind }) => kind !== 'directory');
  for (const older of [backups, backups, archive])
    if (older.length > 0 && random.chance(0.3)) inputs.push(random.pick(older));
  if (inputs.length === 0) inputs.push(random.pick(directories));
  const damageRate = random.pick([0, 0.4, 0.7, 1]);
  const drawn = inputs.map((whole) => {
    const input = whole.kind === 'directory' ? drawForm(random, whole) : whole;
    return random.chance(damageRate) ? damage(random, input) : input;
  });
  // A copy that is made after the damage must not confirm its original.
  if (random.chance(0.1)) drawn.push(random.pick(drawn));
  return drawn;
}

export function drawOptions(random: Random, { acknowledged }: Moment): TryOptions {
  const keepsTail = random.chance(0.5);
  if (random.chance(0.85)) return { keepsTail };
  const before = (last: number): number => Math.max(2, last - random.below(random.pick([5, 40, last])));
  const { state, index } = acknowledged;
  return {
    keepsTail,
    until: random.chance(0.5) ? { revision: before(state.revision) } : { index: before(index) },
  };
}

/** Returns the directory, its database alone, or the directory with a last segment of the real size. */
export function drawForm(random: Random, input: Input): Input {
  const database = input.files[0]!;
  if (random.chance(0.08) && database.entry) {
    const files = [{ ...database, path: '' }];
    return { kind: 'database', label: `database from the ${input.label}`, files, last: database.entry };
  }
  if (random.chance(0.99)) return input;
  return {
    ...input,
    files: input.files.map((file) => (file.sizeBytes ? { ...file, sizeBytes: SEGMENT_SIZE } : file)),
  };
}

export function withDamage(random: Random, input: Input): Input {
  let damaged = input;
  for (let count = random.pick([1, 1, 1, 2, 3, 5]); count > 0; count--) {
    const { files } = damaged;
    const file = random.pick([files[0]!, files[0]!, files.at(-1)!, random.pick(files)]);
    const damage = drawDamage(random, file);
    if (damage) damaged = addDamage(damaged, file, damage);
  }
  return damaged;
}

export function addDamage(input: Input, target: SimulatedFile, damage: Damage): Input {
  const files = input.files.map((file) =>
    file === target ? { ...file, damage: [...(file.damage ?? []), damage] } : file,
  );
  return { ...input, files };
}

/** Returns damage that changes the file, or undefined. */
function drawDamage(random: Random, file: SimulatedFile): Damage | undefined {
  const { bytes: content } = file;
  const kind = random.pick([
    'zeroed',
    'zeroed',
    'stale',
    'stale',
    'flipped',
    'flipped',
    'cut',
    'missing',
  ] as const);
  const isAtEnd = file.kind === 'segment' && random.chance(0.3);
  const at = content.length - 1 - random.below(Math.min(content.length, isAtEnd ? 1000 : Infinity));
  const size = random.pick([SECTOR_SIZE, PAGE_SIZE]);
  const offset = at - (at % size);
  if (kind === 'missing' && file.path !== '') return { kind, offset: 0, bytes: NO_BYTES };
  if (kind === 'cut') return { kind, offset: random.pick([at, offset]), bytes: NO_BYTES };
  if (kind === 'stale' && !file.records) return drawStale(random, file, size);
  if (kind === 'flipped') {
    // Most bytes of a database are unused zeros.
    let used = at;
    for (let i = 0; i < 8 && content[used] === 0; i++) used = random.below(content.length);
    return { kind, offset: used, bytes: Uint8Array.of(content[used]! ^ (1 << random.below(8))) };
  }
  // The earlier content of a WAL sector ends with a whole record.
  const start =
    kind === 'stale' ? Math.max(offset, file.records!.find(({ end }) => end > at)!.start) : offset;
  const end = Math.min(
    content.length,
    offset + size * (kind === 'stale' ? 1 : random.pick([1, 1, 1, 4, 1000])),
  );
  const bytes = new Uint8Array(end - start);
  if (content.subarray(start, end).equals(bytes)) return undefined;
  return { kind: kind === 'stale' ? kind : 'zeroed', offset: start, bytes };
}

/** Returns a lost write: a page or sector with the content that it had before its last change. */
export function drawStale(random: Random, file: SimulatedFile, size: number): Damage | undefined {
  const { bytes: content, earlier = [] } = file;
  const choices: Damage[] = [];
  for (let offset = 0; offset + size <= content.length; offset += size) {
    const now = content.subarray(offset, offset + size);
    const bytes = earlier.map((old) => old.subarray(offset, offset + size)).find((old) => !old.equals(now));
    if (bytes?.length === size) choices.push({ kind: 'stale', offset, bytes });
  }
  return choices.length > 0 ? random.pick(choices) : undefined;
}

/** Like {@link withDamage}, but prefers a stale leaf that leaves the tree valid, so that only its content is wrong. */
export function withHiddenDamage(random: Random, input: Input): Input {
  const file = input.files[0]!;
  const choices = file.kind === 'database' && random.chance(0.7) ? earlierLeaves(file) : [];
  return choices.length > 0 ? addDamage(input, file, random.pick(choices)) : withDamage(random, input);
}

/** Returns the earlier versions of the leaves of the live tree, each as if bbolt had written it to the same page. */
function earlierLeaves({ bytes: content, earlier = [] }: SimulatedFile): Damage[] {
  const old = earlier.flatMap(leavesOf);
  return leavesOf(content).flatMap((leaf) =>
    old
      .filter(({ bucket, first, last }) => bucket === leaf.bucket && leaf.first <= first && last < leaf.next)
      .map(({ page }) => Buffer.concat([leaf.page.subarray(0, PAGE_ID_SIZE), page.subarray(PAGE_ID_SIZE)]))
      .filter((bytes) => !bytes.equals(leaf.page))
      .map((bytes): Damage => ({ kind: 'stale', offset: leaf.offset, bytes })),
  );
}

/** A leaf of one page. Its first and last key, and the first key of the next leaf, are `latin1`. */
interface Leaf {
  bucket: string;
  offset: number;
  page: Buffer;
  first: string;
  last: string;
  next: string;
}

function leavesOf(content: Buffer): Leaf[] {
  const bolt = new BoltFile(new MemorySource(content));
  const found: Leaf[] = [];
  for (const bucket of bolt.buckets()) {
    const leaves = bolt.leaves(bucket);
    let previous: Leaf | undefined;
    for (let leaf = leaves.next(); leaf && !leaf.isInline && leaf.count > 0; leaf = leaves.next()) {
      const { offset, overflow, count } = leaf;
      const [first, last] = [latin1(leaf.key(0)), latin1(leaf.key(count - 1))];
      if (previous) previous.next = first;
      const page = content.subarray(offset, offset + PAGE_SIZE);
      previous = { bucket: bucket.label, offset, page, first, last, next: '\xff' };
      if (overflow === 0) found.push(previous);
    }
  }
  return found;
}
