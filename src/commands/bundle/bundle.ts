/**
 * `bundle create`: writes a member's database with its WAL, or a backup, to one archive with a manifest. The input is
 * read twice: first to check it, and then to copy it into the archive. The command fails if the input changes between
 * the two reads.
 */
import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openFile } from '../../base/fs/source.ts';
import { temporaryPath } from '../../base/fs/temporary-name.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import { RefusedError, type ToolError, UsageError } from '../../errors.ts';
import {
  type ArchiveFile,
  type ArchiveFormat,
  type Write,
  writeArchive,
} from '../../format/archive/writer.ts';
import type { Context } from '../../context.ts';
import { type OpenedInput, openInput } from '../../input/input.ts';
import { linkLooseFiles } from '../../input/loose-files.ts';
import { encodeManifest, type Manifest, MANIFEST_NAME } from '../../input/manifest.ts';
import { isLockedLevel } from '../../input/operand.ts';
import { isInUse } from '../../datadir/assert-stopped.ts';
import { toLocalPath } from '../../input/sources.ts';
import { readMemberFingerprint } from '../../datadir/fingerprint.ts';
import { memberAround } from '../../datadir/locate.ts';
import { type InputPaths, recognise } from '../../datadir/paths.ts';
import { describeV2Keys } from '../../datadir/v2-data.ts';
import { readWal, requireSegments } from '../../datadir/wal-reading.ts';
import { assertAbsent, assertOutside } from '../../output/path.ts';
import { deliver, type Destination } from '../../output/delivery.ts';
import { assertReadsBack, type ExpectedPart } from '../../output/read-back.ts';
import { fetchDatabase } from '../../output/capture/member-backup.ts';
import { copyRunningMember } from '../../output/capture/running-member.ts';
import { changedWhileRead } from '../../store/database.ts';
import { lockedByEtcd } from '../../base/fs/lock.ts';
import { step } from '../../base/text/step.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import {
  buildManifest,
  type BundleContents,
  type HashedPart,
  type ManifestOptions,
} from './build-manifest.ts';
import { holdsOnlyDatabase } from './container.ts';

/** File format of a bundle. */
export type Container = ArchiveFormat;

export interface CreateOptions {
  /** A directory, a file, or several files of one member. Empty to bundle a backup from the server. */
  paths: readonly string[];
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** Connection settings of the etcd server, if the member is running. */
  server?: EndpointOptions | undefined;
  to: Destination;
  container: Container;
  /** Whether to bundle a damaged input and record the damage in the manifest. */
  acceptLoss?: boolean | undefined;
  /** This program and its version, for the manifest. */
  madeWith: string;
  /** Creation time for the manifest. Setting it makes the output non-reproducible. */
  madeAt?: Date | undefined;
}

/** A bundle that was written. */
export interface CreateReport {
  manifest: Manifest;
  /** Size of the bundle. */
  sizeBytes: number;
  sha256: Buffer;
  tookMs: number;
}

/** Creates a bundle without modifying the input. An output file appears only when it is complete. */
export async function createBundle(options: CreateOptions, context: Context): Promise<CreateReport> {
  const [path, ...more] = options.paths;
  context.expectPhases?.(options.server ? 4 : 3);
  if ('file' in options.to) {
    assertAbsent(options.to.file);
    assertOutside(options.to.file, ...options.paths);
  }
  // Loose files and the directory of a running member are never archives.
  if (path === undefined || more.length > 0 || options.server) return create(options, context);
  // Check the lock now, because opening the input copies the whole LevelDB.
  if (isLockedLevel(path)) throw inUse(path, path);
  using input = await openInput(path, options, context);
  if (!options.acceptLoss) input.assertSound();
  if (input.isDirectory && input.isLocked()) return await create({ ...options, isRunning: true }, context);
  const memberDir = memberAround(input.path);
  if (memberDir !== undefined)
    context.notice?.(
      `${input.name} lacks any writes that only its WAL holds; pass ${memberDir} to include them`,
    );
  return await create(options, context, input);
}

/** Creates the bundle. `opened` is the open input; it is undefined for loose files and for a running member. */
async function create(
  options: CreateOptions & { isRunning?: boolean },
  context: Context,
  opened?: OpenedInput,
): Promise<CreateReport> {
  const began = performance.now();
  const { to, container, server, isRunning = server !== undefined } = options;
  const [path, ...more] = options.paths;
  const source = path ?? server?.endpoint;
  if (source === undefined) throw new UsageError('usage.arguments', 'there is nothing to bundle');
  if (more.length > 0 && (server || options.walDir !== undefined))
    throw new UsageError('usage.arguments', 'several files cannot be combined with --endpoints or --wal-dir');
  const scratch = temporaryPath('file' in to ? to.file : join(tmpdir(), 'bundle'));
  const linked = more.length > 0 ? linkLooseFiles(options.paths, context.names) : undefined;
  if (isRunning) context.names.add(scratch, source);
  try {
    const input = isRunning
      ? await copyFrom(server, path, options.walDir, { scratch, context })
      : stopped(opened?.path ?? linked?.path ?? source, opened?.walDir ?? options.walDir, source);
    const { acceptLoss = false, madeWith, madeAt } = options;
    const contents = await buildManifest(
      { ...input, name: source, acceptLoss, opened, madeWith, madeAt },
      context,
    );
    if (holdsOnlyDatabase(container)) await assertNothingLost(contents, source, context);
    const fingerprint = readMemberFingerprint(contents.input);
    const files = listFiles(contents, container, context);
    const content = {
      async send(write: Write) {
        await writeArchive(files, container, write);
        if (readMemberFingerprint(contents.input) !== fingerprint) throw changed(source);
      },
      verify: (file: string) =>
        assertReadsBack(file, files, context.signal, { progress: context.progress?.('reading back') }),
    };
    const written = await deliver(to, content, context);
    return { manifest: contents.manifest, ...written, tookMs: performance.now() - began };
  } finally {
    linked?.remove();
    clear(scratch, context);
  }
}

