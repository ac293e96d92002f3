/**
 * Fails each open and read of every writing command in turn, permanently, with EIO or a short read. Reads bypass
 * `Disk`, so the test replaces the file system functions. Worker threads and directory reads are not covered.
 */
import assert from 'node:assert/strict';
import fs, { rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { after, describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { inspect } from 'node:util';
import { O_PATH } from '../../src/base/fs/resolution.ts';
import { ToolError } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import { hastyDisk } from '../support/faulty-disk.ts';
import { rememberingLog } from '../support/opened-member.ts';
import { scratch } from '../support/scratch.ts';
import { CASES } from './cases.ts';
import { openDescriptors, CrashCase } from './judge.ts';
import { Tally } from './tally.ts';

const KINDS = ['open', 'read', 'read nothing'] as const;
type Kind = (typeof KINDS)[number];

interface Fault {
  kind: Kind;
  /** Number of the failing call, starting at 1. 0 disables the fault. */
  at: number;
}

/** One case for each read pattern. The other cases repeat these patterns. */
const TRIED = [
  'defrag of a data directory',
  'defrag of a backup in place',
  'restore',
  'restore with pages where they were',
  'restore with the digest alone',
  'restore of all members into a directory that is there',
  'migrate from 3.5 to 3.6 in place',
  'migrate from 3.7 to 3.6, fixing, with a log elsewhere',
  'migrate from 3.6 to 3.5, fixing a .snap that is there',
];
/** Maximum number of faults per kind. Beyond that, calls are sampled at equal intervals. */
const TRIES_MAX = 40;

const tally = new Tally('failed reads, by what was left', ['old', 'new']);

const WRITING = fs.constants.O_WRONLY | fs.constants.O_RDWR;

function isReading(flags: fs.OpenMode | undefined): boolean {
  return typeof flags === 'number'
    ? (flags & (WRITING | O_PATH)) === 0
    : flags === undefined || flags === 'r';
}

interface Reads {
  counts: Record<Kind, number>;
  /** Path of the file that the fault hit. */
  hitPath: string | undefined;
  error: unknown;
}

async function withReads(fault: Fault, root: string, run: () => Promise<unknown>): Promise<Reads> {
  const { openSync, readSync } = fs;
  const counts = { open: 0, read: 0, 'read nothing': 0 };
  const paths = new Map<number, string>();
  let hitPath: string | undefined;
  const isHit = (kind: Kind, path: string): boolean => {
    const isIt = ++counts[kind] === fault.at && fault.kind === kind;
    if (isIt) hitPath = path;
    return isIt;
  };
  const failure = (): Error => Object.assign(new Error('EIO: injected'), { code: 'EIO' });
  fs.openSync = (address, flags, mode) => {
    // Root opens the files of another user through descriptors.
    const path = String(address).replace(/^\/proc\/self\/fd\/\d+/, (link) => fs.readlinkSync(link));
    const isOurs = path.startsWith(root) && isReading(flags);
    if (isOurs && isHit('open', path)) throw failure();
    const fd = openSync(address, flags, mode);
    if (isOurs) paths.set(fd, path);
    else paths.delete(fd);
    return fd;
  };
  // An unreadable sector stays unreadable, so retrying a single page fails again.
  let bad: { path: string; position: number; kind: Kind } | undefined;
  fs.readSync = ((fd: number, ...rest: [Buffer, number, number, number]) => {
    const path = paths.get(fd);
    if (path !== undefined) {
      const [, , length, position] = rest;
      for (const kind of ['read', 'read nothing'] as const)
        if (isHit(kind, path)) bad = { path, position, kind };
      if (bad?.path === path && position <= bad.position && bad.position < position + length) {
        if (bad.kind === 'read') throw failure();
        return 0;
      }
    }
    return readSync(fd, ...rest);
  }) as typeof readSync;
  syncBuiltinESMExports();
  try {
    const error = await run().then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    return { counts, hitPath, error };
  } finally {
    Object.assign(fs, { openSync, readSync });
    syncBuiltinESMExports();
  }
}

async function tryFault(crashCase: CrashCase, fault: Fault): Promise<void> {
  const root = crashCase.plant();
  const descriptors = openDescriptors();
  const { log, said } = rememberingLog();
  const context = plainContext({ disk: hastyDisk(), log });
  const { error, hitPath } = await withReads(fault, root, () => crashCase.case.run(root, context));
  // A cancelled hash closes its file at its next turn.
  await setImmediate();
  assert.equal(openDescriptors(), descriptors, 'descriptors were left open');
  // Like etcd, we skip a .snap file that does not decode.
  const isPassedOver = error === undefined && fault.kind === 'read nothing' && hitPath!.endsWith('.snap');
  // The old database is invalidated after the swap is complete, so a failure there is a warning.
  const isWarned = error === undefined && said.some(({ message }) => message.startsWith('cannot invalidate'));
  if (!isPassedOver && !isWarned) {
    assert.ok(error instanceof ToolError, `threw ${inspect(error)}`);
    assert.notEqual(error.code, 'unexpected', error.message);
    if (fault.kind !== 'read nothing') assert.match(error.message, /input\/output error/);
  }
  const { stage, leftovers } = await crashCase.judge(root);
  assert.deepEqual(leftovers, []);
  assert.ok(
    stage === 0 || stage === crashCase.units.length,
    `was left half-way, ${stage} of ${crashCase.units.length}`,
  );
  tally.add(fault.kind, stage === 0 ? 'old' : 'new');
  rmSync(root, { recursive: true });
}

describe('a read fails', () => {
  after(() => tally.print());
  for (const of of CASES.filter(({ name }) => TRIED.includes(name))) {
    test(of.name, async (t) => {
      const crashCase = await CrashCase.of(scratch(t), of);
      const root = crashCase.plant();
      const { counts, error } = await withReads({ kind: 'open', at: 0 }, root, () =>
        crashCase.run(root, hastyDisk()),
      );
      assert.equal(error, undefined);
      assert.ok(counts.open > 0 && counts.read > 0, 'reads are seen');
      const problems: string[] = [];
      for (const kind of KINDS) {
        for (let at = 1; at <= counts[kind]; at += Math.ceil(counts[kind] / TRIES_MAX)) {
          try {
            await tryFault(crashCase, { kind, at });
          } catch (error) {
            problems.push(`${kind} ${at} of ${counts[kind]}: ${(error as Error).message}`);
          }
        }
      }
      assert.equal(problems.join('\n'), '');
    });
  }
});
