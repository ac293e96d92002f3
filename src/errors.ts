/**
 * The error classes, findings, and the table of codes.
 *
 * A check reports damage as a {@link Finding}. An operation that cannot do its work throws a {@link ToolError}. Callers
 * branch on the five classes, or on the stable `code` for finer distinctions.
 */
import { type Hint, hinted, hintSteps, toSteps, withSteps } from './base/text/step.ts';

export type { Hint };

/** The part that an error or a finding affects. Code that handles a group of codes decides on this. */
export type Affected =
  /** Only the call: its arguments, its target, or a server. */
  | 'call'
  /** The input could not be read here, so its state is unknown. */
  | 'access'
  /** Like `access`, because the disk is failing. */
  | 'disk'
  /** The path is near the data, but is not the one to pass. */
  | 'path'
  /** The input is not data of etcd, or not in a form that this build reads. */
  | 'format'
  /** The archive or the bundle around the data. */
  | 'archive'
  /** The file as a whole, such as its size or its digest. */
  | 'file'
  /** One meta page. The tree of the other one may be intact. */
  | 'meta'
  /** Only the freelist of an intact tree. `defrag` repairs it. */
  | 'freelist'
  | 'tree'
  | 'level'
  | 'records'
  | 'schema'
  | 'wal'
  /** The database as the base of its WAL: the two contradict each other. */
  | 'base';

