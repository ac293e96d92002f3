/** Compresses and encrypts a backup, alone or as a bundle, and checks that a stored file unpacks to it. */
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { extentChunks } from '../../base/fs/chunks.ts';
import type { ScratchFile } from '../../base/fs/scratch-file.ts';
import { openFile } from '../../base/fs/source.ts';
import { startSha256 } from '../../base/hash/sha256.ts';
import { CorruptError, ToolError } from '../../errors.ts';
import type { AgeEncryption } from '../../format/archive/age.ts';
import { type ArchiveFile, gzipChunks, tarChunks } from '../../format/archive/writer.ts';
import type { Context } from '../../context.ts';
import type { IncludedFiles } from '../../input/included-files.ts';
import { BACKUP_PART_NAME, type BundlePart, encodeManifest, MANIFEST_NAME } from '../../input/manifest.ts';
import { assertReadsBack } from '../../output/read-back.ts';
import { VERSION } from '../../version.ts';
import type { StoredCheck } from './destination.ts';

interface Packing {
  packed: ScratchFile;
  encryption: AgeEncryption | undefined;
  /** If there are any, the result is a bundle. */
  included: IncludedFiles;
}

type HashedFile = ArchiveFile & BundlePart;

/** Writes the backup at `path` to `packed`. Returns the check for a stored copy, which throws `backup.stored`. */
export async function packBackup(
  { path, timeMs }: { path: string; timeMs: number },
  { packed, encryption, included }: Packing,
  { signal, progress }: Context,
): Promise<(name: string) => StoredCheck> {
  using source = openFile(path);
  using digest = startSha256({ path, length: source.size });
  async function* chunks(): AsyncGenerator<Uint8Array> {
    // The compressor keeps a chunk after the reader has reused its buffer.
    for await (const chunk of extentChunks(source, { signal, progress: progress?.('compressing') }))
      yield Buffer.from(chunk);
  }
  const sha256 = Buffer.from(await digest.result).toString('hex');
  const database = { name: BACKUP_PART_NAME, sizeBytes: source.size, sha256, chunks };
  const files = included.size > 0 ? listBundleFiles(database, included, timeMs) : undefined;
  const compressed = gzipChunks(files ? tarChunks(files) : chunks());
  for await (const chunk of encryption?.encrypt(compressed) ?? compressed) packed.append(chunk);
  const identities = encryption ? [encryption.identity] : [];
  return (name) => async (input) => {
    try {
      await assertReadsBack(name, files ?? [database], signal, { input, identities });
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

/** The manifest describes only the parts. The name of the bundle has the revision and the cluster. */
function listBundleFiles(database: HashedFile, included: IncludedFiles, timeMs: number): HashedFile[] {
  const files = [database, ...[...included].map(([name, bytes]) => toHashedFile(name, bytes))];
  const manifest = encodeManifest({
    kind: 'backup',
    takenAt: new Date(timeMs).toISOString(),
    madeWith: `etcdkit ${VERSION}`,
    damage: [],
    parts: files.map(({ name, sizeBytes, sha256 }) => ({ name, sizeBytes, sha256 })),
  });
  return [toHashedFile(MANIFEST_NAME, manifest), ...files];
}

function toHashedFile(name: string, bytes: Uint8Array): HashedFile {
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  return { name, sizeBytes: bytes.length, sha256, chunks: () => Readable.from([bytes]) };
}
