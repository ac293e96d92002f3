/** `check disk`: times the writes of a WAL, as `fio --rw=write --fdatasync=1 --bs=2300` does. */
import { randomBytes } from 'node:crypto';
import { statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ioError } from '../../base/fs/io-error.ts';
import { listLockerPidsOn, TMPFS_MAGIC } from '../../base/fs/lock.ts';
import { identityIfVisible } from '../../base/fs/open-file-holders.ts';
import { removeStagedLeftovers, stagedList, stageFile } from '../../base/fs/staging.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { RefusedError, ToolError } from '../../errors.ts';
import { SEGMENT_SIZE } from '../../format/wal/layout.ts';
import { describeProcess, listOpenFiles, listPids, readProcessFile } from '../../host/processes.ts';
import { P99_MS_MAX } from '../../host/sync-limits.ts';
import { flagText } from '../../ui/flags.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';
import { linkAt } from '../../host/root.ts';

/** The options of `checkDisk`. */
export interface CheckDiskOptions extends RunOptions {
  /** Milliseconds to write for at most. Defaults to 10 s. It always makes 100 writes, unless ten of them are slow. */
  duration?: number | undefined;
  /** Measures the file system of a running member too. */
  allowRunning?: boolean | undefined;
}

/** The result of `checkDisk`. */
export interface CheckDiskResult extends Warned {
  /** The directory, as it was given. */
  path: string;
  /** `fast-enough`: `p99Ms` does not exceed `limitMs`. */
  verdict: 'fast-enough' | 'too-slow';
  /** The limit that etcd recommends for the 99th percentile. */
  limitMs: number;
  /** Median time of an fdatasync. */
  p50Ms: number;
  /** Its 90th percentile. */
  p90Ms: number;
  /** Its 99th percentile. */
  p99Ms: number;
  /** Time of the slowest one. */
  maxMs: number;
  /** Number of writes, each with its fdatasync. */
  writeCount: number;
  /** Size of all writes. */
  writtenBytes: number;
  /** Duration of the measurement. */
  elapsedMs: number;
}

/** Typical size of an append to the WAL of a Kubernetes cluster. Source: etcd's documentation on hardware. */
const WRITE_SIZE = 2300;
/** A 99th percentile needs this many values. */
const WRITES_MIN = 100;
/** With this many slow syncs, the first hundred cannot pass. */
const SLOW_WRITES_ENOUGH = 10;
/** Room for the temporary file, and for the next segment of a member. */
const FREE_BYTES_MIN = 2 * SEGMENT_SIZE;
/** No disk confirms a write this fast. A volatile overlay or a preloaded library ignores the sync instead. */
const SYNC_MS_MIN = 0.01;
/** The end of the link in /sys/dev/block for a block device in memory. */
const MEMORY_DEVICE = /\/z?ram\d+$/;
const RAMFS_MAGIC = 0x858458f6;
const MEMBER_FILE = /\/snap\/db$|\/[\da-f]{16}-[\da-f]{16}\.wal$/;
/** The names of the programs that run a member. */
const MEMBER_PROGRAM = /^(?:etcd|k3s)/;

export async function checkDisk(
  path: string,
  { duration = 10_000, allowRunning }: CheckDiskOptions,
  context: Context,
): Promise<CheckDiskResult> {
  assertMeasurable(path);
  if (!allowRunning) assertNoMember(path);
  const began = performance.now();
  const times = (await timeSyncs(path, began + duration, context)).sort((a, b) => a - b);
  const percentile = (share: number): number =>
    Number(times[Math.ceil(share * times.length) - 1]!.toFixed(3));
  if (percentile(0.5) < SYNC_MS_MIN)
    throw inMemory(`the syncs in ${path} reach no disk: half of them took at most ${percentile(0.5)} ms`);
  return {
    path,
    verdict: percentile(0.99) <= P99_MS_MAX.WAL ? 'fast-enough' : 'too-slow',
    limitMs: P99_MS_MAX.WAL,
    p50Ms: percentile(0.5),
    p90Ms: percentile(0.9),
    p99Ms: percentile(0.99),
    maxMs: percentile(1),
    writeCount: times.length,
    writtenBytes: times.length * WRITE_SIZE,
    elapsedMs: Math.round(performance.now() - began),
    warnings: [],
  };
}

