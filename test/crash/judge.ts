/**
 * Checks the world after an operation. It must be in the old state, the new state, or an intermediate state that a kill
 * may leave. All databases must be undamaged, and only known temporary files may remain.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import type { Disk } from '../../src/base/fs/disk.ts';
import { MemorySource } from '../../src/base/fs/source.ts';
import { RefusedError } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { readMetas } from '../../src/format/bolt/meta.ts';
import { type DiskCall, faultyDisk, hastyDisk } from '../support/faulty-disk.ts';
import { type Case, usedSizeOf } from './case.ts';
import {
  contentOf,
  describeEntry,
  differences,
  isSameTree,
  isWithin,
  plantTree,
  readTree,
  type Tree,
} from './tree.ts';

/**
 * Names that a kill may leave behind: our hidden temporary files, files that etcd removes (`db.tmp.*`, `tmp*` in
 * snap/), and files that it ignores (`*.tmp` in the WAL directory).
 */
const LEFTOVERS = [
  /(?:^|\/)\.[^/]+\.etcdkit-\d+-[0-9a-f]{8}$/,
  /\/snap\/db\.tmp\.[^/]+$/,
  /\/snap\/tmp\.etcdkit-[^/]+$/,
  /\/etcdkit-[^/]+\.tmp$/,
];

export interface Judgement {
  /** Number of committed units. 0 is the old state. */
  stage: number;
  /** Topmost paths that are not part of the state. */
  leftovers: string[];
}

/** One case with its old state, its new state, and the operations between them. */
export class CrashCase {
  readonly case: Case;
  readonly before: Tree;
  readonly after: Tree;
  /** File operations of a run without faults. */
  readonly calls: readonly DiskCall[];
  /**
   * Paths that are committed by separate renames, links or transactions, in order. A kill between two leaves an
   * intermediate state.
   */
  readonly units: readonly string[];
  readonly #scratch: string;
  readonly #verdicts = new Map<string, string>();

  private constructor(
    scratch: string,
    of: Case,
    states: Pick<CrashCase, 'before' | 'after' | 'calls' | 'units'>,
  ) {
    this.#scratch = scratch;
    this.case = of;
    this.before = states.before;
    this.after = states.after;
    this.calls = states.calls;
    this.units = states.units;
  }

  /** Runs the operation once without faults and records its result. */
  static async of(scratch: string, of: Case): Promise<CrashCase> {
    const before = await of.before();
    const root = plant(scratch, before);
    const calls: DiskCall[] = [];
    const disk = faultyDisk(undefined, { onCall: (call) => calls.push(call) });
    await of.run(root, plainContext({ disk }));
    const after = readTree(root);
    const isFinal = (to: string): boolean => after.has(relative(root, to)) && !before.has(relative(root, to));
    const placings = calls.filter(
      ({ operation, to }) => operation === 'rename' || (operation === 'link' && isFinal(to!)),
    );
    const units = [...placings.map(({ to }) => relative(root, to!)), ...(of.edited ? [of.edited] : [])];
    const crashCase = new CrashCase(scratch, of, { before, after, calls, units });
    assert.ok(crashCase.units.length > 0, 'the operation changes something');
    const judgement = await crashCase.judge(root);
    assert.deepEqual(judgement, { stage: crashCase.units.length, leftovers: [] });
    rmSync(root, { recursive: true });
    return crashCase;
  }