/**
 * Removes the scratch copy. A failure is logged instead of thrown, so that it neither hides an earlier error nor fails
 * the command after the bundle has been committed.
 */
function clear(scratch: string, { disk, log }: Context): void {
  try {
    removeTree(disk, scratch);
  } catch (error) {
    log.warn({ error: String(error) }, `could not remove ${scratch}`);
  }
}

type Given = Pick<ManifestOptions, 'path' | 'walDir' | 'cuts'>;

function stopped(path: string, walDir: string | undefined, source: string): Given {
  const { database } = recognise(path, { walDir });
  if (isInUse(database)) throw inUse(source, path === source ? path : 'DIR');
  return { path, walDir };
}

function inUse(source: string, directory: string): RefusedError {
  return lockedByEtcd(
    source,
    step(
      'fetch the database from the server',
      sh`etcdkit bundle create ${argument(directory)} --endpoints URL -o NAME.tar.gz`,
    ),
  );
}

/** Writes the database of a running member to `scratch`, together with the WAL from `path` if that is set. */
async function copyFrom(
  server: EndpointOptions | undefined,
  path: string | undefined,
  walDir: string | undefined,
  { scratch, context }: { scratch: string; context: Context },
): Promise<Given> {
  if (path === undefined) {
    if (walDir !== undefined) throw new UsageError('usage.arguments', '--wal-dir requires a data directory');
    await fetchDatabase(server!, { path: scratch, hasTrailer: true }, context);
    return { path: scratch };
  }
  const local = toLocalPath(path);
  const input = local === undefined ? undefined : recognise(local, { walDir });
  if (input?.memberDir === undefined || input.walDir === undefined) {
    throw new UsageError('usage.arguments', `${path} is a file, but --endpoints requires a data directory`, {
      hint: 'pass the data directory of the server, or omit the path to bundle only a backup',
    });
  }
  const member = { server, snapDir: join(input.memberDir, 'snap'), walDir: input.walDir };
  return { path: scratch, cuts: await copyRunningMember(member, scratch, context) };
}

async function assertNothingLost(
  { manifest, input }: BundleContents,
  source: string,
  context: Context,
): Promise<void> {
  const { log, consistentIndex = 0, kind, damage } = manifest;
  if (damage.length > 0) {
    throw new RefusedError('bundle.manifest', `${source} is damaged, and only a manifest can record that`, {
      hint: 'bundle it as .tar.gz',
    });
  }
  await assertNoV2Keys(input, source, context);
  if (kind === 'running member' || log === undefined || log.lastIndex <= consistentIndex) return;
  const message = `the database of ${source} is at entry ${consistentIndex}, and its log goes on to ${log.lastIndex}`;
  throw new RefusedError('bundle.log', `${message}: without the log those writes are lost`, {
    hint: step(
      'bundle it as .tar.gz, or first',
      sh`etcdkit snapshot save --data-dir ${argument(source)} --keep-tail -o FILE`,
    ),
  });
}

async function assertNoV2Keys(
  { memberDir, walDir }: InputPaths,
  name: string,
  context: Context,
): Promise<void> {
  if (memberDir === undefined) return;
  const { wal } = await readWal(requireSegments(walDir!), 'check', new Pacer({ signal: context.signal }));
  const message = describeV2Keys({ name, snapDir: join(memberDir, 'snap'), wal }, context.log);
  if (message) throw new RefusedError('bundle.log', message, { hint: 'bundle it as .tar.gz' });
}

type BundledFile = ArchiveFile & ExpectedPart;

/** Returns the files of the bundle in order. */
function listFiles(
  { manifest, parts }: BundleContents,
  container: Container,
  { signal, progress }: Context,
): BundledFile[] {
  const pacer = new Pacer({ signal, progress: progress?.('bundling') });
  const chosen = holdsOnlyDatabase(container) ? parts.slice(0, 1) : parts;
  const tally = { done: 0, total: chosen.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) };
  const files = chosen.map((part) => ({ ...part, chunks: () => readPart(part, pacer, tally) }));
  if (holdsOnlyDatabase(container)) return files;
  const text = encodeManifest(manifest);
  const first = {
    name: MANIFEST_NAME,
    sizeBytes: text.length,
    sha256: createHash('sha256').update(text).digest('hex'),
    async *chunks() {
      yield text;
    },
  };
  return [first, ...files];
}

const CHUNK_SIZE = 256 << 10;

/** Yields the content of a part. Throws `backup.changing` if it no longer matches the manifest. */
async function* readPart(
  { path, sizeBytes, sha256 }: HashedPart,
  pacer: Pacer,
  tally: { done: number; total: number },
): AsyncGenerator<Uint8Array, void> {
  using source = openFile(path);
  if (source.size !== sizeBytes) throw changed(path);
  const hash = createHash('sha256');
  for (let at = 0; at < sizeBytes; at += CHUNK_SIZE) {
    // Each chunk needs its own buffer, because streams keep references to their input.
    const chunk = Buffer.allocUnsafeSlow(Math.min(CHUNK_SIZE, sizeBytes - at));
    source.readInto(at, chunk);
    hash.update(chunk);
    tally.done += chunk.length;
    yield chunk;
    if (pacer.isDue()) await pacer.yieldIfDue(tally.done, tally.total);
  }
  if (hash.digest('hex') !== sha256) throw changed(path);
}

function changed(path: string): ToolError {
  return changedWhileRead({ source: { name: path } }, 'if a server is running on it, add --endpoints URL');
}
