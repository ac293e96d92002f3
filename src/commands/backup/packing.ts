/** Compresses and encrypts a backup, and checks that a stored file unpacks to it. */
import { createHash } from 'node:crypto';
import { extentChunks } from '../../base/fs/chunks.ts';
import type { ScratchFile } from '../../base/fs/scratch-file.ts';
import { openFile } from '../../base/fs/source.ts';
import { CorruptError, ToolError } from '../../errors.ts';
import type { AgeEncryption } from '../../format/archive/age.ts';
import { gzipChunks } from '../../format/archive/writer.ts';
import type { Context } from '../../context.ts';
import { assertReadsBack } from '../../output/read-back.ts';
import type { StoredCheck } from './destination.ts';

/** Writes the backup at `path` to `packed`. Returns the check for a stored copy, which throws `backup.stored`. */
export async function packBackup(
  path: string,
  { packed, encryption }: { packed: ScratchFile; encryption: AgeEncryption | undefined },
  { signal, progress }: Context,
): Promise<(name: string) => StoredCheck> {
  using source = openFile(path);
  const hash = createHash('sha256');
  async function* plain(): AsyncGenerator<Uint8Array> {
    for await (const chunk of extentChunks(source, { signal, progress: progress?.('compressing') })) {
      hash.update(chunk);
      // The compressor keeps a chunk after the reader has reused its buffer.
      yield Buffer.from(chunk);
    }
  }
  const compressed = gzipChunks(plain());
  for await (const chunk of encryption?.encrypt(compressed) ?? compressed) packed.append(chunk);
  const sha256 = hash.digest('hex');
  const identities = encryption ? [encryption.identity] : [];
  return (name) => async (input) => {
    try {
      await assertReadsBack(name, [{ name, sha256 }], signal, { input, identities });
    } catch (cause) {
      const isUnreadable = cause instanceof ToolError && cause.code === 'bundle.identity';
      if (!isUnreadable && !(cause instanceof CorruptError)) throw cause;
      throw new ToolError('backup.stored', `${name} does not read back as it was written`, {
        hint: 'check the storage, and the memory of this host',
        cause,
      });
    }
  };
}