/** All error and finding codes. Scripts may rely on the codes, but not on the meanings' wording. */
export const CODES = {
  usage: ['call', 'invalid flags or arguments'],
  'usage.command': ['call', 'there is no such command'],
  'usage.arguments': ['call', 'a command has too few, too many or contradictory arguments'],
  'usage.key-pair': ['call', 'a certificate and a key do not form a usable pair'],
  'usage.format': ['call', 'there is no such output format'],
  interrupted: ['call', 'stopped by a signal'],
  unexpected: ['call', 'a bug in etcdkit'],

  'io.not-found': ['access', 'no such file or directory'],
  'io.exists': ['access', 'the file already exists'],
  'io.permission': ['access', 'the operating system denied access'],
  'io.link': ['access', 'root does not use a path that another user has redirected'],
  'io.not-a-file': ['access', 'a regular file was expected'],
  'io.not-a-directory': ['access', 'a directory was expected'],
  'io.no-space': ['access', 'the disk is full'],
  'io.short-read': ['access', 'the file is shorter than expected, or shrank while it was read'],
  'io.failed': ['access', 'the operating system reported an error'],

  'bytes.truncated': ['tree', 'a value ends beyond its container'],
  'bytes.varint': ['tree', 'a variable-length integer is malformed'],
  'bytes.range': ['tree', 'a 64-bit number is larger than any real file can hold'],

  'disk.in-memory': ['call', 'the directory is not on a disk'],
  'disk.in-use': ['call', 'a running member uses that file system'],
  'lock.held': ['call', 'another process holds the lock on the database or the WAL'],
  'lock.unavailable': ['call', 'file locking is not available on this host'],

  'kind.unknown': ['format', 'the path is not a file or directory of etcd'],
  'kind.empty': ['format', 'the file is empty'],
  'format.newer': [
    'format',
    'a newer etcdkit has written the file, in a format that this build does not know',
  ],
  'kind.several': ['access', 'an archive holds several databases, and none was selected'],
  'kind.packed': ['call', 'the path is an archive, but the command modifies files in place'],

  'bolt.meta.invalid': ['meta', 'a meta page does not carry the bbolt magic'],
  'bolt.meta.version': ['meta', 'a meta page has an unknown bbolt version'],
  'bolt.meta.checksum': ['meta', 'a meta page does not match its checksum'],
  'bolt.meta.field': ['meta', 'a meta page holds an impossible value'],
  'bolt.meta.none': ['meta', 'neither meta page is valid'],
  'bolt.big-endian': ['format', 'the file was written on a big-endian machine'],
  'bolt.page-size': ['tree', 'the page size is not one that bbolt uses'],
  'bolt.page.bounds': ['tree', 'a page lies beyond the end of the database'],
  'bolt.page.id': ['tree', 'a page is zeroed or overwritten'],
  'bolt.page.flags': ['tree', 'a page is of an unexpected type'],
  'bolt.page.overflow': ['tree', 'a page owns more or fewer pages than its content needs'],
  'bolt.page.element': ['tree', 'an element of a page points outside it or leaves a gap'],
  'bolt.page.order': ['tree', 'keys are not in ascending order'],
  'bolt.page.ancestor': ['tree', 'a key is outside the range that its parent page defines'],
  'bolt.page.double-use': ['tree', 'a page is referenced twice'],
  'bolt.page.unreachable': ['tree', 'a page is neither reachable nor free'],
  'bolt.page.freed': ['tree', 'a reachable page is in the freelist'],
  'bolt.page.depth': ['tree', 'the tree is deeper than any real one'],
  'bolt.freelist': ['tree', 'the freelist is malformed'],
  'bolt.bucket': ['tree', 'a bucket header is malformed'],
  'bolt.key': ['tree', 'a key or value is larger than bbolt allows'],
  'bolt.not-found': ['call', 'a bucket, key, page or element does not exist'],

  'level.unavailable': ['level', 'the package classic-level, which the engine level needs, cannot be loaded'],
  'level.damaged': ['level', 'LevelDB reports damage in its files'],
  'level.current': ['level', 'the file CURRENT of a LevelDB names no manifest'],
  'level.manifest': ['level', 'the manifest of a LevelDB is malformed or incomplete'],
  'level.comparator': ['level', 'a LevelDB does not use the bytewise comparator'],
  'level.file.missing': ['level', 'a file that a LevelDB needs is missing'],
  'level.open-files': ['level', 'a LevelDB has more files than this process may open'],
  'level.changing': ['level', 'a LevelDB changed faster than it could be opened'],
  'level.log.checksum': ['level', 'a LevelDB log record does not match its checksum'],
  'level.log.length': ['level', 'a LevelDB log record has an impossible length'],
  'level.log.type': ['level', 'a LevelDB log record has an unknown type'],
  'level.log.fragment': ['level', 'a fragment of a LevelDB log record is missing'],
  'level.log.padding': ['level', 'the padding of a LevelDB log is not zero'],
  'level.log.batch': ['level', 'a batch in a LevelDB log is malformed'],
  'level.log.sequence': ['level', 'rows are missing from a LevelDB log'],
  'level.log.torn': ['level', 'the last write to a LevelDB is incomplete'],
  'level.table.size': ['level', 'the size of a LevelDB table differs from the manifest'],
  'level.table.footer': ['level', 'the footer of a LevelDB table is malformed'],
  'level.table.layout': ['level', 'the blocks of a LevelDB table are not contiguous'],
  'level.table.range': ['level', 'the keys of a LevelDB table contradict the manifest or its index'],
  'level.table.overlap': ['level', 'tables of one level of a LevelDB overlap'],
  'level.block.checksum': ['level', 'a block of a LevelDB table does not match its checksum'],
  'level.block.malformed': ['level', 'a block of a LevelDB table does not decode'],
  'level.snappy': ['level', 'compressed data does not decode'],
  'level.order': ['level', 'rows of a LevelDB are not in ascending order'],
  'level.row.checksum': ['level', 'a row of the database does not match its checksum'],
  'level.row.missing': ['level', 'the number of rows in a bucket differs from the stored count'],
  'level.row.bucket': ['level', 'a row of the database names no bucket'],

  'backup.digest': ['file', 'the SHA-256 trailer does not match the content'],
  'backup.digest-missing': ['file', 'the file carries no SHA-256 trailer'],
  'backup.prefix': ['file', 'lines of text precede the database'],
  'backup.crlf': ['file', 'a CR was inserted before every LF of the file'],
  'backup.size': ['file', 'the file size contradicts the meta pages'],
  'bundle.truncated': ['archive', 'a compressed file or an archive is truncated'],
  'bundle.gzip': ['archive', 'compressed data is damaged, or does not match its checksum or length'],
  'bundle.zstd': ['archive', 'zstd data is damaged, or does not match its checksum'],
  'bundle.lzw': ['archive', 'LZW data is damaged'],
  'bundle.age': ['archive', 'a file that is encrypted with age is damaged or truncated'],
  'bundle.identity': ['access', 'the file is encrypted with age, and no identity fits'],
  'bundle.tar': ['archive', 'a tar archive is malformed'],
  'bundle.zip': ['archive', 'a zip archive is malformed'],
  'bundle.entry': ['archive', 'an archive entry is skipped: a link, a device, a bad path or a duplicate'],
  'bundle.size': ['archive', 'the size of an archive entry differs from its header'],
  'bundle.bomb': ['archive', 'an archive exceeds the limit for unpacked size or number of entries'],
  'bundle.trailing': ['archive', 'data follows the end of an archive or compressed stream'],
  'bundle.compression': ['access', 'the compression or encryption of the file is not supported'],
  'bundle.part': ['archive', 'a part of an archive is missing, or does not match the manifest'],
  'apply.rejected': ['wal', 'a request in the WAL was rejected and had no effect'],
  'apply.panic': ['wal', 'etcd panics on a request in the WAL, which therefore has no effect'],
  'apply.confchange': ['wal', 'an entry holds a membership change that etcd never writes'],
  'backup.short': ['file', 'the server stopped before the backup was complete'],
  'backup.unhealthy': ['call', 'no member is fit to take a backup from'],
  'backup.split': ['call', 'the endpoints belong to different histories'],
  'backup.included': ['call', 'the backup is stored without some of the files to include'],
  'backup.unencrypted': ['call', 'S3 has not confirmed the server-side encryption of the backup'],
  'backup.logins': ['call', 'the WAL holds the tokens of logins, and would not be encrypted'],
  'backup.altered': ['file', 'the size or the digest of a stored backup contradicts its name'],
  'backup.pieces': ['file', 'a piece of the WAL is missing, or the pieces contradict a backup'],
  'backup.unchecked': ['call', 'the name of a backup has no digest to compare'],
  'backup.choice': ['call', 'the names in a folder do not show which backups to use'],
  'backup.too-old': ['call', 'the newest backup is older than allowed'],
  'backup.regressed': ['call', 'the revision or the key count fell since the last backup'],
  'backup.stored': ['call', 'the stored backup differs from the one that was sent'],
  's3.failed': ['access', 'a request to S3 failed, or a download did not finish'],
  's3.changed': ['access', 'an object was replaced during its download'],
  'drill.failed': ['call', 'the server did not start on the restored data, or served other keys'],
  'backup.changing': ['call', 'the database changed while it was read'],

  'proto.malformed': ['tree', 'a message does not decode'],
  'json.malformed': ['tree', 'a JSON value does not parse, or is not of the expected shape'],
  'wal.name': ['wal', 'a file in the WAL directory has a name that etcd does not use'],
  'wal.sequence': ['wal', 'a WAL segment is missing'],
  'wal.record.length': ['wal', 'a record is longer than the rest of its file'],
  'wal.record.crc': ['wal', 'a record does not match its checksum'],
  'wal.record.type': ['wal', 'a record is of an unknown type'],
  'wal.record.malformed': ['wal', 'a record does not decode'],
  'wal.record.padding': ['wal', 'the padding of a record is not zero'],
  'wal.metadata': ['wal', 'the metadata of the WAL is missing or inconsistent'],
  'wal.entry.gap': ['wal', 'entries are missing from the WAL'],
  'wal.entry.term': ['wal', 'an entry carries a lower term than the one before it'],
  'wal.snapshot.missing': ['wal', 'the WAL holds no record of the snapshot to start from'],
  'wal.snapshot.mismatch': ['wal', 'a snapshot record contradicts another'],
  'wal.torn': ['wal', 'the last write to the WAL is incomplete'],
  'snap.name': ['wal', 'a snapshot file is not named by its term and index'],
  'snap.crc': ['wal', 'a snapshot file does not match its checksum'],
  'snap.empty': ['wal', 'a snapshot file is empty'],
  'snap.malformed': ['wal', 'a snapshot file does not decode'],
  'snap.orphan': ['wal', 'a snapshot file has no record in the WAL'],

  'mvcc.revision-key': ['records', 'a revision key is malformed'],
  'mvcc.value': ['records', 'the value of a revision does not decode'],
  'mvcc.mod-revision': ['records', 'the mod revision of a record differs from its revision key'],
  'mvcc.history': ['records', 'create revision or version contradict the history of the key'],
  'mvcc.gap': ['records', 'revisions are missing'],
  'mvcc.lost-record': ['records', 'the last commit lacks records that no compaction has removed'],
  'mvcc.tombstone': ['records', 'a tombstone is malformed or deletes nothing'],
  'mvcc.zeros': ['records', 'zeros have overwritten a part of a Kubernetes object'],
  'mvcc.lease': ['records', 'a key names a lease that does not exist'],
  'mvcc.compaction': ['records', 'the compaction marks contradict each other or the records'],
  'mvcc.compacted': ['call', 'the revision has been compacted'],
  'mvcc.future': ['call', 'the revision is in the future'],

  'schema.bucket': ['schema', 'a bucket that every etcd creates is missing'],
  'schema.meta': ['schema', 'a field of the meta bucket is missing or malformed'],
  'schema.version': ['schema', 'the storage version is malformed or contradictory'],
  'schema.unsupported': ['format', 'the data is of an etcd version that this build does not support'],
  'schema.rows': ['format', 'a bucket other than those of keys and leases exceeds the limit on its rows'],
  'schema.membership': ['schema', 'the membership rows are malformed or contradictory'],
  'schema.conf-state': ['schema', 'the stored confState does not list the members'],
  'schema.lease': ['schema', 'a lease row is malformed'],
  'schema.auth': ['schema', 'a row of users, roles or auth settings is malformed'],
  'schema.alarm': ['schema', 'an alarm is active'],
  'schema.corrupt': ['schema', 'the alarm CORRUPT is active: etcd found that its members differ'],
  'schema.cluster-version': ['schema', 'the cluster version is missing or malformed'],
  'schema.downgrade': ['schema', 'a downgrade is in progress'],
  'log.database-behind': ['wal', 'the database is older than the snapshot at which the WAL starts'],
  'log.leftover': ['wal', 'a file was left behind by an interrupted run'],
  'log.old-restore': [
    'wal',
    'an older etcdctl has restored this directory, and has left rows of the old cluster',
  ],
  'log.start': ['wal', 'a server could not start from this directory'],
  'log.tail': ['wal', 'entries at the end of the WAL are lost or contradict the database'],
  'log.replay': ['wal', 'the state shown is a base with entries of the WAL applied to it'],

  'agreement.content': [
    'base',
    'a key, value or lease in the database differs from the WAL entry that wrote it',
  ],
  'agreement.lost-write': ['base', 'the database lacks a write that its consistent index covers'],
  'agreement.ahead': [
    'base',
    'the database holds writes after its consistent index, which etcd would apply again',
  ],
  'agreement.no-entry': ['base', 'the database holds a revision that no entry of the complete WAL wrote'],
  'agreement.state': ['base', 'a live key, lease, user or role differs from the state that the WAL produces'],
  'agreement.origin': ['base', 'the database is a derived backup, which no WAL continues'],
  'agreement.entry': ['wal', 'etcd cannot apply an entry after the consistent index'],
  'agreement.entry-version': ['wal', 'only the etcd version of the data is known to fail at an entry'],
  'agreement.cluster': ['base', 'the WAL and the database belong to different clusters'],

  'kube.registry': ['call', 'there are no keys under the prefix of a Kubernetes API server'],
  'kube.kind': ['call', 'there is no such kind of Kubernetes object'],
  'kube.not-found': ['call', 'there is no such Kubernetes object, or more than one'],
  'kube.unsupported': [
    'call',
    'the object has a type, an encoding or a depth of nesting that this build does not read',
  ],
  'kube.encrypted': ['call', 'the API server stored the object encrypted'],

  'rpc.status': ['call', 'an API call failed with a gRPC status'],
  'ctl.failed': ['call', 'a client command failed, or rejected its input'],
  'server.listen': ['call', 'the server cannot listen on an address'],
  'backend.failed': ['call', 'an earlier write to the database failed, so the state on disk is unknown'],
  'server.config': ['call', 'the server configuration is contradictory, or needs more than one member'],
  'server.tls': ['call', 'a list of revoked certificates cannot be read'],
  'server.cluster': ['call', 'the directory belongs to a member of a larger cluster'],
  'server.auth': ['call', 'authentication is enabled, and cannot be enforced'],
  'server.password': ['call', 'bcrypt does not accept the password'],
  'server.token': ['call', 'a token for an authenticated user cannot be created'],
  'server.stopped': ['call', 'the server no longer accepts requests'],
  'server.log': ['call', 'the log of the server could not be written'],

  'bundle.manifest': ['archive', 'the manifest of a bundle is malformed, or was changed'],
  'bundle.member': ['call', 'the contacted server runs on another directory'],
  'bundle.command': ['access', 'an external command that receives a bundle failed'],
  'bundle.log': ['call', 'the database lacks acknowledged writes without its WAL'],

  'recover.nothing': ['call', 'the inputs hold no record and no complete WAL'],
  'recover.loss': ['call', 'data would be lost'],
  'recover.doubt': ['call', 'recover would not vouch for the data that is shown'],
  'recover.until': ['call', 'the point to stop at cannot be found in the inputs'],
  'edit.in-place': ['call', 'a member cannot be edited in place'],
  'edit.rejected': ['call', 'an edit is not possible in this state'],
  'kv.clusters': ['call', 'the endpoints lead to several clusters'],
  'kv.incomplete': ['call', 'the input may lack keys that would be deleted'],
  'kv.kubernetes': ['call', 'Kubernetes objects cannot be moved or deleted in etcd itself'],
  'kv.record': ['call', 'the file is not a record of kv restore'],
  'kv.preview': ['call', 'the cluster does not have the revision of the reviewed preview'],

  'host.none': ['call', 'the host has no etcd whose settings this build can read'],
  'host.unresolved': ['call', 'the settings of the etcd of this host cannot be read from its files'],
  'host.service': ['call', 'a command that stops or starts etcd has failed'],
  'member.refused': ['call', "a condition for the change of this host's member is not met"],
  'member.learner': ['call', "this host's member runs, but has no vote"],
  'member.deadline': ['call', "the change of this host's member has not ended in time"],
  declined: ['call', 'the operator has not confirmed the plan'],
  'host.several': ['call', 'the host has several installations of etcd, and none was selected'],

  'restore.handover': ['call', 'k3s or RKE2 must restore its etcd itself'],
  'restore.token': ['call', 'the token of k3s or RKE2 is missing, or does not belong to the backup'],
  'restore.target-exists': ['call', 'the target exists and is not empty'],
  'restore.membership': ['call', 'the cluster configuration contradicts itself'],
  'restore.record': ['call', 'the record of the source of a restore is damaged'],
  'restore.bump': ['call', 'the hosts of a restore would not reach the same revision'],
  'restore.space': ['call', 'not enough free space for the result'],
  'defrag.failed': ['call', 'the rewritten database is not equal to the original'],
  'migrate.unsupported': ['call', 'this migration is not possible'],
  'migrate.failed': ['call', 'the migrated files do not read back as they were written'],
  'migrate.diverges': ['call', 'the migrated member would differ from the other members of its cluster'],
  'migrate.blocked': ['call', 'the target server would not start from the result'],
  'upgrade.start': ['call', 'a server of the target version could not start from these files'],
  'upgrade.storage-version': ['call', 'the schema of the database is newer than the target version'],
  'upgrade.cluster-version': ['call', 'the cluster version is newer than the target version'],
  'upgrade.downgrade': ['call', 'a downgrade is enabled that does not lead to the target version'],
  'upgrade.newer-entry': ['call', 'the WAL holds a request that the target version does not support'],
  'upgrade.v2-request': ['call', 'the WAL holds v2 requests, which the target version cannot read'],
  'upgrade.non-utf8-name': ['call', 'a user or role name is not UTF-8, which etcd 3.7 requires'],
  'upgrade.non-utf8-entry': [
    'call',
    'a WAL entry holds a string that is not UTF-8, which etcd 3.7 cannot decode',
  ],
  'upgrade.v2-content': ['call', 'there is data of the v2 API, which the target version does not serve'],
  'upgrade.membership': [
    'call',
    'the member list in the database is wrong, and the target version relies on it',
  ],
  'upgrade.marked-removed': ['call', 'a current member is marked as removed, or the upgrade would mark it'],
  'upgrade.learners': ['call', 'there are more learners than the target version allows'],
  'upgrade.engine': ['call', 'the database is a LevelDB, which no etcd reads'],
  'upgrade.order': ['call', 'the upgrade skips a minor version'],
  'upgrade.patch': ['call', 'etcd recommends a later patch release before the upgrade'],
  'upgrade.installed': ['call', 'the installed etcd does not fit the versions of its cluster'],
  'upgrade.quorum': ['call', 'the cluster has no quorum while this member restarts'],
  'upgrade.peers': ['call', 'the other members of a running cluster could not be asked'],
  'upgrade.alarm': ['call', 'an alarm is active, so the target version also rejects writes'],
  'upgrade.size': ['call', 'the database has reached its quota'],
  'upgrade.setting': ['call', 'the configuration file has a setting that the target version ignores'],
  'v2store.custom-content': ['call', 'the v2 store holds content that newer servers refuse'],
} as const satisfies Record<string, readonly [affects: Affected, meaning: string]>;

