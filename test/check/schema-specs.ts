/** Databases with altered small buckets, and the findings of the schema check for them. */
import { Pacer } from '../../src/base/work/pacer.ts';
import { walkDatabase } from '../../src/check/database.ts';
import { checkSchema } from '../../src/check/schema.ts';
import type { Finding } from '../../src/errors.ts';
import type { BoltFile } from '../../src/format/bolt/file.ts';
import { role, user } from '../../src/format/proto/authpb.ts';
import {
  buildDatabase,
  compactedAt,
  type DatabaseSpec,
  MEMBER,
  metaRows,
  openBytes,
  type Pair,
  text,
} from '../store/database-builder.ts';

export async function findingsOf(bolt: BoltFile): Promise<Finding[]> {
  const findings: Finding[] = [];
  const ignore = (): void => {};
  const walk = await walkDatabase(bolt, { pages: ignore, history: ignore, schema: ignore }, new Pacer());
  checkSchema(walk, (finding) => findings.push(finding));
  return findings;
}

export const check = (spec: DatabaseSpec): Promise<Finding[]> =>
  findingsOf(openBytes(buildDatabase(spec), () => {}));

export const OTHER = { ...MEMBER, id: 0xabcn, name: 'other', peerUrls: ['http://127.0.0.1:3380'] };
export const ROOT = {
  name: text('root'),
  password: text('$2a$10$x'),
  roles: ['root'],
  options: { noPassword: false },
};
export const READER = {
  name: text('reader'),
  keyPermission: [{ permType: 0, key: text('a'), rangeEnd: text('b') }],
};
export const userRow = (over: Partial<typeof ROOT>): Pair => [
  over.name ?? ROOT.name,
  user.encode({ ...ROOT, ...over }),
];
export const roleRow = (over: Partial<typeof READER>): Pair => [
  READER.name,
  role.encode({ ...READER, ...over }),
];

export const meta = (over: Parameters<typeof metaRows>[0]): DatabaseSpec => ({
  buckets: { meta: metaRows(over) },
});
export const members = (...rows: Pair[]): DatabaseSpec => ({ buckets: { members: rows } });
export const cluster = (over: Readonly<Record<string, string>> = {}): DatabaseSpec => ({
  buckets: {
    cluster: Object.entries({ clusterVersion: '3.6.0', ...over }).map(([key, value]) => [
      text(key),
      text(value),
    ]),
  },
});
export const pending = (records: Pair[], scheduled: number): DatabaseSpec => ({
  records,
  buckets: { meta: compactedAt({ scheduled }) },
});
