/** Helpers that write a store to a database file, so that tests can compare the file with the store. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ShownKey } from '../../../src/inspect/keys/shown-key.ts';
import { buildDatabase, compactedAt, leaseRow, type Pair, sealed } from '../../store/database-builder.ts';
import type { TwinStore } from '../../store/twin-store.ts';

/** Writes the store to a file in `folder` and returns its path. */
export function writeStore(twins: TwinStore, folder: string): string {
  const path = join(folder, `${twins.keys.revision}-${randomUUID()}.db`);
  const records = [...twins.backend.scan('key')].map(({ key, value }): Pair => [key, value]);
  const [scheduled, finished] = twins.marks();
  const marks = {
    ...(scheduled === undefined ? {} : { scheduled }),
    ...(finished === undefined ? {} : { finished }),
  };
  const buckets = { meta: compactedAt(marks), lease: [leaseRow(7n), leaseRow(8n)] };
  writeFileSync(path, sealed(buildDatabase({ records, buckets })));
  return path;
}

/** Formats a key on one line, abbreviating a long value. */
export function formatKey({ key, createRevision, modRevision, version, lease, value }: ShownKey): string {
  let text = '';
  for (const part of value) text += Buffer.from(part).toString('latin1');
  const shown = text.length > 40 ? `${text.slice(0, 9)}…${text.length}` : text;
  return `${key}=${shown} ${createRevision}/${modRevision}/${version}${lease === 0n ? '' : ` lease ${lease}`}`;
}
