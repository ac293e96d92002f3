/** The safety guarantees that all writing commands share. A new case must meet each one, or be exempted by name. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { appendFileSync, closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import type { Disk } from '../../src/base/fs/disk.ts';
import { isLockedByOther, lockExclusive } from '../../src/base/fs/lock.ts';
import { ToolError } from '../../src/errors.ts';
import { TRAILER_SIZE } from '../../src/format/backup/trailer.ts';
import { plainContext } from '../../src/context.ts';
import { type DiskCall, faultyDisk, hastyDisk } from '../support/faulty-disk.ts';
import { scratch } from '../support/scratch.ts';
import { isFull } from '../support/tier.ts';
import { type Case, TIMEOUT_MS } from './case.ts';
import { CASES } from './cases.ts';
import { withoutUncommitted } from './judge.ts';
import { differences, isWithin, plantTree, readTree, type Tree } from './tree.ts';

/** An undisturbed run. */
interface Reference {
  before: Tree;
  /** Entries that the run has added. */
  added: Tree;
  /** The writes, in order. */
  written: Array<{ path: string; isTrailer: boolean }>;
}

const PAGE_SIZE = 4096;
const references = new Map<Case, Reference>();

function plant(t: TestContext, tree: Tree): string {
  const root = scratch(t);
  plantTree(root, tree);
  return root;
}

const observedDisk = (onCall: (call: DiskCall) => void, disk = hastyDisk()): Disk =>
  faultyDisk(undefined, { disk, onCall });

async function referenceOf(t: TestContext, of: Case): Promise<Reference> {
  if (references.has(of)) return references.get(of)!;
  const before = await of.before();
  const root = plant(t, before);
  const written: Reference['written'] = [];
  const disk = observedDisk(
    ({ path, bytes }) => void (bytes && written.push({ path, isTrailer: bytes.length === TRAILER_SIZE })),
  );
  // The umask must not hide a wrong mode.
  const umask = process.umask(0);
  await of.run(root, plainContext({ disk })).finally(() => process.umask(umask));
  const added = new Map([...readTree(root)].filter(([path]) => !before.has(path)));
  references.set(of, { before, added, written });
  return references.get(of)!;
}

/** Runs a case, and returns the code of its error or `no error`. */
async function outcomeOf(of: Case, root: string, disk: Disk): Promise<string> {
  try {
    await of.run(root, plainContext({ disk }));
    return 'no error';
  } catch (error) {
    if (error instanceof ToolError) return error.code;
    throw error;
  }
}

/** Raft snapshots and WAL segments, including staged ones. Some commands write them before they open the database. */
const RAFT_FILE = /^tmp\.|\.(?:snap|wal|tmp)$/;

/** Returns a disk that calls `act` before its first write to a file that is not a raft file. */
function diskThatFirst(act: () => void): Disk {
  let isDone = false;
  return observedDisk(({ bytes, path }) => {
    if (isDone || !bytes || RAFT_FILE.test(basename(path))) return;
    isDone = true;
    act();
  });
}

/** Returns a disk that inverts the first byte of the given writes. Writes are numbered from 0. */
function corruptingDisk(numbers: readonly number[]): Disk {
  const disk = hastyDisk();
  let number = 0;
  return observedDisk(() => {}, {
    ...disk,
    write: (fd, bytes, position) =>
      disk.write(
        fd,
        numbers.includes(number++) ? Uint8Array.from(bytes).fill(~bytes[0]!, 0, 1) : bytes,
        position,
      ),
  });
}

const without = (tree: Tree, prefix: string): Tree =>
  new Map([...tree].filter(([path]) => !isWithin(path, prefix)));

/** Returns the matching files that a case reads. A case that starts from the result of another reads only `here`. */
function inputsIn(tree: Tree, pattern: RegExp): string[] {
  const files = [...tree].flatMap(([path, { content }]) => (content ? path : []));
  const results = files.filter((path) => isWithin(path, 'here'));
  return (results.length > 0 ? results : files).filter((path) => pattern.test(path));
}

/** Returns the bbolt files that a case reads. */
const databasesIn = (tree: Tree): string[] => inputsIn(tree, /[./]db$/);

/** Defines one test for each case. A case is skipped if its name matches a pattern in `exempt`. */
function guarantee(
  title: string,
  exempt: readonly RegExp[],
  check: (t: TestContext, of: Case, reference: Reference) => void | Promise<void>,
): void {
  for (const pattern of exempt)
    assert.ok(
      CASES.some(({ name }) => pattern.test(name)),
      `no case matches ${pattern}`,
    );
  const cases = CASES.filter(
    ({ name, isVariant }) => (isFull || !isVariant) && !exempt.some((pattern) => pattern.test(name)),
  );
  describe(title, () => {
    for (const of of cases) test(of.name, async (t) => check(t, of, await referenceOf(t, of)));
  });
}

/** Reports and exported objects are not read back. */
const TEXT_OUTPUTS = [
  /^extract of Kubernetes objects$/,
  /^patches that undo a change$/,
  /^text of a report$/,
  /^replacement of a metrics file$/,
];
/** The list of losses, the invalidation of a replaced database, and the journal of a new LevelDB. */
const UNVERIFIED_FILE = /^\.lost\.jsonl\.|\.old$|^\d+\.log$/;

