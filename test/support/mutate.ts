/**
 * Seeded damage. An {@link Edit} is plain data, so a failing test prints one that can be pasted into a table of
 * regression cases.
 */

const TWO_32 = 2 ** 32;

/** A small seeded random number generator. */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  /** Mulberry32. */
  u32(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let mixed = this.#state;
    mixed = Math.imul(mixed ^ (mixed >>> 15), mixed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return (mixed ^ (mixed >>> 14)) >>> 0;
  }

  /** Returns an integer from 0 to `limit` − 1. */
  below(limit: number): number {
    return Math.floor((this.u32() / TWO_32) * limit);
  }

  chance(probability: number): boolean {
    return this.u32() < probability * TWO_32;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  bytes(count: number): Uint8Array {
    return Uint8Array.from({ length: count }, () => this.below(256));
  }
}

/** Returns a generator for one mutation that is independent of earlier mutations. */
export function randomFor(seed: number, ...path: readonly number[]): Random {
  let mixed = seed;
  for (const step of path) mixed = new Random(mixed ^ Math.imul(step + 1, 0x9e3779b1)).u32();
  return new Random(mixed);
}

/** Bytes to write at an offset. */
interface Patch {
  offset: number;
  bytes: Uint8Array;
}

export interface Edit {
  /** Human-readable description of the damage. */
  what: string;
  patches: readonly Patch[];
  /** Size to which the file is truncated after patching. */
  size?: number;
}

/** Returns a copy of `bytes` with the edit applied. */
export function damage(bytes: Uint8Array, edit: Edit): Uint8Array {
  // `Buffer.slice` would share memory with the original.
  const copy = new Uint8Array(bytes);
  for (const { offset, bytes: patch } of edit.patches) copy.set(patch, offset);
  return edit.size === undefined ? copy : copy.subarray(0, edit.size);
}

/** Returns a one-line description of the whole edit. */
export function describeEdit({ what, patches, size }: Edit): string {
  const parts = patches.map(({ offset, bytes }) => {
    const isZero = bytes.length > 32 && bytes.every((byte) => byte === 0);
    return `${offset}: ${isZero ? `${bytes.length} zeros` : Buffer.from(bytes).toString('hex')}`;
  });
  if (size !== undefined) parts.push(`cut at ${size}`);
  return `${what} { ${parts.join(', ')} }`;
}

/** Returns the offsets of the bytes that the edit changes, ignoring truncation. */
export function changedOffsets(bytes: Uint8Array, edit: Edit): number[] {
  const changed = new Set<number>();
  const after = edit.patches.length > 1 ? damage(bytes, { ...edit, size: bytes.length }) : undefined;
  for (const { offset, bytes: patch } of edit.patches) {
    for (let i = 0; i < patch.length; i++) {
      if ((after ? after[offset + i] : patch[i]) !== bytes[offset + i]) changed.add(offset + i);
    }
  }
  return [...changed];
}

/** Byte range `[start, end)` of a file. */
export interface Run {
  start: number;
  end: number;
}

export function flipBit(random: Random, bytes: Uint8Array, within: Run): Edit {
  const offset = within.start + random.below(within.end - within.start);
  const bit = random.below(8);
  return {
    what: `flip bit ${bit}`,
    patches: [{ offset, bytes: Uint8Array.of(bytes[offset]! ^ (1 << bit)) }],
  };
}

export function cut(random: Random, within: Run): Edit {
  return { what: 'cut', patches: [], size: within.start + random.below(within.end - within.start) };
}

/** Zeroes a random aligned unit of `unitSize` bytes. */
export function zeroUnit(random: Random, size: number, unitSize: number): Edit {
  const offset = random.below(Math.ceil(size / unitSize)) * unitSize;
  const length = Math.min(unitSize, size - offset);
  return { what: `zero ${unitSize}`, patches: [{ offset, bytes: new Uint8Array(length) }] };
}

export function swapUnits(random: Random, bytes: Uint8Array, unitSize: number): Edit {
  const count = Math.floor(bytes.length / unitSize);
  const a = random.below(count) * unitSize;
  const b = random.below(count) * unitSize;
  return {
    what: `swap ${unitSize}`,
    patches: [
      { offset: a, bytes: bytes.slice(b, b + unitSize) },
      { offset: b, bytes: bytes.slice(a, a + unitSize) },
    ],
  };
}

/** Changes a field: flips a bit, sets it to zero or all ones, adds or subtracts one, or randomizes it. */
export function changeField(random: Random, bytes: Uint8Array, field: Run): Edit {
  const old = bytes.slice(field.start, field.end);
  const last = old.length - 1;
  const low = random.chance(0.5) ? 0 : last;
  const variants: Array<() => Uint8Array> = [
    () => old.with(low, old[low]! ^ (1 << random.below(8))),
    () => old.with(random.below(old.length), random.below(256)),
    () => old.with(low, (old[low]! + 1) & 0xff),
    () => old.with(low, (old[low]! + 255) & 0xff),
    () => new Uint8Array(old.length),
    () => new Uint8Array(old.length).fill(0xff),
    () => random.bytes(old.length),
  ];
  return { what: 'change field', patches: [{ offset: field.start, bytes: random.pick(variants)() }] };
}
