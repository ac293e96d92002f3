/**
 * The possible disk states after a power cut: the operations of a run, replayed on the old state without some of those
 * that were not yet durable.
 *
 * The model assumes only the guarantees of POSIX, although some file systems give more:
 * - Writes and truncations are durable once the file is synced. Until then, each write may independently be lost,
 *   zeroed or half written.
 * - Creating, renaming, linking or removing a name is durable once its directory is synced. Until then, any number
 *   of the latest changes to a directory may be lost, but a change never survives without the earlier ones.
 *   Directories are independent of each other.
 * - Owner and mode are durable once the file or directory itself was synced.
 *
 * With luck of its own for sectors, what a file holds is not decided write by write but sector by sector: see
 * `sector-cut.ts`.
 *
 * Not modelled: sectors torn inside what was durable before and is not written to, disks that lie about a sync,
 * reordering of changes to one directory.
 */
import { basename, dirname, relative } from 'node:path';
import { ToolError } from '../../src/errors.ts';
import type { DiskCall } from '../support/faulty-disk.ts';
import type { Random } from '../support/mutate.ts';
import { type DataChange, landSectors, type SectorLuck } from './sector-cut.ts';
import { contentOf, isWithin, type Tree } from './tree.ts';

/** Outcome of one unsynced write. */
export type Fate = 'lost' | 'zeros' | 'half' | 'whole';

/** Decides which unsynced changes survive. */
export interface SurvivalRule {
  /** Returns how many of a directory's `count` unsynced name changes survive. */
  names(count: number): number;
  write(): Fate;
  /** Returns whether owner and mode survive. */
  attributes(): boolean;
  /** Per-sector model for data, used instead of `write`. */
  sectors?: SectorLuck;
}

/** The extreme outcomes. All others lie between them. */
export const EXTREMES: ReadonlyArray<[name: string, luck: SurvivalRule]> = [
  ['all lost', { names: () => 0, write: () => 'lost', attributes: () => false }],
  ['names without data', { names: (count) => count, write: () => 'lost', attributes: () => true }],
  ['zeros for data', { names: (count) => count, write: () => 'zeros', attributes: () => true }],
  ['data without names', { names: () => 0, write: () => 'whole', attributes: () => true }],
  [
    'names and data without owners',
    { names: (count) => count, write: () => 'whole', attributes: () => false },
  ],
];

export function randomSurvival(random: Random): SurvivalRule {
  return {
    names: (count) => random.below(count + 1),
    write: () => random.pick(['lost', 'zeros', 'half', 'whole']),
    attributes: () => random.chance(0.5),
  };
}

interface Inode {
  mode: number;
  uid: number;
  gid: number;
  /** Content of a file. */
  pieces?: Array<{ at: number; bytes: Uint8Array }>;
  sizeBytes: number;
}

/** A change, and the object that must be synced to make it durable. */
interface Change {
  kind: 'name' | 'data' | 'attributes';
  /** The directory's path, or the inode. */
  of: string | Inode;
  isDurable: boolean;
  data?: DataChange;
  apply(names: Map<string, Inode>, fate: Fate): void;
}

/** Returns the tree after a power failure. Paths in `calls` are made relative to `root`. */
export function stateAfterCut(
  before: Tree,
  calls: readonly DiskCall[],
  root: string,
  luck: SurvivalRule,
): Tree {
  const names = new Map<string, Inode>();
  for (const [path, { mode, uid, gid, content }] of before) {
    const file = content && { pieces: [{ at: 0, bytes: content.bytes }] };
    names.set(path, { mode, uid, gid, sizeBytes: content?.sizeBytes ?? 0, ...file });
  }
  const changes = new Recorder(names, root).record(calls);
  const survivors = new Map<string | Inode, number>();
  for (const change of changes) {
    if (change.kind !== 'name' || change.isDurable || survivors.has(change.of)) continue;
    const pending = changes.filter(
      (other) => other.kind === 'name' && other.of === change.of && !other.isDurable,
    );
    survivors.set(change.of, luck.names(pending.length));
  }
  const unsynced = new Map<Inode, DataChange[]>();
  for (const change of changes) {
    if (change.isDurable) change.apply(names, 'whole');
    else if (luck.sectors && change.data) {
      const inode = change.of as Inode;
      unsynced.set(inode, [...(unsynced.get(inode) ?? []), change.data]);
    } else if (change.kind === 'data') change.apply(names, luck.write());
    else if (change.kind === 'attributes') {
      if (luck.attributes()) change.apply(names, 'whole');
    } else {
      const left = survivors.get(change.of)!;
      survivors.set(change.of, left - 1);
      if (left > 0) change.apply(names, 'whole');
    }
  }
  for (const [inode, data] of unsynced) {
    const content = { bytes: laidOut(inode.pieces!, inode.sizeBytes), sizeBytes: inode.sizeBytes };
    const { pieces, sizeBytes } = landSectors(content, data, luck.sectors!);
    inode.pieces!.push(...pieces);
    inode.sizeBytes = sizeBytes;
  }
  return treeOf(names);
}

/** Tracks descriptors and names through a run, and records the change that each operation makes. */
class Recorder {
  readonly #root: string;
  /** Names as the running process sees them. */
  readonly #names: Map<string, Inode>;
  readonly #descriptors = new Map<number, Inode>();
  readonly #changes: Change[] = [];

  constructor(names: ReadonlyMap<string, Inode>, root: string) {
    this.#names = new Map(names);
    this.#root = root;
  }

