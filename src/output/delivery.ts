/** Sends an archive to a file, a command or a callback. A file is committed only after it has been read back. */
import { createHash } from 'node:crypto';
import { compareBytes } from '../base/bytes/order.ts';
import { stageFile } from '../base/fs/staging.ts';
import { startSha256 } from '../base/hash/sha256.ts';
import { CommandInput } from '../base/work/shell-command.ts';
import { CorruptError } from '../errors.ts';
import type { Write } from '../format/archive/writer.ts';
import type { Context } from '../context.ts';

const BUNDLE_MODE = 0o600;

interface FileDestination {
  file: string;
  /** File mode. Defaults to 0600. */
  mode?: number;
  /** Replaces an existing file atomically. */
  canReplace?: boolean;
}

export type Destination = FileDestination | { command: string } | { write: Write };

interface ArchiveSink {
  write: Write;
  /** Completes the output. Throws unless all bytes were delivered. */
  finish(sha256: Buffer): Promise<void>;
  /** Abandons an incomplete output. Does nothing after `finish`. */
  discard(): Promise<void>;
}

interface Content {
  send: (write: Write) => Promise<void>;
  /** Throws unless the staged file at `path` holds the content that was sent. */
  verify: (path: string) => Promise<void>;
}

/** Opens the destination, sends it the content, and closes it. */
export async function deliver(
  to: Destination,
  { send, verify }: Content,
  context: Context,
): Promise<{ sizeBytes: number; sha256: Buffer }> {
  const sink = sinkFor(to, verify, context);
  const hash = createHash('sha256');
  let sizeBytes = 0;
  try {
    await send((bytes) => {
      hash.update(bytes);
      sizeBytes += bytes.length;
      return sink.write(bytes);
    });
    const sha256 = hash.digest();
    await sink.finish(sha256);
    return { sizeBytes, sha256 };
  } finally {
    await sink.discard();
  }
}

function sinkFor(to: Destination, verify: Content['verify'], context: Context): ArchiveSink {
  if ('file' in to) return fileSink(to, verify, context);
  if ('command' in to) {
    context.shareTerminal?.();
    return new CommandInput(to.command, context);
  }
  return { write: to.write, finish: async () => {}, discard: async () => {} };
}

function fileSink(to: FileDestination, verify: Content['verify'], { disk }: Context): ArchiveSink {
  const { file: path, mode = BUNDLE_MODE, canReplace } = to;
  const staged = stageFile(disk, path, { mode });
  let size = 0;
  return {
    write(bytes) {
      staged.write(bytes, size);
      size += bytes.length;
    },
    async finish(sha256) {
      // This sync may be long, and must not block the progress line.
      await disk.startSync(staged.fd);
      staged.seal();
      const found = await startSha256({ path: staged.temporary, length: size }).result;
      if (compareBytes(found, sha256) !== 0) {
        throw new CorruptError('backup.digest', `${path} does not read back as it was written`, {
          where: { file: path },
          hint: 'write to another disk: this disk or the memory is faulty',
        });
      }
      await verify(staged.temporary);
      if (canReplace) staged.commit();
      else staged.commitNew();
    },
    async discard() {
      staged.discard();
    },
  };
}
