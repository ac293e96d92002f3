/**
 * `snapshot save` from a running server. The stream of its Maintenance service is checked on arrival, and the file is
 * verified in full before its free pages are zeroed. A backup that fails the check is kept as it came, under
 * another name, because it may be the only one. etcdctl keeps it under the given name.
 */
import { dirname } from 'node:path';
import { isThere } from '../../base/fs/directory.ts';
import { openFile, readAt } from '../../base/fs/source.ts';
import type { StagedFile } from '../../base/fs/staging.ts';
import { startSha256 } from '../../base/hash/sha256.ts';
import { compareBytes } from '../../base/bytes/order.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { leavesUnchecked } from '../../check/report.ts';
import { listVerifyWarnings } from '../../check/verdict-text.ts';
import type { Client } from '../../client/client.ts';
import { type EndpointOptions, withClient } from '../../client/with-client.ts';
import { CorruptError, findingOf, RefusedError, ToolError } from '../../errors.ts';
import { IncomingBackup } from '../../format/backup/incoming.ts';
import { TRAILER_SIZE } from '../../format/backup/trailer.ts';
import { formatId } from '../../format/ids.ts';
import { type Context, showWait } from '../../context.ts';
import { step } from '../../base/text/step.ts';
import { OutputFile } from '../file.ts';
import { COMPRESSED_SUFFIX, detectOutputForm } from '../name.ts';
import { assertBackupUndamaged } from '../write-backup.ts';
import { FreePageZeroing } from '../zeroing.ts';

export interface FetchOptions extends Omit<EndpointOptions, 'fallbacks'> {
  /** Path of the backup to create. It must not exist, unless `canReplace` is set. `-` is stdout, and `.gz` and `.zst` compress. */
  output: string;
  /** Replaces an existing file atomically, once the new backup is verified. */
  canReplace?: boolean | undefined;
  /** Stores the bytes of the server, as etcdctl does. By default the free pages are zeroed. */
  keepsBytes?: boolean | undefined;
}

/** A backup that was fetched from a server. */
export interface FetchReport {
  endpoint: string;
  output: string;
  /** Storage version of the server's database. Servers before 3.6 do not send it. */
  serverVersion: string | undefined;
  revision: number;
  keyCount: number;
  sizeBytes: number;
  sha256: Uint8Array;
  /** The facts that limit the use of the backup, such as an alarm. */
  warnings: string[];
  tookMs: number;
}

/** Fetches a backup. Returns after it is verified and committed. */
export async function fetchSnapshot(options: FetchOptions, context: Context): Promise<FetchReport> {
  const began = performance.now();
  const { endpoint, output } = options;
  context.expectPhases?.(2);
  const file = new OutputFile(output, { canReplace: options.canReplace }, context);
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('fetching') });
  const saved = await file.write(async (staged) => {
    const fetched = await receiveBackup(options, staged, pacer, context);
    const zeroing = options.keepsBytes ? undefined : new FreePageZeroing();
    const checking = assertBackupUndamaged(staged.temporary, context, undefined, zeroing?.checks);
    const report = await checking.catch(async (error: unknown) => {
      // The SHA-256 was right on arrival, so a file in which it is wrong was damaged by this host's disk.
      if (!(error instanceof CorruptError) || (await hasWrongDigest(staged.temporary, fetched))) throw error;
      await context.disk.startSync(staged.fd);
      staged.seal();
      throw keepFailed(error, staged, options, context);
    });
    const sha256 = (await zeroing?.run(staged.file, context)) ?? fetched.sha256;
    showWait(context, 'syncing');
    await context.disk.startSync(staged.fd);
    const { revision = 0, keys: keyCount = 0 } = report.facts;
    return { ...fetched, sha256, revision, keyCount, warnings: listVerifyWarnings(report) };
  });
  return { ...saved, endpoint, output, tookMs: performance.now() - began };
}