/** A stable, dotted name for one kind of error or finding. */
export type ErrorCode = keyof typeof CODES;

/** Returns the part that an error or a finding affects. */
export function affectedBy({ code, affects }: { code: ErrorCode; affects?: Affected }): Affected {
  return affects ?? CODES[code][0];
}

/** Returns whether the input could not be read, so that nothing is known about its data. */
export function isInaccessible(problem: Parameters<typeof affectedBy>[0]): boolean {
  const affected = affectedBy(problem);
  return affected === 'access' || affected === 'disk';
}

/** Returns the meaning of a code. Unlike a message, it holds no stored bytes. */
export function describeCode(code: ErrorCode): string {
  return CODES[code][1];
}

/** Location of an error or finding. */
export interface Where {
  file?: string;
  /** Byte offset from the start of `file`. */
  offset?: number;
  /** Name of a part of an archive. */
  part?: string;
  /** Id of a bbolt page. */
  page?: number;
  bucket?: string;
  /** Name of a row or field, for display. */
  field?: string;
  /** The client's key that the problem concerns, as `latin1`. Set only if its record was decoded. */
  key?: string;
}

interface ToolErrorOptions {
  where?: Where;
  /** Next step for the operator. */
  hint?: Hint | undefined;
  /** Overrides the table of codes, if the context shows more. */
  affects?: Affected;
  cause?: unknown;
  /** Exact text to print under `--compat`. It is set only if upstream uses a different wording than the message. */
  upstream?: string;
}

