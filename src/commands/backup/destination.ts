/** The directory or S3 prefix in which `backup` keeps its files. */
import { dirname, resolve } from 'node:path';
import { type Extent, extentChunks } from '../../base/fs/chunks.ts';
import { isDirectory, listNames } from '../../base/fs/directory.ts';
import { stageFile } from '../../base/fs/staging.ts';
import { isTemporaryName, finalPath } from '../../base/fs/temporary-name.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { type ErrorCode, ToolError, UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { childPath } from '../../input/folder-entry.ts';
import { assertNoOtherCloud, GATEWAY_HINT, isS3Url } from '../../input/s3/url.ts';
import { assertOutputName } from '../../output/name.ts';
import { NAME_START } from '../../backups/name.ts';
import { whileSyncing } from '../../store/new-file.ts';
import { step } from '../../base/text/step.ts';
import type { ServerEncryption } from '../../input/s3/write.ts';
import { flagText } from '../../ui/flags.ts';
import { readSseOptions, type SseOptions } from './sse.ts';

const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;
const UNREAD_CODES: readonly ErrorCode[] = ['s3.failed', 'io.permission'];

/** Reads a stored file, and throws unless it is the one that was sent. */
export type StoredCheck = (chunks: AsyncIterable<Uint8Array>) => Promise<void>;

/** A part of a file that a killed job has left. */
export interface Leftover {
  /** The name that the file would have had. */
  name: string;
  remove(): Promise<void>;
}

export interface BackupDestination {
  /**
   * Stores and checks a file. It appears under its name only as a whole, and does not stay if it differs. Throws
   * `backup.unencrypted` if S3 does not confirm the requested encryption, unless the name `isMarked`.
   */
  store(name: string, content: Extent, check: StoredCheck, options?: { isMarked: boolean }): Promise<void>;
  /** Removes a file. A missing one is not an error, because another job may have removed it. */
  remove(name: string): Promise<void>;
  leftovers(): Promise<Leftover[]>;
  /** Whether a removal has only hidden its file, because the bucket has versioning. */
  readonly hasOldVersions: boolean;
}

/**
 * Throws `usage` for a URL of another scheme, for a new `REMOTE:PATH`, for a name that stands for a stream or an archive,
 * and for server-side encryption of a directory.
 */
export async function openDestination(
  path: string,
  options: SseOptions,
  context: Context,
): Promise<BackupDestination> {
  const encryption = readSseOptions(options);
  if (isS3Url(path)) return await inS3(path, encryption, context);
  if (encryption)
    throw new UsageError('usage', 'server-side encryption needs a destination in S3', {
      hint: `to encrypt the backups in a directory, pass ${flagText('encrypt-to')}`,
    });
  if (path === '') throw new UsageError('usage', 'the destination is empty');
  assertNoOtherCloud(path);
  assertOutputName(path, 'plain', 'backup');
  // rclone and scp read this form as a remote path, so a local folder would pass for an upload.
  if (/^[^/]*:/.test(path) && !isDirectory(path))
    throw new UsageError(
      'usage',
      'backup cannot upload to REMOTE:PATH; a local folder with a colon must begin with ./',
      {
        hint: GATEWAY_HINT,
      },
    );
  return inDirectory(path, context);
}

function inDirectory(directory: string, { disk, signal, progress }: Context): BackupDestination {
  const unless = (code: 'io.not-found' | 'io.exists', run: () => void): void => {
    try {
      run();
    } catch (error) {
      if (!(error instanceof ToolError) || error.code !== code) throw error;
    }
  };
  const create = (path: string): void => {
    if (isDirectory(path)) return;
    create(dirname(path));
    unless('io.exists', () => disk.makeDirectory(path, DIRECTORY_MODE));
    disk.syncDirectory(dirname(path));
  };
  const remove = async (name: string): Promise<void> =>
    unless('io.not-found', () => disk.remove(childPath(directory, name)));
  return {
    async store(name, content, check) {
      create(resolve(directory));
      using staged = stageFile(disk, childPath(directory, name), { mode: FILE_MODE });
      let size = 0;
      for await (const chunk of extentChunks(content, { signal, progress: progress?.('storing') })) {
        staged.write(chunk, size);
        size += chunk.length;
      }
      await whileSyncing(staged.file, (stored) =>
        check(extentChunks(stored, { signal, progress: progress?.('reading back') })),
      );
      staged.commitNew();
    },
    remove,
    hasOldVersions: false,
    leftovers: async () =>
      listNames(directory)
        .filter(isTemporaryName)
        .map((name) => ({ name: finalPath(name), remove: () => remove(name) })),
  };
}

async function inS3(
  prefix: string,
  encryption: ServerEncryption | undefined,
  context: Context,
): Promise<BackupDestination> {
  const { readObject, statObject } = await import('../../input/s3/read.ts');
  const { abortUpload, listUploads, removeObject, writeObject } = await import('../../input/s3/write.ts');
  /** Returns whether the object is gone. Asked to remove a missing one, rclone can remove an object at its prefix. */
  async function discard(url: string): Promise<boolean> {
    const mayExist = await statObject(url, context, { isInterruptible: false }).then(Boolean, () => true);
    return (
      !mayExist ||
      (await removeObject(url, context).then(
        () => true,
        () => false,
      ))
    );
  }
  let hasOldVersions = false;
  return {
    get hasOldVersions() {
      return hasOldVersions;
    },
    async store(name, content, check, { isMarked } = { isMarked: false }) {
      const url = childPath(prefix, name);
      let isStored = false;
      try {
        const confirmed = await writeObject(url, content, context, encryption);
        isStored = true;
        if (encryption && confirmed !== encryption.ServerSideEncryption && !isMarked)
          throw new ToolError(
            'backup.unencrypted',
            'the server has not confirmed the server-side encryption',
            {
              hint: `use a server that supports it, or encrypt with ${flagText('encrypt-to')}`,
            },
          );
        await check(readObject(url, context, content.size)).catch((error: unknown) => {
          if (!(error instanceof ToolError) || error.code !== 'io.not-found') throw error;
          throw new ToolError('s3.changed', `${url} was removed before it could be read back`, {
            hint: 'if another job has pruned it, that job has stored a newer backup',
          });
        });
      } catch (error) {
        // A failed download says nothing about the object, which may be the only new backup.
        if (isStored && error instanceof ToolError && UNREAD_CODES.includes(error.code))
          throw new ToolError(error.code, `the backup is stored, but was not read back: ${error.message}`, {
            hint: step('', sh`etcdkit verify ${argument(url)}`),
            cause: error,
          });
        // The name is this job's own. A failed request can still have created the object.
        if ((await discard(url)) || !(error instanceof ToolError)) throw error;
        const message = `${error.message}; ${url} may be left behind unchecked, because it cannot be removed`;
        throw new ToolError(error.code, message, { hint: 'delete that object if it exists', cause: error });
      }
    },
    async remove(name) {
      if (await removeObject(childPath(prefix, name), context)) hasOldVersions = true;
    },
    async leftovers() {
      const start = childPath(prefix, NAME_START);
      return (await listUploads(start, context)).map((upload) => ({
        name: upload.url.slice(start.length - NAME_START.length),
        remove: () => abortUpload(upload, context),
      }));
    },
  };
}