guarantee('rejects output that the disk stores wrongly', TEXT_OUTPUTS, async (t, of, { before, written }) => {
  assert.notDeepEqual(written, []);
  // Each fault corrupts all writes to one file, or only a trailer.
  const faults = new Map<string, number[]>();
  for (const [number, { path, isTrailer }] of written.entries()) {
    if (UNVERIFIED_FILE.test(basename(path))) continue;
    faults.set(path, [...(faults.get(path) ?? []), number]);
    if (isTrailer) faults.set(`the trailer of ${path}`, [number]);
  }
  for (const [name, numbers] of faults) {
    const root = plant(t, before);
    assert.notEqual(await outcomeOf(of, root, corruptingDisk(numbers)), 'no error', name);
    assert.deepEqual(differences(withoutUncommitted(readTree(root), of, before), before), [], name);
  }
});

// A migration replaces the raft snapshot of a locked member on purpose.
guarantee('keeps a target that appears during the run', [/^migrate /], async (t, of, { before, added }) => {
  for (const [target, { content }] of added) {
    if (added.has(dirname(target))) continue;
    const root = plant(t, before);
    const foreign = join(root, target, content ? '' : 'foreign');
    const disk = diskThatFirst(() => {
      mkdirSync(dirname(foreign), { recursive: true });
      writeFileSync(foreign, 'foreign');
    });
    assert.notEqual(await outcomeOf(of, root, disk), 'no error', target);
    assert.deepEqual(differences(without(readTree(root), target), before), [], target);
    assert.equal(readFileSync(foreign, 'latin1'), 'foreign', target);
  }
});

/** Cases that determine their content before their first write. A transaction in place relies on the lock from there on. */
const READING_FIRST = [/^bundle of a backup$/, /^migrate .* in place/, /^patches that undo a change$/];

guarantee('writes nothing if the input changes during the run', READING_FIRST, async (t, of, { before }) => {
  for (const input of databasesIn(before)) {
    const root = plant(t, before);
    // A server grows its database before it commits.
    const disk = diskThatFirst(() => appendFileSync(join(root, input), new Uint8Array(PAGE_SIZE)));
    assert.equal(await outcomeOf(of, root, disk), 'backup.changing');
    assert.deepEqual(differences(without(readTree(root), input), without(before, input)), []);
  }
});

guarantee('creates outputs that only the owner can read', [], (_t, _of, { added }) => {
  // A raft snapshot has etcd's mode, and lies in a directory that only the owner can enter.
  const readable = [...added].filter(([path, { mode }]) => (mode & 0o077) !== 0 && !path.endsWith('.snap'));
  assert.deepEqual(
    readable.map(([path, { mode }]) => `${path} ${mode.toString(8)}`),
    [],
  );
});

async function assertRefusesLocked(t: TestContext, of: Case, before: Tree, locked: string): Promise<void> {
  const root = plant(t, before);
  const lock = await lockExclusive(join(root, locked), { timeoutMs: 0 });
  // A fast clock ends the wait for the lock.
  let nowMs = performance.now();
  t.mock.method(performance, 'now', () => (nowMs += TIMEOUT_MS));
  assert.equal(await outcomeOf(of, root, hastyDisk()).finally(() => lock.release()), 'lock.held');
  assert.deepEqual(differences(readTree(root), before), []);
}

/** Cases that read a file without regard to its lock, or through a copy. */
const IGNORING_LOCK = [
  /^(?:save|recover) of a stopped member$/,
  /^defrag of a file to a new one$/,
  /^restore(?! from a stopped member)/,
  /^extract of Kubernetes objects$/,
  /^patches that undo a change$/,
];

guarantee('refuses a locked database', IGNORING_LOCK, async (t, of, { before }) => {
  for (const path of databasesIn(before)) await assertRefusesLocked(t, of, before, path);
});

/** Cases that detect a running member only by the lock on its database. */
const IGNORING_WAL_LOCK = [
  /^defrag of a data directory$/,
  /^(?:restore from|save of|recover of|edit of) a stopped member$/,
  /^convert of a LevelDB to a file$/,
];

guarantee('refuses a locked WAL', IGNORING_WAL_LOCK, async (t, of, { before }) => {
  const segment = inputsIn(before, /\.wal$/).at(-1);
  if (segment !== undefined) await assertRefusesLocked(t, of, before, segment);
});

guarantee(
  'locks a replaced database, and rolls back if a server has opened the old one',
  [],
  async (t, of, { before }) => {
    if (!databasesIn(before).some((path) => path === of.swapped)) return;
    const root = plant(t, before);
    const path = join(root, of.swapped!);
    let isLocked: boolean | undefined;
    const disk = observedDisk(({ operation, path: from, to }) => {
      if (operation !== 'rename' || to !== path || isLocked !== undefined) return;
      isLocked = isLockedByOther(from);
      const fd = openSync(path, 'r+');
      const server = spawn('cat', { stdio: ['pipe', 'ignore', 'ignore', fd] });
      closeSync(fd);
      t.after(() => server.kill());
    });
    assert.deepEqual([await outcomeOf(of, root, disk), isLocked], ['lock.held', true]);
    assert.deepEqual(differences(readTree(root), before), []);
  },
);