/** Base class of all errors that etcdkit throws deliberately. */
export class ToolError extends Error {
  readonly code: ErrorCode;
  readonly where?: Where;
  readonly hint?: string;
  readonly affects?: Affected;
  readonly upstream?: string;

  constructor(code: ErrorCode, message: string, options: ToolErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = new.target.name;
    this.code = code;
    if (options.where) this.where = options.where;
    const steps = toSteps(options.hint);
    withSteps(Object.assign(this, hinted(steps)), steps);
    if (options.affects) this.affects = options.affects;
    if (options.upstream) this.upstream = options.upstream;
  }

  /** The commands in `hint`, each with its words. */
  get steps(): ReadonlyArray<{ text: string; command: string }> | undefined {
    const steps = hintSteps(this).flatMap(({ text, commands }) =>
      commands.map((command) => ({ text, command })),
    );
    return steps.length > 0 ? steps : undefined;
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
  /** Overrides the table of codes, if the context shows more. Read it with {@link affectedBy}. */
  affects?: Affected;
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
    ...hinted(hintSteps(error)),
    ...(error.affects ? { affects: error.affects } : {}),
  };
}

/** Returns a location in the form that messages and JSON show, where `unit` is `page 7` and `field` is `bucket key`. */
export function labelWhere({ file, offset, part, page, bucket, field }: Where): {
  file?: string;
  offset?: number;
  unit?: string;
  field?: string;
} {
  const unit = page === undefined ? part : `page ${page}`;
  const names = [
    ...(bucket === undefined ? [] : [`bucket ${bucket}`]),
    ...(field === undefined ? [] : [field]),
  ];
  return {
    ...(file !== undefined && { file }),
    ...(offset !== undefined && { offset }),
    ...(unit !== undefined && { unit }),
    ...(names.length > 0 && { field: names.join(', ') }),
  };
}

