/**
 * Damaged bbolt files as in `fixtures/bbolt/make-corruptions.py`, with the output of `bbolt check` for each. In the
 * original file, leaves 4 and 5 are the first two children of branch 48, and the freelist is page 50.
 */
import { gunzipSync } from 'node:zlib';
import { bytesAt, u16At, u32At, u64At } from './damage.ts';
import { readFixture } from './fixtures.ts';
import { damage } from './mutate.ts';

type Patch = ReturnType<typeof u16At>;

const PAGE = 4096;
const LEAF = 4 * PAGE;
const BRANCH = 48 * PAGE;
const FREELIST = 50 * PAGE;

const sound = Uint8Array.from(gunzipSync(readFixture('bbolt/smallfl.db.gz')));
const view = new DataView(sound.buffer);

/** Returns the file offset of an element's key in the first leaf. */
const keyAt = (index: number): number =>
  LEAF + 16 * (index + 1) + view.getUint32(LEAF + 16 * (index + 1) + 4, true);
const KEY_SIZE = view.getUint32(LEAF + 16 + 8, true);
const key = (index: number): Uint8Array => sound.subarray(keyAt(index), keyAt(index) + KEY_SIZE);
const lastKey = view.getUint16(LEAF + 10, true) - 1;

const freeIds = Array.from({ length: view.getUint16(FREELIST + 10, true) }, (_, i) =>
  Number(view.getBigUint64(FREELIST + 16 + 8 * i, true)),
);
const freelist = (ids: readonly number[]): Patch[] => [
  u16At(FREELIST + 10, ids.length),
  ...ids.toSorted((a, b) => a - b).map((id, i) => u64At(FREELIST + 16 + 8 * i, id)),
];

/** Patches by their names in `fixtures/expected/bbolt-check-corruptions.txt`. */
const PATCHES: Readonly<Record<string, Patch[]>> = {
  'free id removed': freelist(freeIds.slice(1)),
  'reachable in freelist': freelist([...freeIds, 4]),
  'dup in freelist': freelist([...freeIds, freeIds[0]!]),
  'swap leaf keys': [bytesAt(keyAt(0), key(1)), bytesAt(keyAt(1), key(0))],
  'dup leaf keys': [bytesAt(keyAt(1), key(0))],
  'first key below parent': [bytesAt(keyAt(0), 'a')],
  'last key above next': [bytesAt(keyAt(lastKey), 'z')],
  'branch dup child': [u64At(BRANCH + 16 + 16 + 8, 4)],
  'leaf flags 0': [u16At(LEAF + 8, 0)],
  'leaf flags freelist': [u16At(LEAF + 8, 0x10)],
  'leaf id wrong': [u64At(LEAF, 999)],
  'branch child out of file': [u64At(BRANCH + 16 + 8, 200_000)],
  'meta0 bad (no cksum)': [u64At(16 + 48, 999)],
  'meta0 magic bad': [bytesAt(16, Uint8Array.of(sound[16]! ^ 1))],
  'leaf overflow 3': [u32At(LEAF + 12, 3)],
};

export interface Corruption {
  name: string;
  bytes: Uint8Array;
  /** Output lines of `bbolt check`, without panic messages. */
  expected: string[];
}

export function corruptions(): Corruption[] {
  const lines = readFixture('expected/bbolt-check-corruptions.txt').toString().split('\n');
  return Object.entries(PATCHES).map(([name, patches]) => {
    const said = lines.find((line) => line.startsWith(`## ${name} rc `));
    if (!said) throw new TypeError(`nothing is expected of ${name}`);
    return {
      name,
      bytes: damage(sound, { what: name, patches }),
      expected: said
        .replace(/^## .* rc \d /, '')
        .split(' | ')
        .filter(isFinding)
        .map(withoutPanic),
    };
  });
}

/** Reports whether a line of `bbolt check` describes damage, as opposed to an error count or a panic. */
export function isFinding(line: string): boolean {
  return /^(page \d|key\[|the first key|unexpected page type|panic: assertion failed)/.test(line);
}

/** Removes the `panic: ` prefix from a line. */
export function withoutPanic(line: string): string {
  return line.replace(/^panic: /, '');
}
