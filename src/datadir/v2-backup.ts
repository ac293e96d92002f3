/** Recognizes the output of `etcdctl backup` without `--with-v3`: a data directory that lacks all v3 keys on purpose. */
import { openFile, type Source } from '../base/fs/source.ts';
import { ToolError } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { indexOf } from '../store/schema/rows.ts';

/** That database is new, and has a few pages. */
export const V2_DATABASE_SIZE_MAX = 1 << 20;
const V2_BUCKETS = ['cluster', 'members', 'members_removed', 'meta'];

/** Returns whether an intact database has applied entries, but lacks the buckets that etcd creates before that. */
export function isV2Database(open: () => Source): boolean {
  let source: Source | undefined;
  try {
    source = open();
    if (source.size > V2_DATABASE_SIZE_MAX) return false;
    const bolt = new BoltFile(source);
    if (!bolt.buckets().every(({ label }) => V2_BUCKETS.includes(label))) return false;
    const meta = bolt.bucket('meta');
    const index = meta && bolt.get(meta, Buffer.from('consistent_index'));
    return index !== undefined && indexOf(index, 'consistent_index') > 0;
  } catch (error) {
    if (error instanceof ToolError) return false;
    throw error;
  } finally {
    source?.close();
  }
}

/** Throws `kind.unknown` if `database` belongs to a v2 backup. `name` is the directory in the message. */
export function assertNotV2Backup(database: string, name: string): void {
  if (!isV2Database(() => openFile(database))) return;
  throw new ToolError('kind.unknown', `${name} is a v2 backup of etcdctl backup, and has no v3 keys`, {
    where: { file: name },
    hint: [
      'use a backup of snapshot save; Kubespray keeps it beside member/, as snapshot.db',
      'if etcd has run here, its WAL can have later writes: move member/snap/db away, and run recover',
    ],
  });
}