async function hasWrongDigest(path: string, { sizeBytes, sha256 }: ReceivedBackup): Promise<boolean> {
  using source = openFile(path);
  if (source.size !== sizeBytes) return true;
  using digest = startSha256({ path, length: sizeBytes - TRAILER_SIZE });
  const digests = [await digest.result, readAt(source, sizeBytes - TRAILER_SIZE, TRAILER_SIZE)];
  return digests.some((found) => compareBytes(found, sha256) !== 0);
}

/** Renames a backup that failed its check, such as to `backup.db.damaged`. Returns the error that names the file. */
function keepFailed(
  error: CorruptError,
  staged: StagedFile,
  { output, canReplace }: FetchOptions,
  { disk }: Context,
): ToolError {
  const isUnchecked = leavesUnchecked(findingOf(error));
  // The staged file is never compressed. For standard output, it lies in the temporary directory.
  const stem = `${staged.path.replace(COMPRESSED_SUFFIX, '')}.${isUnchecked ? 'unchecked' : 'damaged'}`;
  const keepsEarlier = !canReplace && detectOutputForm(output) !== 'stdout';
  let kept = stem;
  if (keepsEarlier) for (let number = 2; isThere(kept); number++) kept = `${stem}-${number}`;
  disk.rename(staged.temporary, kept);
  disk.syncDirectory(dirname(kept));
  return new (isUnchecked ? ToolError : CorruptError)(error.code, `${error.message}; it is kept as ${kept}`, {
    where: { ...error.where, file: kept },
    hint: step('', sh`etcdkit verify ${argument(kept)}`),
    cause: error,
  });
}

/** Summary of a received backup, which ends with its SHA-256. */
export type ReceivedBackup = Pick<FetchReport, 'serverVersion' | 'sizeBytes' | 'sha256'>;

/**
 * Writes the server's stream to `staged` and checks its SHA-256. With `memberId`, the server must have that id. Throws
 * `rpc.status` if the stream stalls.
 */
export function receiveBackup(
  options: EndpointOptions,
  staged: Pick<StagedFile, 'write'>,
  pacer: Pacer,
  context: Context,
): Promise<ReceivedBackup> {
  const { endpoint, memberId } = options;
  // A backup is the state of the one member that the caller chose.
  return withClient({ ...options, fallbacks: [] }, context.signal, async (client) => {
    if (memberId !== undefined) await assertMember(client, endpoint, memberId);
    return await streamBackup(client, staged, pacer, context);
  }).catch((error: unknown) => {
    // The pacer's report of an interruption adds that nothing was changed.
    pacer.check();
    throw error;
  });
}

/** Like {@link receiveBackup}, with an open client that has one endpoint. */
export async function streamBackup(
  client: Client,
  staged: Pick<StagedFile, 'write'>,
  pacer: Pacer,
  { networkTimeoutMs: silenceMs }: Context,
): Promise<ReceivedBackup> {
  const [endpoint = ''] = client.endpoints;
  const backup = new IncomingBackup();
  let left = 0;
  let serverVersion: string | undefined;
  for await (const { blob, remainingBytes, version } of client.stream('Snapshot', {}, { silenceMs })) {
    serverVersion ??= version === '' ? undefined : version;
    staged.write(blob, backup.size);
    backup.add(blob);
    left = remainingBytes;
    if (pacer.isDue()) await pacer.yieldIfDue(backup.size, backup.size + left);
  }
  if (left > 0 || backup.size === 0) throw short(endpoint, backup.size, left);
  return { serverVersion, sizeBytes: backup.size, sha256: backup.finish(endpoint) };
}

async function assertMember(client: Client, endpoint: string, wanted: bigint): Promise<void> {
  const { memberId: found = 0n } = (await client.call('Status', {})).header ?? {};
  if (found === wanted) return;
  const message = `${endpoint} is member ${formatId(found)}, but the directory is that of ${formatId(wanted)}`;
  throw new RefusedError('bundle.member', message, { hint: 'ask the server that runs on the directory' });
}

function short(endpoint: string, size: number, left: number): CorruptError {
  const missing = left > 0 ? `, ${left} before the end of its database` : '';
  return new CorruptError('backup.short', `${endpoint} ended the backup after ${size} bytes${missing}`, {
    hint: 'try again, or ask another member',
  });
}
