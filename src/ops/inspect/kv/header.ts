/** Builds the response header that a server with the same state would send. */
import type { FindingSink } from '../../../errors.ts';
import type { ResponseHeader } from '../../../format/proto/kvpb.ts';
import { listSegments } from '../../../format/wal/reader.ts';
import { walOwnerOf } from '../../../member/identity.ts';
import type { State } from '../../../state/state.ts';
import { schemaRows } from '../../../store/backend/stored-rows.ts';
import { decodeSchema } from '../../../store/schema/state.ts';

/** Returns the header. Malformed member rows are passed to `report`. */
export function headerOf(
  { rows, input, databaseName, newestRevision }: State,
  report: FindingSink,
): ResponseHeader {
  const { members } = decodeSchema(schemaRows(rows), { file: databaseName, report });
  const segments = input.walDir === undefined ? [] : listSegments(input.walDir).segments;
  const ids = members.map(({ id }) => id);
  return { ...walOwnerOf(rows, ids, segments), revision: newestRevision };
}
