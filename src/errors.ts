/**
 * The error classes, findings, and the table of codes. Imports nothing.
 *
 * A check reports damage as a {@link Finding}. An operation that cannot do its work throws a {@link ToolError}. Callers
 * branch on the five classes, or on the stable `code` for finer distinctions.
 */

/** All error and finding codes, with their meanings. Scripts may rely on the codes, but not on the descriptions. */
export const CODES = {
  usage: 'invalid flags or arguments',
  'usage.command': 'there is no such command',
  'usage.arguments': 'a command has too few, too many or contradictory arguments',
  'usage.format': 'there is no such output format',
  interrupted: 'stopped by a signal',
  unexpected: 'a bug in etcdkit',

  'io.not-found': 'no such file or directory',
  'io.exists': 'the file already exists',
  'io.permission': 'the operating system denied access',
  'io.not-a-file': 'a regular file was expected',
  'io.not-a-directory': 'a directory was expected',
  'io.no-space': 'the disk is full',
  'io.short-read': 'the file is shorter than expected, or shrank while it was read',
  'io.failed': 'the operating system reported an error',

  'bytes.truncated': 'a value ends beyond its container',
  'bytes.varint': 'a variable-length integer is malformed',
  'bytes.range': 'a 64-bit number is larger than any real file can hold',

  'lock.held': 'another process holds the lock on the database or the WAL',
  'lock.unavailable': 'file locking is not available on this host',

  'kind.unknown': 'the path is not a file or directory of etcd',
  'kind.empty': 'the file is empty',
  'kind.several': 'an archive holds several databases, and none was selected',
  'kind.packed': 'the path is an archive, but the command modifies files in place',

  'bolt.meta.invalid': 'a meta page does not carry the bbolt magic',
  'bolt.meta.version': 'a meta page has an unknown bbolt version',
  'bolt.meta.checksum': 'a meta page does not match its checksum',
  'bolt.meta.field': 'a meta page holds an impossible value',
  'bolt.meta.none': 'neither meta page is valid',
  'bolt.big-endian': 'the file was written on a big-endian machine',
  'bolt.page-size': 'the page size is not one that bbolt uses',
  'bolt.page.bounds': 'a page lies outside the file or the high-water mark',
  'bolt.page.id': 'a page does not carry its own number',
  'bolt.page.flags': 'a page is of an unexpected type',
  'bolt.page.overflow': 'a page owns more or fewer pages than its content needs',
  'bolt.page.element': 'an element of a page points outside it or leaves a gap',
  'bolt.page.order': 'keys are not in ascending order',
  'bolt.page.ancestor': 'a key is outside the range that its parent page defines',
  'bolt.page.double-use': 'a page is referenced twice',
  'bolt.page.unreachable': 'a page is neither reachable nor free',
  'bolt.page.freed': 'a reachable page is in the freelist',
  'bolt.page.depth': 'the tree is deeper than any real one',
  'bolt.freelist': 'the freelist is malformed',
  'bolt.bucket': 'a bucket header is malformed',
  'bolt.key': 'a key or value is larger than bbolt allows',
  'bolt.not-found': 'a bucket, key, page or element does not exist',

  'level.unavailable': 'the package classic-level, which the engine level needs, is not installed',
  'level.damaged': 'LevelDB reports damage in its files',
  'level.current': 'the file CURRENT of a LevelDB names no manifest',
  'level.manifest': 'the manifest of a LevelDB is malformed or incomplete',
  'level.comparator': 'a LevelDB does not use the bytewise comparator',
  'level.file.missing': 'a file that a LevelDB needs is missing',
  'level.open-files': 'a LevelDB has more files than this process may open',
  'level.changing': 'a LevelDB changed faster than it could be opened',
  'level.log.checksum': 'a LevelDB log record does not match its checksum',
  'level.log.length': 'a LevelDB log record has an impossible length',
  'level.log.type': 'a LevelDB log record has an unknown type',
  'level.log.fragment': 'a fragment of a LevelDB log record is missing',
  'level.log.padding': 'the padding of a LevelDB log is not zero',
  'level.log.batch': 'a batch in a LevelDB log is malformed',
  'level.log.sequence': 'rows are missing from a LevelDB log',
  'level.log.torn': 'the last write to a LevelDB is incomplete',
  'level.table.size': 'the size of a LevelDB table differs from the manifest',
  'level.table.footer': 'the footer of a LevelDB table is malformed',
  'level.table.layout': 'the blocks of a LevelDB table are not contiguous',
  'level.table.range': 'the keys of a LevelDB table contradict the manifest or its index',
  'level.table.overlap': 'tables of one level of a LevelDB overlap',
  'level.block.checksum': 'a block of a LevelDB table does not match its checksum',
  'level.block.malformed': 'a block of a LevelDB table does not decode',
  'level.snappy': 'compressed data does not decode',
  'level.order': 'rows of a LevelDB are not in ascending order',
  'level.row.checksum': 'a row of the database does not match its checksum',
  'level.row.missing': 'the number of rows in a bucket differs from the stored count',
  'level.row.bucket': 'a row of the database names no bucket',

  'backup.digest': 'the SHA-256 trailer does not match the content',
  'backup.digest-missing': 'the file carries no SHA-256 trailer',
  'backup.crlf': 'a CR was inserted before every LF of the file',
  'backup.size': 'the file size contradicts the meta pages',
  'bundle.truncated': 'a compressed file or an archive is truncated',
  'bundle.gzip': 'compressed data is damaged, or does not match its checksum or length',
  'bundle.tar': 'a tar archive is malformed',
  'bundle.zip': 'a zip archive is malformed',
  'bundle.entry': 'an archive entry is skipped: a link, a device, or an unsafe or duplicate path',
  'bundle.size': 'the size of an archive entry differs from its header',
  'bundle.bomb': 'an archive exceeds the limit for unpacked size or number of entries',
  'bundle.trailing': 'data follows the end of an archive or compressed stream',
  'bundle.nested': 'an archive holds another archive or a LevelDB, which cannot be read as a stream',
  'bundle.compression': 'the compression or encryption of the file is not supported',
  'bundle.package': 'a required optional package is not installed',
  'bundle.part': 'a part of a bundle is missing, or does not match the manifest',
  'apply.rejected': 'a request in the WAL was rejected and had no effect',
  'apply.confchange': 'an entry holds a membership change that etcd never writes',
  'backup.short': 'the server stopped before the backup was complete',
  'backup.changing': 'the database changed while it was read',

  'proto.malformed': 'a message does not decode',
  'json.malformed': 'a JSON value does not parse, or is not of the expected shape',
  'wal.name': 'a file in the WAL directory has a name that etcd does not use',
  'wal.sequence': 'a WAL segment is missing',
  'wal.record.length': 'a record is longer than the rest of its file',
  'wal.record.crc': 'a record does not match its checksum',
  'wal.record.type': 'a record is of an unknown type',
  'wal.record.malformed': 'a record does not decode',
  'wal.record.padding': 'the padding of a record is not zero',
  'wal.metadata': 'the metadata of the WAL is missing or inconsistent',
  'wal.entry.gap': 'entries are missing from the WAL',
  'wal.entry.term': 'an entry carries a lower term than the one before it',
  'wal.snapshot.missing': 'the WAL holds no record of the snapshot to start from',
  'wal.snapshot.mismatch': 'a snapshot record contradicts another',
  'wal.torn': 'the last write to the WAL is incomplete',
  'snap.name': 'a snapshot file is not named by its term and index',
  'snap.crc': 'a snapshot file does not match its checksum',
  'snap.empty': 'a snapshot file is empty',
  'snap.malformed': 'a snapshot file does not decode',
  'snap.orphan': 'a snapshot file has no record in the WAL',

  'mvcc.revision-key': 'a revision key is malformed',
  'mvcc.value': 'the value of a revision does not decode',
  'mvcc.mod-revision': 'the mod revision of a record differs from its revision key',
  'mvcc.history': 'create revision or version contradict the history of the key',
  'mvcc.gap': 'revisions are missing',
  'mvcc.tombstone': 'a tombstone is malformed or deletes nothing',
  'mvcc.lease': 'a key names a lease that does not exist',
  'mvcc.compaction': 'the compaction marks contradict each other or the records',
  'mvcc.bump': 'the database was restored with bumped revisions',
  'mvcc.compacted': 'the revision has been compacted',
  'mvcc.future': 'the revision is in the future',

  'schema.bucket': 'a bucket that every etcd creates is missing',
  'schema.meta': 'a field of the meta bucket is missing or malformed',
  'schema.version': 'the storage version is unknown or contradictory',
  'schema.membership': 'the membership rows are malformed or contradictory',
  'schema.conf-state': 'the stored confState does not list the members',
  'schema.lease': 'a lease row is malformed',
  'schema.auth': 'a row of users, roles or auth settings is malformed',
  'schema.alarm': 'an alarm is active',
  'schema.cluster-version': 'the cluster version is missing or malformed',
  'schema.downgrade': 'a downgrade is in progress',
  'log.database-behind': 'the database is older than the snapshot at which the WAL starts',
  'log.leftover': 'a file was left behind by an interrupted run',
  'log.start': 'a server could not start from this directory',
  'log.tail': 'entries at the end of the WAL are lost or contradict the database',
  'log.replay': 'the state shown is a base with entries of the WAL applied to it',

  'agreement.content': 'a key, value or lease in the database differs from the WAL entry that wrote it',
  'agreement.lost-write': 'the database lacks a write that its consistent index covers',
  'agreement.ahead': 'the database holds writes after its consistent index, which etcd would apply again',
  'agreement.no-entry': 'the database holds a revision that no entry of the complete WAL wrote',
  'agreement.state': 'a live key, lease, user or role differs from the state that the complete WAL produces',
  'agreement.origin': 'the database is a derived backup, which no WAL continues',
  'agreement.entry': 'etcd cannot apply an entry after the consistent index',
  'agreement.cluster': 'the WAL and the database belong to different clusters',

  'kube.registry': 'there are no keys under the prefix of a Kubernetes API server',
  'kube.kind': 'there is no such kind of Kubernetes object',
  'kube.not-found': 'there is no such Kubernetes object, or more than one',
  'kube.encrypted': 'the API server stored the object encrypted',

  'rpc.status': 'an API call failed with a gRPC status',
  'ctl.failed': 'a client command failed, or rejected its input',
  'server.listen': 'the server cannot listen on an address',
  'backend.failed': 'an earlier write to the database failed, so the state on disk is unknown',
  'server.config': 'the server configuration is contradictory, or needs more than one member',
  'server.tls': 'a list of revoked certificates cannot be read',
  'server.cluster': 'the directory belongs to a member of a larger cluster',
  'server.auth': 'authentication is enabled, and cannot be enforced',
  'server.password': 'bcrypt does not accept the password',
  'server.token': 'a token for an authenticated user cannot be created',
  'server.stopped': 'the server no longer accepts requests',
  'server.log': 'the log of the server could not be written',

  'bundle.manifest': 'the manifest of a bundle is malformed, or was changed',
  'bundle.member': 'the contacted server runs on another directory',
  'bundle.command': 'an external command that reads or writes a bundle failed',
  'bundle.log': 'the database lacks acknowledged writes without its WAL',

  'recover.nothing': 'the inputs hold no record and no complete WAL',
  'recover.loss': 'data would be lost',
  'recover.until': 'the point to stop at cannot be found in the inputs',
  'edit.in-place': 'a member cannot be edited in place',
  'edit.rejected': 'an edit is not possible in this state',
  'kv.record': 'the file is not a record of kv restore',
  'kv.preview': 'the cluster does not have the revision of the reviewed preview',

  'restore.target-exists': 'the target exists and is not empty',
  'restore.membership': 'the cluster configuration contradicts itself',
  'restore.bump': 'the hosts of a restore would not reach the same revision',
  'restore.space': 'not enough free space for the result',
  'defrag.failed': 'the rewritten database is not equal to the original',
  'migrate.unsupported': 'this migration is not possible',
  'migrate.failed': 'the migrated files do not read back as they were written',
  'migrate.diverges': 'the migrated member would differ from the other members of its cluster',
  'migrate.blocked': 'the target server would not start from the result',
  'upgrade.start': 'a server of the target version could not start from these files',
  'upgrade.storage-version': 'the schema of the database is newer than the target version',
  'upgrade.cluster-version': 'the cluster version is newer than the target version',
  'upgrade.downgrade': 'a downgrade is enabled that does not lead to the target version',
  'upgrade.newer-entry': 'the WAL holds a request that the target version does not support',
  'upgrade.v2-request': 'the WAL holds v2 requests, which the target version cannot read',
  'upgrade.non-utf8-name': 'a user or role name is not UTF-8, which etcd 3.7 requires',
  'upgrade.non-utf8-entry': 'a WAL entry holds a string that is not UTF-8, which etcd 3.7 cannot decode',
  'upgrade.v2-content': 'there is data of the v2 API, which the target version does not serve',
  'upgrade.membership': 'the member list in the database is wrong, and the target version relies on it',
  'upgrade.learners': 'there are more learners than the target version allows',
  'upgrade.engine': 'the database is a LevelDB, which no etcd reads',
  'upgrade.order': 'the upgrade skips a minor version',
  'upgrade.patch': 'the previous minor version must be updated to a patch release first',
  'upgrade.alarm': 'an alarm is active, so the target version also rejects writes',
  'upgrade.size': 'the database has reached its quota',
  'upgrade.setting': 'the configuration file has a setting that the target version ignores',
  'v2store.custom-content': 'the v2 store holds content that newer servers refuse',
} as const;