  record(calls: readonly DiskCall[]): Change[] {
    for (const call of calls) this.#take(call);
    return this.#changes;
  }

  #take(call: DiskCall): void {
    const path = relative(this.#root, call.path);
    const to = call.to === undefined ? '' : relative(this.#root, call.to);
    switch (call.operation) {
      case 'create':
      case 'makeDirectory':
        this.#make(path, call);
        break;
      case 'openForUpdate':
        this.#descriptors.set(call.fd!, this.#inodeAt(path));
        break;
      case 'rename':
        this.#name(dirname(to), (names) => move(names, path, to));
        break;
      case 'link':
        this.#name(dirname(to), (names) => copy(names, path, to));
        break;
      case 'remove':
      case 'removeDirectory':
        this.#name(dirname(path), (names) => names.delete(path));
        break;
      case 'write':
      case 'startCopy':
        this.#write(this.#descriptors.get(call.fd!)!, call.bytes!, call.position!);
        break;
      case 'truncate':
        this.#truncate(this.#descriptors.get(call.fd!)!, call.sizeBytes!);
        break;
      case 'setOwner':
      case 'setMode':
        this.#attributes(this.#inodeAt(path), call.owner ?? { mode: call.mode! });
        break;
      case 'sync':
        this.#settle((change) => change.of === this.#descriptors.get(call.fd!));
        break;
      case 'syncDirectory':
        this.#settle((change) => change.of === (path || '.') || change.of === this.#names.get(path));
        break;
      default:
    }
  }

  #inodeAt(path: string): Inode {
    return this.#names.get(path)!;
  }

  #make(path: string, { operation, mode, fd }: DiskCall): void {
    const isFile = operation === 'create';
    const owner = { uid: process.getuid!(), gid: process.getgid!() };
    const inode: Inode = {
      mode: mode! & ~process.umask(),
      ...owner,
      sizeBytes: 0,
      ...(isFile ? { pieces: [] } : {}),
    };
    if (fd !== undefined) this.#descriptors.set(fd, inode);
    this.#name(dirname(path), (names) => names.set(path, inode));
  }

  #name(directory: string, apply: (names: Map<string, Inode>) => void): void {
    apply(this.#names);
    this.#changes.push({ kind: 'name', of: directory, isDurable: false, apply });
  }

  #write(inode: Inode, bytes: Uint8Array, at: number): void {
    const apply = (_: unknown, fate: Fate): void => {
      if (fate === 'lost') return;
      const length = fate === 'half' ? bytes.length >> 1 : bytes.length;
      const landed = fate === 'zeros' ? new Uint8Array(length) : bytes.subarray(0, length);
      inode.pieces!.push({ at, bytes: landed });
      inode.sizeBytes = Math.max(inode.sizeBytes, at + length);
    };
    this.#changes.push({ kind: 'data', of: inode, isDurable: false, data: { at, bytes }, apply });
  }

  #truncate(inode: Inode, sizeBytes: number): void {
    const apply = (_: unknown, fate: Fate): void => {
      if (fate !== 'lost') inode.sizeBytes = sizeBytes;
    };
    this.#changes.push({ kind: 'data', of: inode, isDurable: false, data: { sizeBytes }, apply });
  }

  #attributes(inode: Inode, attributes: Partial<Inode>): void {
    const apply = (): void => void Object.assign(inode, attributes);
    this.#changes.push({ kind: 'attributes', of: inode, isDurable: false, apply });
  }

  #settle(isMeant: (change: Change) => boolean): void {
    for (const change of this.#changes) if (isMeant(change)) change.isDurable = true;
  }
}

/** Moves a path and its descendants. Skips a path whose own directory entry was lost. */
function move(names: Map<string, Inode>, from: string, to: string): void {
  for (const path of copy(names, from, to)) names.delete(path);
}

/** Copies a path and its descendants, and returns the names that existed. */
function copy(names: Map<string, Inode>, from: string, to: string): string[] {
  const meant = [...names].filter(([path]) => isWithin(path, from));
  for (const [path, inode] of meant) names.set(to + path.slice(from.length), inode);
  return meant.map(([path]) => path);
}

/** Builds a tree, omitting paths whose parent directory is missing. */
function treeOf(names: ReadonlyMap<string, Inode>): Tree {
  const tree: Tree = new Map();
  for (const path of [...names.keys()].sort()) {
    const parent = dirname(path);
    if (parent !== '.' && !tree.has(parent)) continue;
    const { mode, uid, gid, pieces, sizeBytes } = names.get(path)!;
    tree.set(path, { mode, uid, gid, content: pieces && contentOf(laidOut(pieces, sizeBytes), sizeBytes) });
  }
  return tree;
}

function laidOut(pieces: ReadonlyArray<{ at: number; bytes: Uint8Array }>, sizeBytes: number): Uint8Array {
  const end = Math.max(0, ...pieces.map(({ at, bytes }) => at + bytes.length));
  const whole = new Uint8Array(end);
  for (const { at, bytes } of pieces) whole.set(bytes, at);
  return whole.subarray(0, Math.min(end, sizeBytes));
}

/** Describes a call for messages, as in `sync of db.tmp.1`. */
export function describeCall({ number, operation, path }: DiskCall): string {
  return `${number} ${operation} of ${basename(path)}`;
}

/** Returns why an image was rejected, including the underlying causes. */
export function failureText(error: unknown): string {
  if (!(error instanceof ToolError)) return String(error);
  const behind = error.cause === undefined ? '' : `; because of ${failureText(error.cause)}`;
  return `${error.code}: ${error.message}${behind}`;
}
