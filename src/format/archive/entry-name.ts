/** Checks that entry names are safe to create on any operating system. */

const NAME_LENGTH_MAX = 1024;
const SEGMENT_BYTES_MAX = 255;
/** Maximum directory depth of a name. It limits memory use, because every parent of every entry is recorded. */
const DEPTH_MAX = 64;
// oxlint-disable-next-line no-control-regex
const CONTROL = /[\u0000-\u001f\u007f-\u009f]/;
/** A decoder puts this character in place of invalid bytes. */
const REPLACEMENT = '\ufffd';
const DRIVE = /^[A-Za-z]:/;

/** Checks of a name, in the order in which they run. */
const PROBLEMS: ReadonlyArray<[is: (name: string) => boolean, problem: string]> = [
  [(name) => name.length > NAME_LENGTH_MAX, `its name is too long, above ${NAME_LENGTH_MAX} characters`],
  [(name) => name.split('/').length > DEPTH_MAX, `its path is too deep, above ${DEPTH_MAX} levels`],
  [(name) => CONTROL.test(name), 'its name has control characters'],
  [(name) => name.includes('\\'), 'its name has a backslash, which is a separator on some systems'],
  [(name) => DRIVE.test(name), 'its path names a drive'],
  [(name) => name.split('/').includes('..'), 'its path leads out of the archive'],
  [
    (name) => name.split('/').some((segment) => Buffer.byteLength(segment) > SEGMENT_BYTES_MAX),
    `its name is too long, above ${SEGMENT_BYTES_MAX} bytes in one part`,
  ],
];

/** Returns why `name` is unsafe, or undefined if it is safe. */
export function problemOfName(name: string): string | undefined {
  return PROBLEMS.find(([is]) => is(name))?.[1];
}

/** Normalizes a name: `./a//b/` and `/a/b` become `a/b`, and the archive's root becomes empty. */
export function normalName(name: string): string {
  return name
    .split('/')
    .filter((segment) => segment !== '' && segment !== '.')
    .join('/');
}

/** The folder of a bundle that holds the files of `backup --include`. */
export const INCLUDED_DIRECTORY = 'included-files';

export const isIncludedFile = (name: string): boolean => `/${name}`.includes(`/${INCLUDED_DIRECTORY}/`);

/** Returns the name of a compressed file without its `.gz`. */
export function nameWithin(name: string): string {
  return name.replace(/(?<=[^/])\.gz$/i, '');
}

/** The file names seen so far. Names that differ only in case collide, as they do on many file systems. */
export class EntryNames {
  /** Maps the lowercased, Unicode-normalized name of each part to its exact name. */
  readonly #parts = new Map<string, string>();
  readonly #entries = new Set<string>();
  readonly #directories = new Set<string>();

  /** Returns whether an entry of exactly this normalized name was added. */
  has(entryName: string): boolean {
    return this.#entries.has(entryName);
  }

  /** Returns the name of the earlier part that collides with `name`. */
  collisionOf(name: string): string | undefined {
    return this.#parts.get(fold(name));
  }

  /**
   * Records a file and returns undefined, or returns the reason why the file cannot be unpacked. `partName` differs
   * from `entryName` if the entry is itself compressed.
   */
  add({ entryName, partName }: { entryName: string; partName: string }): string | undefined {
    const folded = fold(partName);
    const earlier = this.#parts.get(folded);
    if (earlier !== undefined && entryName.includes(REPLACEMENT))
      return 'its name is not UTF-8, and reads like that of an earlier file';
    if (earlier === partName && this.has(entryName)) return undefined;
    if (earlier !== undefined) return 'the archive has a file of that name already';
    if (this.#directories.has(folded)) return 'the archive has a directory of that name already';
    const parents: string[] = [];
    for (let at = folded.indexOf('/'); at !== -1; at = folded.indexOf('/', at + 1))
      parents.push(folded.slice(0, at));
    if (parents.some((parent) => this.#parts.has(parent))) return 'one of its parent directories is a file';
    this.#parts.set(folded, partName);
    this.#entries.add(entryName);
    for (const parent of parents) this.#directories.add(parent);
    return undefined;
  }
}

const fold = (name: string): string => name.normalize('NFC').toLowerCase();
