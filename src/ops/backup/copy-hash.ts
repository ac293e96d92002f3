/** Hashes the keys of a member without risk to it. For a backup, etcd copies its file and parses no page. */
import { join } from 'node:path';
import { onDispose } from '../../bytes/closing.ts';
import { Pacer } from '../../bytes/work/pacer.ts';
import type { Client } from '../../client/client.ts';
import { ToolError } from '../../errors.ts';
import type { Context } from '../../input/context.ts';
import { ScratchDirectory } from '../../input/scratch-directory.ts';
import { createFile, outputTo } from '../../store/new-file.ts';
import { hashKV } from '../inspect/hashkv.ts';
import { streamBackup } from '../snapshot/fetch.ts';

/** The hash of a member's keys. Two are comparable if both of their revisions are equal. */
export interface MemberHash {
  hash: number;
  compactRevision: bigint;
  revision: bigint;
}

/** Returns the hash of a temporary backup at a revision, 0 for the latest. Returns undefined if it cannot be fetched or read. */
export async function hashCopy(
  client: Client,
  revision: bigint,
  { progress: _progress, notice: _notice, ...context }: Context,
): Promise<MemberHash | undefined> {
  const scratch = new ScratchDirectory('the backup');
  using _ = onDispose(() => scratch.remove());
  try {
    const path = join(scratch.path, 'backup');
    const pacer = new Pacer({ signal: context.signal });
    await createFile(context.disk, path, (file) => streamBackup(client, outputTo(file), pacer));
    const { hash, compactRevision, hashRevision } = await hashKV(
      path,
      { revision: Number(revision) },
      context,
    );
    return { hash, compactRevision: BigInt(compactRevision), revision: BigInt(hashRevision) };
  } catch (error) {
    if (error instanceof ToolError && error.code !== 'interrupted') return undefined;
    throw error;
  }
}