/** Returns the milliseconds of each sync. The file keeps its name meanwhile, because btrfs does not sync one without. */
async function timeSyncs(
  directory: string,
  deadline: number,
  { disk, signal, progress }: Context,
): Promise<number[]> {
  const path = join(directory, 'check-disk');
  removeStagedLeftovers(disk, path);
  const file = stageFile(disk, path);
  using _ = stagedList(file);
  // etcd sets the size of a segment in advance too, so a sync need not store a new one.
  disk.truncate(file.fd, SEGMENT_SIZE);
  disk.sync(file.fd);
  const pacer = new Pacer({ signal, progress: progress?.('timing syncs') });
  const times: number[] = [];
  let slowCount = 0;
  for (let offset = 0; offset + WRITE_SIZE <= SEGMENT_SIZE; offset += WRITE_SIZE) {
    // A file system could compress repeated bytes.
    file.write(randomBytes(WRITE_SIZE), offset);
    const start = performance.now();
    disk.dataSync(file.fd);
    const end = performance.now();
    times.push(end - start);
    if (end - start > P99_MS_MAX.WAL) slowCount++;
    const isDecided = times.length >= WRITES_MIN || slowCount >= SLOW_WRITES_ENOUGH;
    if (isDecided && end >= deadline) break;
    await pacer.yieldIfDue(offset + WRITE_SIZE);
  }
  return times;
}

const inMemory = (message: string): RefusedError =>
  new RefusedError('disk.in-memory', message, { hint: 'name a directory on the disk that etcd is to use' });

function isOnMemoryDevice(path: string): boolean {
  const { dev } = statSync(path);
  const [major, minor] = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >> 12) & 0xfff00)];
  return MEMORY_DEVICE.test(linkAt(`/sys/dev/block/${major}:${minor}`) ?? '');
}

function assertMeasurable(path: string): void {
  const { type, bavail, bsize } = readFileSystem(path);
  if (type === TMPFS_MAGIC || type === RAMFS_MAGIC || isOnMemoryDevice(path))
    throw inMemory(`${path} is in memory, where a sync stores nothing`);
  if (bavail * bsize < FREE_BYTES_MIN) {
    const [free, needed] = [bavail * bsize, FREE_BYTES_MIN].map(humanizeBytes);
    throw new RefusedError(
      'io.no-space',
      `the file system of ${path} has ${free} free, and the test needs ${needed}`,
    );
  }
}

function readFileSystem(path: string): { type: number; bavail: number; bsize: number } {
  try {
    if (statSync(path).isDirectory()) return statfsSync(path);
  } catch (error) {
    throw ioError(error, { operation: 'stat', path });
  }
  throw new ToolError('io.not-a-directory', `${path} is not a directory`, {
    where: { file: path },
    hint: 'name a directory on the disk that etcd is to use',
  });
}

/** The open files of another user are hidden, but its locks are not. */
function assertNoMember(path: string): void {
  const { dev } = identityIfVisible(path)!;
  const hasFileThere = (pid: number): boolean =>
    listOpenFiles(pid).some(
      ({ link, target }) => MEMBER_FILE.test(target) && identityIfVisible(link)?.dev === dev,
    );
  const isMember = (pid: number): boolean => MEMBER_PROGRAM.test(readProcessFile(`/proc/${pid}/comm`) ?? '');
  const pid = listPids().find(hasFileThere) ?? listLockerPidsOn(dev).find(isMember);
  if (pid === undefined) return;
  throw new RefusedError(
    'disk.in-use',
    `${describeProcess(pid)} has the files of a member on the file system of ${path}, and the test would slow it down`,
    {
      hint: `etcdkit doctor shows the sync times of a running member; to test anyway, add ${flagText('allow-running')}`,
    },
  );
}