/** A stable, dotted name for one kind of error or finding. */
export type ErrorCode = keyof typeof CODES;

/** Location of an error or finding: file, byte offset, and the smallest numbered unit at that offset. */
export interface Where {
  file?: string;
  /** Byte offset from the start of `file`. */
  offset?: number;
  /** For example `page 7` or `record 42`. */
  unit?: string;
  /** Human-readable name of a bucket, key or field. */
  field?: string;
}

interface ToolErrorOptions {
  where?: Where;
  /** Next step for the operator. */
  hint?: string;
  cause?: unknown;
  /** Exact text to print under `--compat`. It is set only if upstream uses a different wording than the message. */
  upstream?: string;
}

/** Base class of all errors that etcdkit throws deliberately. */
export class ToolError extends Error {
  readonly code: ErrorCode;
  readonly where?: Where;
  readonly hint?: string;
  readonly upstream?: string;

  constructor(code: ErrorCode, message: string, options: ToolErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = new.target.name;
    this.code = code;
    if (options.where) this.where = options.where;
    if (options.hint) this.hint = options.hint;
    if (options.upstream) this.upstream = options.upstream;
  }
}

/** The data violates its format. */
export class CorruptError extends ToolError {}
/** Flags or arguments are invalid. */
export class UsageError extends ToolError {}
/** The operation would overwrite or lose data, or modify files that a running etcd uses. */
export class RefusedError extends ToolError {}
/** This build does not support the version or feature. */
export class UnsupportedError extends ToolError {}

/** `fatal`: the data is unusable. `lossy`: some data is lost or wrong. `note`: information only. */
export type Severity = 'fatal' | 'lossy' | 'note';

/** A problem or note reported by a check. */
export interface Finding {
  code: ErrorCode;
  severity: Severity;
  where: Where;
  message: string;
  hint?: string;
}

/** Receives findings as they occur. Checks stream findings and never collect them. */
export type FindingSink = (finding: Finding) => void;

/** Converts the error of a strict reader to a finding. */
export function findingOf(error: ToolError, severity: Severity = 'lossy'): Finding {
  return {
    code: error.code,
    severity,
    where: error.where ?? {},
    message: error.message,
    ...(error.hint ? { hint: error.hint } : {}),
  };
}

/** Formats a location for messages, such as `file, page 7, offset 28672`. */
export function describeWhere(where: Where): string {
  const parts = [where.file, where.unit, where.field].filter((part) => part !== undefined);
  if (where.offset !== undefined) parts.push(`offset ${where.offset}`);
  return parts.join(', ');
}
