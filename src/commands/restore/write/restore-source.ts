/** The rows from which a restore writes its members: those of a backup, or the result of a recovery. */
import type { Member } from '../../../format/proto/member-json.ts';
import type { BackendView } from '../../../store/backend/backend.ts';
import type { DatabaseOutputs } from './copies.ts';
import type { DatabaseResult, RowChanges } from './database.ts';
import type { OldPaths } from '../old-members.ts';
import type { OldRevision } from '../../../inspect/old-revision.ts';
import type { RequiredDigest, SnapshotFacts } from './source.ts';

export interface RestoreSource {
  path: string;
  facts: SnapshotFacts;
  /** The unchanged rows. For a file, they are not checked yet. */
  rows: BackendView;
  /** Undefined if the rows are in no file. */
  sizeBytes: number | undefined;
  digest: RequiredDigest['kind'] | 'recovered';
  /** The input, if it is a data directory. */
  directory?: OldPaths | undefined;
  /** Raft's members, if the input is a data directory. They overrule the rows. */
  members?: Member[] | undefined;
  /** The cluster of the input's WAL, and the term of the last entry in it. */
  clusterId?: bigint | undefined;
  term?: number | undefined;
  /** Returns the bound of the input. It is absent unless the input can hold later revisions than its rows. */
  readOwnRevision: (() => Promise<OldRevision>) | undefined;
  /** Writes, syncs and verifies the databases. Without outputs, it only reads the rows. Throws on damage. */
  write(changes: RowChanges, outputs: DatabaseOutputs | undefined): Promise<DatabaseResult>;
  /** Throws `backup.changing` if the input has changed since it was opened. */
  assertUnchanged(): void;
}