/** Formats a location for messages, such as `file, page 7, offset 28672`. */
export function describeWhere(where: Where): string {
  const { file, unit, field, offset } = labelWhere(where);
  const parts = [file, unit, field, offset === undefined ? undefined : `offset ${offset}`];
  return parts.filter((part) => part !== undefined).join(', ');
}

/** Returns undefined for a `CorruptError`, and rethrows other errors. */
export function ignoreDamage(error: unknown): undefined {
  if (error instanceof CorruptError) return undefined;
  throw error;
}

/**
 * A finding sink for strict readers, which ignores notes. Throws `UnsupportedError` for data of an unsupported etcd
 * version or encoding, and `CorruptError` for any other finding.
 */
export function throwDamage(finding: Finding): void {
  const { severity, code, message, where } = finding;
  if (severity === 'note') return;
  if (code === 'schema.unsupported' || code === 'kube.unsupported')
    throw new UnsupportedError(code, message, { where, hint: hintSteps(finding) });
  throw new CorruptError(code, message, { where });
}

/** Returns whether an error is caused by the data, as opposed to a failing disk, a permission or a signal. */
export function isDataError(error: unknown): error is ToolError {
  if (error instanceof CorruptError || error instanceof RefusedError) return true;
  return (
    error instanceof ToolError &&
    (error.code === 'io.not-found' || ['format', 'path'].includes(affectedBy(error)))
  );
}

/** Returns undefined for an error that the data has caused, and rethrows other errors. */
export function ignoreDataError(error: unknown): undefined {
  if (!isDataError(error)) throw error;
}
