/**
 * The steps of migrate and convert that differ between bbolt and LevelDB. A command selects the engine once.
 */
import { type Disk, type Owner } from '../../base/fs/disk.ts';
import type { LockOptions } from '../../base/fs/lock.ts';
import { ownedDisk } from '../../base/fs/ownership.ts';
import { openFile } from '../../base/fs/source.ts';
import { stageDirectory, type StagedDirectory, type StagedFile, stageFile } from '../../base/fs/staging.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import { engineAt, type EngineName } from '../../store/backend/engine-name.ts';
import { LevelView } from '../../store/backend/level-files.ts';
import { assertUnchanged, openDatabase } from '../../store/database.ts';
import { levelSource, levelTarget } from '../../store/level-copy.ts';
import { hashKv, type RevisionHash } from '../../store/mvcc/hash.ts';
import { boltTarget, createFile, editFile, fillWithCopy, verifyWritten } from '../../store/new-file.ts';
import {
  boltSource,
  type Edits,
  NO_TARGET,
  rewrite,
  type RewriteTarget,
  type RowSource,
} from '../../store/rewrite.ts';
import { checkedSource } from './checked-copy.ts';
import { rebuildLevel } from './level-rebuild.ts';
import { replacementOptions } from './replacement.ts';

export type DatabaseTarget = RewriteTarget<{ sizeBytes: number; sha256?: Uint8Array | undefined }>;

/** A database that is open for conversion. */
interface OpenSource {
  source: RowSource;
  sizeBytes: number;
  /** Computes the KV hash after the conversion. It reads the input or `output`, whichever is the bbolt file. */
  hashKv(output: string, pacer: Pacer): Promise<RevisionHash>;
  close(): void;
}

export interface MaintenanceEngine {
  name: EngineName;
  open(path: string): OpenSource;
  /** Stages a standalone database at `output`. A bbolt file gets the SHA-256 trailer of a backup. */
  stageTarget(
    disk: Disk,
    output: string,
    owner: Owner | undefined,
  ): { staged: StagedFile | StagedDirectory; target: DatabaseTarget };
  /** Creates a member's database at `path`, inside a staged directory, and runs `fill` on it. */
  create<T>(disk: Disk, path: string, fill: (target: DatabaseTarget) => Promise<T>): Promise<T>;
  /** Stages an edited version of the database at `path`. Committing the returned file makes the edits take effect. */
  stageEdited(
    disk: Disk,
    path: string,
    options: { edits: Edits; pacer: Pacer; lock: LockOptions },
  ): Promise<StagedFile>;
}

const LEVEL_DIRECTORY_MODE = 0o700;

const BOLT: MaintenanceEngine = {
  name: 'bolt',
  open(path) {
    const database = openDatabase(path);
    return {
      source: checkedSource(database),
      sizeBytes: database.source.size,
      async hashKv(_output, pacer) {
        const hash = await hashKv(new BoltFile(database.source), { revision: 0, pacer });
        assertUnchanged(database);
        return hash;
      },
      close: () => database.close(),
    };
  },
  stageTarget(disk, output, owner) {
    const staged = stageFile(disk, output, { owner });
    return { staged, target: boltTarget(staged.file, { hasTrailer: true }) };
  },
  create: (disk, path, fill) => createFile(disk, path, (file) => fill(boltTarget(file))),
  async stageEdited(disk, path, { edits, pacer, lock }) {
    const staged = await stageDatabase(disk, path, edits, pacer);
    try {
      await staged.lock(lock);
      return staged;
    } catch (error) {
      staged.discard();
      throw error;
    }
  },
};

const LEVEL: MaintenanceEngine = {
  name: 'level',
  open(path) {
    const view = LevelView.open(path);
    const { directory } = view;
    return {
      source: levelSource(directory),
      sizeBytes: directory.sizeBytes,
      hashKv: hashOfFile,
      close: () => view.close(),
    };
  },
  stageTarget(disk, output, owner) {
    const staged = stageDirectory(disk, output, { owner });
    return { staged, target: levelTarget(ownedDisk(disk, owner), staged.temporary) };
  },
  create(disk, path, fill) {
    disk.makeDirectory(path, LEVEL_DIRECTORY_MODE);
    return fill(levelTarget(disk, path));
  },
  // No new lock is needed: the caller has locked the LevelDB directory, and the rebuild does not replace it.
  stageEdited: async (disk, path, options) => (await rebuildLevel(disk, path, options)).current,
};

export const ENGINES: Readonly<Record<EngineName, MaintenanceEngine>> = { bolt: BOLT, level: LEVEL };

/**
 * Returns the engine of the database at `path`. If there is no database, returns the bbolt engine, which reports the
 * problem when the caller tries to open the path.
 */
export function detectEngine(path: string): MaintenanceEngine {
  return ENGINES[engineAt(path) ?? 'bolt'];
}

async function hashOfFile(path: string, pacer: Pacer): Promise<RevisionHash> {
  using source = openFile(path);
  return await hashKv(new BoltFile(source), { revision: 0, pacer });
}

/** Stages a copy of the database with the edits applied. All other pages keep their positions. */
async function stageDatabase(disk: Disk, path: string, edits: Edits, pacer: Pacer): Promise<StagedFile> {
  using database = openDatabase(path);
  let staged: StagedFile | undefined;
  try {
    staged = stageFile(disk, path, replacementOptions(disk, path));
    // A dry run checks the old file and computes the hash that the edited copy must have.
    const expected = await rewrite(boltSource(database.bolt), edits, NO_TARGET, pacer);
    const { file } = staged;
    await fillWithCopy(file, database.source, database.bolt.sizeBytes, pacer);
    await editFile(file, edits, { pacer });
    await verifyWritten(file, expected, pacer);
    staged.seal();
    assertUnchanged(database);
    return staged;
  } catch (error) {
    staged?.discard();
    throw error;
  }
}