  /** Creates a fresh copy of the old state and returns its root. */
  plant(): string {
    return plant(this.#scratch, this.before);
  }

  run(root: string, disk: Disk): Promise<unknown> {
    return this.case.run(root, plainContext({ disk }));
  }

  /** Repeats the operation after a kill or a fault, and asserts that it reaches the new state. */
  async runAgain(root: string, { stage }: Judgement): Promise<void> {
    const run = (): Promise<unknown> => this.run(root, hastyDisk());
    const { isRefusedOnceDone, inTheWay, versions } = this.case;
    if (stage === this.units.length && isRefusedOnceDone) await assert.rejects(run, RefusedError);
    else if (stage > 0 && inTheWay) {
      await assert.rejects(run, RefusedError);
      for (const path of inTheWay) rmSync(join(root, path), { recursive: true, force: true });
      await run();
    } else await run();
    const second = await this.judge(root);
    assert.equal(second.stage, this.units.length, 'after a second run');
    // A migration also removes the files that the first run left.
    if (versions) assert.deepEqual(second.leftovers, [], 'after a second run');
  }

  /** Asserts the invariants that hold at all times. */
  assertPresent(root: string): void {
    const { swapped } = this.case;
    if (swapped !== undefined) assert.ok(existsSync(join(root, swapped)), `${swapped} is absent`);
  }

  /** Asserts that the world is in a valid state and undamaged. */
  async judge(root: string): Promise<Judgement> {
    this.assertPresent(root);
    return this.judgeTree(readTree(root), root);
  }

  /** Like `judge`, for a tree that need not be on disk yet. */
  async judgeTree(full: Tree, root?: string): Promise<Judgement> {
    const { state, leftovers } = withoutLeftovers(full, this.after);
    const stage = this.#stageOf(this.#withMovedMeta(withoutUncommitted(state, this.case, this.before)));
    const { edited } = this.case;
    const editedFile = edited === undefined ? [] : [describeEntry(state.get(edited))];
    const key = [stage, ...editedFile, ...leftovers.map(kindOf)].join('\n');
    let verdict = this.#verdicts.get(key);
    if (verdict === undefined) {
      const planted = root ?? plant(this.#scratch, full);
      verdict = await this.#verifyAll(planted, stage);
      if (root === undefined) rmSync(planted, { recursive: true });
      this.#verdicts.set(key, verdict);
    }
    assert.equal(verdict, '', `stage ${stage}, ${leftovers.join(', ')}`);
    return { stage, leftovers };
  }

  /** Returns the state with the new database, if that lacks only its last write, which moves the older meta page. */
  #withMovedMeta(state: Tree): Tree {
    const { edited } = this.case;
    if (edited === undefined) return state;
    const [old, now, final] = [this.before, state, this.after].map((tree) => tree.get(edited)!.content!);
    const { page, pageSize } = readMetas(new MemorySource(old!.bytes)).live;
    const committed = Uint8Array.from(final!.bytes);
    committed.set(old!.bytes.subarray(page * pageSize, (page + 1) * pageSize), page * pageSize);
    const isCommitted = now!.sizeBytes === final!.sizeBytes && Buffer.compare(now!.bytes, committed) === 0;
    return isCommitted ? new Map(state).set(edited, { ...state.get(edited)!, content: final! }) : state;
  }

  #stageOf(state: Tree): number {
    for (let stage = 0; stage <= this.units.length; stage++) {
      if (isSameTree(state, this.#expectedAt(stage))) return stage;
    }
    const fromOld = differences(state, this.before);
    const fromNew = differences(state, this.after);
    const message = `neither old nor new:\n  to the old state ${fromOld.join('\n    ')}\n  to the new ${fromNew.join('\n    ')}`;
    throw new assert.AssertionError({ message });
  }

  /** Returns the expected tree: the new state for committed units, and the old state elsewhere. */
  #expectedAt(stage: number): Tree {
    const isNew = (path: string): boolean => this.units.slice(0, stage).some((unit) => isWithin(path, unit));
    const old = [...this.before].filter(([path]) => !isNew(path));
    return new Map([...old, ...[...this.after].filter(([path]) => isNew(path))]);
  }

  /** Verifies all databases and directories. The result is empty if they are undamaged. */
  async #verifyAll(root: string, stage: number): Promise<string> {
    const problems: string[] = [];
    for (const { path, walDir } of this.case.checked) {
      const isThere =
        existsSync(join(root, path, 'member')) ||
        statSync(join(root, path), { throwIfNoEntry: false })?.isFile();
      if (!isThere) continue;
      const report = await verifySnapshot(
        join(root, path),
        walDir === undefined ? {} : { walDir: join(root, walDir) },
        plainContext(),
      );
      if (!report.verdict.startsWith('GOOD'))
        problems.push(`${path} is ${report.verdict}: ${report.findings[0]?.message}`);
      const version = stage < this.units.length ? this.case.versions?.from : this.case.versions?.to;
      const start = report.starts.find((one) => one.version === version);
      if (version !== undefined && (!start || start.obstacle))
        problems.push(`etcd ${version} does not start: ${start?.obstacle}`);
    }
    return problems.join('\n');
  }
}

function plant(scratch: string, tree: Tree): string {
  mkdirSync(scratch, { recursive: true });
  const root = mkdtempSync(join(scratch, 'world-'));
  plantTree(root, tree);
  return root;
}

/** Returns the state with the old database, if that differs only behind its high-water mark, where no reader looks. */
export function withoutUncommitted(state: Tree, { edited }: Case, before: Tree): Tree {
  if (edited === undefined) return state;
  const [old, now] = [before.get(edited)!, state.get(edited)!];
  const size = usedSizeOf(old.content!);
  const [a, b] = [old, now].map(({ content }) => contentOf(content!.bytes, size).bytes);
  const isOld = now.content!.sizeBytes >= size && Buffer.compare(a!, b!) === 0;
  return isOld ? new Map(state).set(edited, { ...now, content: old.content }) : state;
}

/** Separates leftover files from the state. Fails on leftovers that would never be cleaned up. */
function withoutLeftovers(full: Tree, after: Tree): { state: Tree; leftovers: string[] } {
  const leftovers: string[] = [];
  const state: Tree = new Map();
  for (const [path, entry] of full) {
    if (leftovers.some((leftover) => isWithin(path, leftover))) continue;
    if (!after.has(path) && LEFTOVERS.some((pattern) => pattern.test(path))) leftovers.push(path);
    else state.set(path, entry);
  }
  return { state, leftovers };
}

/** Returns the number of open file descriptors, or 0 if the system does not report it. */
export function openDescriptors(): number {
  return existsSync('/proc/self/fd') ? readdirSync('/proc/self/fd').length : 0;
}

/** Returns a leftover's name without its random parts. */
export function kindOf(leftover: string): string {
  return basename(leftover)
    .replace(/-\d+-[0-9a-f]{8}(?=\.|$)/, '')
    .replace(/\d{2,}/, '#');
}
