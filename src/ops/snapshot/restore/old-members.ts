/**
 * The members of the cluster that a restore replaces. A member that the restore leaves out goes on serving the old
 * data, so the members of a backup count only while no data directory contradicts them.
 */
import { Pacer } from '../../../bytes/work/pacer.ts';
import type { Member } from '../../../format/proto/member-json.ts';
import type { Context } from '../../../input/context.ts';
import { openDamagedInput } from '../../../input/damaged-input.ts';
import type { OpenedInput } from '../../../input/input.ts';
import { readFinalMembers } from '../../../member/reader.ts';
import { readDatabaseSchema } from '../../../member/schema-reader.ts';
import { isDataError } from '../../../state/base.ts';
import { decodeSchema, type SchemaState } from '../../../store/schema/state.ts';

export interface OldMembers {
  path: string;
  members: Member[];
}

/** Returns the members that each data directory lists. Skips files, and directories whose members are unreadable. */
export async function readOldMembers(paths: readonly string[], context: Context): Promise<OldMembers[]> {
  const found: OldMembers[] = [];
  for (const path of paths) {
    using input = await openDamagedInput(path, {}, context);
    const members = await readDirectoryMembers(input);
    if (members) found.push({ path, members });
  }
  return found;
}

/** Returns raft's members of a data directory, also if its database is lost. Returns undefined if they are unknown. */
export async function readDirectoryMembers({ files, context }: OpenedInput): Promise<Member[] | undefined> {
  if (files.memberDir === undefined) return undefined;
  const members = await readFinalMembers(
    schemaOrEmpty(files.database),
    files,
    new Pacer({ signal: context.signal }),
  );
  return members?.length ? members : undefined;
}

function schemaOrEmpty(database: string): SchemaState {
  try {
    return readDatabaseSchema(database);
  } catch (error) {
    if (!isDataError(error)) throw error;
    return decodeSchema(new Map(), { file: database, report: () => {} });
  }
}
