/**
 * Fetches the database of a running member from that very member. etcd derives its ids from its settings, so the members
 * of two clusters can have the same id. The backup must therefore also fit the member's file.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import type { Context } from '../../context.ts';
import { CHANGED, readBetweenCommits } from '../../datadir/changing-files.ts';
import { ignoreDamage, RefusedError, ToolError } from '../../errors.ts';
import { TRAILER_SIZE } from '../../format/backup/trailer.ts';
import { listSegments, WalReader } from '../../format/wal/reader.ts';
import { type Database, openDatabase } from '../../store/database.ts';
import { compactRevisionOf, readMarks } from '../../store/mvcc/marks.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { receiveBackup } from './fetch.ts';

const FILE_MODE = 0o600;

/** Writes a server's backup to `path`. Removes the SHA-256 trailer unless `hasTrailer` is set. */
export async function fetchDatabase(
  server: EndpointOptions,
  { path, hasTrailer }: { path: string; hasTrailer: boolean },
  context: Context,
): Promise<void> {
  const { disk, signal, progress } = context;
  const fd = disk.create(path, FILE_MODE);
  try {
    const pacer = new Pacer({ signal, progress: progress?.('fetching') });
    const write = (bytes: Uint8Array, position: number): void => disk.write(fd, bytes, position);
    const { sizeBytes } = await receiveBackup(server, { write }, pacer, context);
    if (!hasTrailer) disk.truncate(fd, sizeBytes - TRAILER_SIZE);
  } finally {
    disk.close(fd);
  }
}

/** Returns the member id in the WAL's metadata. */
export function readMemberId(walDir: string): bigint | undefined {
  const reader = new WalReader(listSegments(walDir).segments.slice(-1), { findings: () => {} });
  for (const _ of reader.events()) if (reader.metadata) break;
  return reader.metadata?.nodeId;
}

/** Creates the file `target` from the first endpoint that serves `database`. Otherwise throws the reason of each. */
export async function fetchFromMember(
  server: EndpointOptions,
  { database, target }: { database: string; target: string },
  context: Context,
): Promise<void> {
  const errors: ToolError[] = [];
  for (const endpoint of [server.endpoint, ...(server.fallbacks ?? [])]) {
    try {
      const before = await readBetweenCommits(database, readLastWrite, context.signal);
      await fetchDatabase({ ...server, endpoint }, { path: target, hasTrailer: false }, context);
      if (before !== CHANGED && fitsFile({ database, target }, before)) return;
      const message = `cannot show that the backup from ${endpoint} is a state of this member`;
      throw new RefusedError('bundle.member', message);
    } catch (error) {
      removeTree(context.disk, target);
      if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
      errors.push(error);
    }
  }
  const { code, hint } = errors[0]!;
  throw new ToolError(code, errors.map(({ message }) => message).join('; '), { hint, cause: errors[0] });
}

interface LastWrite {
  txid: bigint;
  /** Undefined if the database has no record, or damage hides the last one. */
  record: { key: Uint8Array; value: Uint8Array } | undefined;
}

function readLastWrite({ bolt }: Database): LastWrite {
  const { txid } = bolt.live;
  try {
    const keys = bolt.bucket('key');
    const leaf = keys && bolt.leaves(keys, { direction: 'backward' }).next();
    if (!leaf?.count) return { txid, record: undefined };
    const last = leaf.count - 1;
    return { txid, record: { key: leaf.key(last).slice(), value: leaf.value(last).slice() } };
  } catch (error) {
    return { txid, record: ignoreDamage(error) };
  }
}

/** Returns whether the backup is a commit that the file has had during the fetch, and has the write before it. */
function fitsFile(paths: { database: string; target: string }, { txid, record }: LastWrite): boolean {
  using own = openDatabase(paths.database);
  using backup = openDatabase(paths.target);
  const { bolt } = backup;
  if (bolt.live.txid < txid || bolt.live.txid > own.bolt.live.txid) return false;
  if (!record) return true;
  const keys = bolt.bucket('key');
  const value = keys && bolt.get(keys, record.key);
  if (value) return compareBytes(value, record.value) === 0;
  const firstKept = encodeRevision(compactRevisionOf(readMarks(bolt)) + 1, 0);
  return compareBytes(record.key, firstKept) < 0;
}
