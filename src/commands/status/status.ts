/**
 * `snapshot status`: etcdutl's summary of a database, from one walk in key order. Unlike etcdutl it also checks
 * the SHA-256 trailer, and it takes no lock.
 */
import { crc32c } from '../../base/hash/crc32c.ts';
import { compareBytes } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { checkSize } from '../../check/database.ts';
import { DIGEST_MISMATCH } from '../../format/backup/trailer.ts';
import { CorruptError, type Finding, labelWhere } from '../../errors.ts';
import { checkFreelist } from '../../format/bolt/freelist.ts';
import { checkMetas } from '../../format/bolt/meta.ts';
import type { Page } from '../../format/bolt/page.ts';
import type { Context } from '../../context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { hashLeaf } from '../../store/database-hash.ts';
import {
  assertUnchanged,
  checkLostBuckets,
  type Database,
  openDatabase,
  startDigest,
} from '../../store/database.ts';
import { LiveKeys } from '../../store/mvcc/live-keys.ts';
import { RecordView } from '../../store/mvcc/record.ts';

/** The result of `status`. Sizes are in bytes. */
export interface StatusReport {
  /** CRC-32C over every bucket's name, keys and values. */
  hash: number;
  /** Main revision of the last record, or 0 if there is none. */
  revision: number;
  /** Live user keys (etcdutl 3.6 and later). */
  totalKey: number;
  /** Records in all buckets (what etcdutl 3.5 calls total keys). */
  totalRecords: number;
  /** High-water mark in bytes. */
  totalSize: number;
  /** Storage version, such as `3.6.0`. Empty for a database written before etcd 3.6. */
  version: string;
  /** Whether the content matches the SHA-256 trailer. */
  digest: 'good' | 'mismatch' | 'absent';
}

/** Number of errors that etcdutl's form of the message lists. Further errors are only counted. */
const SHOWN_ERRORS = 20;

/** Summarises the database at `path`. Throws `CorruptError` if its pages or its archive are damaged. */
export async function snapshotStatus(path: string, context: Context): Promise<StatusReport> {
  using input = await openInput(path, {}, context);
  input.assertSound();
  input.noteWalIgnored();
  return await input.withDisplayPaths(statusOf(input));
}

/** Throws `backup.digest` if the SHA-256 of the file at `path` did not match. */
export function assertSealed({ digest }: StatusReport, path: string): void {
  if (digest === 'mismatch')
    throw new CorruptError('backup.digest', DIGEST_MISMATCH, { where: { file: path } });
}

async function statusOf(input: OpenedInput): Promise<StatusReport> {
  const { path, context } = input;
  const errors: Finding[] = [];
  let errorCount = 0;
  const add = (finding: Finding): void => {
    errorCount++;
    if (errors.length < SHOWN_ERRORS) errors.push(finding);
  };
  using database = openDatabase(input.database, add);
  using digest = startDigest(database);
  checkMetas(database.source, database.bolt.metas, add);
  const report = await summarise(database, context);
  if (errorCount === 0) checkLostBuckets(database.bolt, add);
  assertUnchanged(database);
  if (errorCount > 0) throw integrityError(errors, errorCount);
  checkSize(database, ({ message }) => context.log.warn({ path }, message));
  if (digest)
    report.digest = compareBytes(await digest.result, database.trailer!) === 0 ? 'good' : 'mismatch';
  return report;
}

async function summarise(database: Database, context: Context): Promise<StatusReport> {
  const { bolt } = database;
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('reading') });
  const keys = new LiveKeys();
  const record = new RecordView();
  const report: StatusReport = {
    hash: 0,
    revision: 0,
    totalKey: 0,
    totalRecords: 0,
    totalSize: bolt.sizeBytes,
    version: '',
    digest: 'absent',
  };

  let pagesDone = 0;
  for (const bucket of bolt.buckets()) {
    report.hash = crc32c(bucket.name, report.hash);
    const leaves = bolt.leaves(bucket);
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      report.hash = hashLeaf(leaf, report.hash);
      report.totalRecords += leaf.count;
      if (bucket.label === 'key') readRevisions(leaf, record, keys, bolt.checker.found.bind(bolt.checker));
      pagesDone += leaf.overflow + 1;
      if (pacer.isDue()) await pacer.yieldIfDue(pagesDone * bolt.live.pageSize, report.totalSize);
    }
    if (bucket.label === 'key') report.revision = record.main;
    if (bucket.label === 'meta') {
      const version = bolt.get(bucket, Buffer.from('storageVersion'));
      report.version = version ? Buffer.from(version).toString('latin1') : '';
    }
  }
  checkFreelist(bolt);
  report.totalKey = keys.count;
  return report;
}

function readRevisions(
  leaf: Page,
  record: RecordView,
  keys: LiveKeys,
  found: (
    ...args: [code: 'mvcc.revision-key' | 'mvcc.value', leaf: Page, message: string, at: number]
  ) => void,
): void {
  const { bytes, count } = leaf;
  keys.beginLeaf(leaf);
  for (let i = 0; i < count; i++) {
    const start = leaf.keyStart(i);
    const keySize = leaf.keySize(i);
    const wrongKey = record.decodeRevision(bytes, start, keySize);
    if (wrongKey) {
      found('mvcc.revision-key', leaf, wrongKey, start - leaf.start);
      continue;
    }
    const valueStart = start + keySize;
    const wrongValue = record.decodeValue(bytes, valueStart, valueStart + leaf.valueSize(i));
    if (wrongValue) found('mvcc.value', leaf, wrongValue, valueStart - leaf.start);
    else keys.add(i, bytes, record);
  }
}

function integrityError(errors: Finding[], count: number): CorruptError {
  const lines = errors.map((error) => `${labelWhere(error.where).unit ?? ''}: ${error.message}`);
  if (count > errors.length) lines.push(`and ${count - errors.length} more`);
  const [first] = errors as [Finding];
  return new CorruptError(first.code, first.message, {
    where: first.where,
    upstream: `snapshot file integrity check failed. ${count} errors found.\n${lines.join('\n')}`,
  });
}
