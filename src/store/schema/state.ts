/**
 * Decodes the small buckets of a database. A malformed row is reported and skipped. Source: etcd v3.6
 * server/storage/schema, server/etcdserver/version.
 */
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import {
  CorruptError,
  type ErrorCode,
  findingOf,
  type FindingSink,
  labelWhere,
  ToolError,
} from '../../errors.ts';
import { type User, user as userMessage, type Role, role as roleMessage } from '../../format/proto/authpb.ts';
import { type JsonObject, parseJson } from '../../format/proto/json-ids.ts';
import { decodeConfState, decodeMember, isObject, type Member } from '../../format/proto/member-json.ts';
import type { ConfState } from '../../format/proto/raftpb.ts';
import { ALARM_TYPE, type AlarmMember, alarmMember } from '../../format/proto/rpcpb.ts';
import { knownVersion, NEWEST_VERSION, TRAITS, type Traits, type Version } from '../versions.ts';
import { type BucketName, CLUSTER_VERSION, DOWNGRADE, type MetaField } from './buckets.ts';
import { decodeOrigin, type Origin, ORIGIN_KEY } from './origin.ts';
import { indexOf, placeOf, type Row } from './rows.ts';

export interface Downgrade {
  targetVersion: string;
  isEnabled: boolean;
}

export interface SchemaState {
  /** Raft index of the last applied entry. */
  consistentIndex: number | undefined;
  /** Raft term of the last applied entry. It is stored since etcd 3.5. */
  term: number | undefined;
  confState: ConfState | undefined;
  /** The storage version as stored, such as `3.6.0`. It is undefined before etcd 3.6. */
  storageVersion: string | undefined;
  /** The cluster version as stored. etcd treats this value as authoritative since 3.6. */
  clusterVersion: string | undefined;
  downgrade: Downgrade | undefined;
  /** The origin record as stored. It may be void; see `originOf`. */
  storedOrigin?: Origin;
  members: Member[];
  removedMembers: bigint[];
  alarms: AlarmMember[];
  isAuthEnabled: boolean;
  authRevision: number | undefined;
  users: User[];
  roles: Role[];
}

/** Rows by bucket. Missing buckets have no entry. */
export type SchemaRows = ReadonlyMap<string, Row[]>;

/** Decodes all rows. Malformed rows are reported to `report`. If `report` is omitted, a malformed row throws. */
export function decodeSchema(rows: SchemaRows, options: { file: string; report?: FindingSink }): SchemaState {
  const reader = new SchemaReader(rows, options.file, options.report);
  const storedOrigin = reader.cell('meta', ORIGIN_KEY, 'schema.meta', decodeOrigin);
  const state: SchemaState = {
    ...(storedOrigin && { storedOrigin }),
    consistentIndex: reader.metaIndex('consistent_index'),
    term: reader.metaIndex('term'),
    confState: reader.meta('confState', (value) => decodeConfState(value)),
    storageVersion: reader.meta('storageVersion', decodeText),
    clusterVersion: reader.cell('cluster', CLUSTER_VERSION, 'schema.cluster-version', decodeText),
    downgrade: reader.cell('cluster', DOWNGRADE, 'schema.downgrade', decodeDowngrade),
    members: reader.all('members', 'schema.membership', decodeMemberRow),
    removedMembers: reader.all('members_removed', 'schema.membership', removedOf),
    alarms: reader.all('alarm', 'schema.alarm', alarmOf),
    isAuthEnabled: reader.cell('auth', 'authEnabled', 'schema.auth', flagOf) ?? false,
    authRevision: reader.cell('auth', 'authRevision', 'schema.auth', (value) =>
      indexOf(value, 'authRevision'),
    ),
    users: reader.all('authUsers', 'schema.auth', userOf),
    roles: reader.all('authRoles', 'schema.auth', roleOf),
  };
  return hasStaleTerm(state) ? { ...state, term: undefined } : state;
}

/** Returns whether etcd 3.4 has run on a database that etcdutl 3.5 restored. It never updates the term of the restore. */
function hasStaleTerm({ term, clusterVersion, consistentIndex = 0, members }: SchemaState): boolean {
  const version = knownVersion(clusterVersion ?? '');
  return (
    term === 1 && version !== undefined && !TRAITS[version].storesTerm && consistentIndex > members.length
  );
}

class SchemaReader {
  readonly #rows: SchemaRows;
  readonly #file: string;
  readonly #report: FindingSink | undefined;

  constructor(rows: SchemaRows, file: string, report: FindingSink | undefined) {
    this.#rows = rows;
    this.#file = file;
    this.#report = report;
  }

  #attempt<T>(bucket: string, row: Row, code: ErrorCode, decode: (row: Row) => T): T | undefined {
    try {
      return decode(row);
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      const name = Buffer.from(row.key).toString('latin1');
      const where = {
        file: this.#file,
        ...placeOf(row),
        bucket,
        field: `key ${JSON.stringify(name)}`,
      };
      const damage = new CorruptError(code, `${labelWhere(where).field}: ${error.message}`, {
        where,
        cause: error,
      });
      if (!this.#report) throw damage;
      this.#report(findingOf(damage));
      return undefined;
    }
  }

  cell<T>(bucket: BucketName, key: string, code: ErrorCode, decode: (value: Uint8Array) => T): T | undefined {
    const row = this.#rows.get(bucket)?.find((one) => Buffer.from(one.key).toString('latin1') === key);
    return row && this.#attempt(bucket, row, code, () => decode(row.value));
  }

  meta<T>(key: MetaField, decode: (value: Uint8Array) => T): T | undefined {
    return this.cell('meta', key, 'schema.meta', decode);
  }

  metaIndex(key: 'consistent_index' | 'term'): number | undefined {
    return this.meta(key, (value) => indexOf(value, key));
  }

  all<T>(bucket: BucketName, code: ErrorCode, decode: (row: Row) => T): T[] {
    const decoded: T[] = [];
    for (const row of this.#rows.get(bucket) ?? []) {
      const one = this.#attempt(bucket, row, code, decode);
      if (one !== undefined) decoded.push(one);
    }
    return decoded;
  }
}

const malformed = (message: string): CorruptError => new CorruptError('schema.meta', message);

/** Returns whether etcd can parse the text as a version. All three numbers are required. */
export function isSemanticVersion(text: string): boolean {
  return /^\d+\.\d+\.\d+([-+][\w.+-]+)?$/.test(text);
}

/** Decodes a version such as `3.6.0`. */
function decodeText(value: Uint8Array): string {
  const text = latin1(value);
  if (!isSemanticVersion(text)) throw malformed(`${JSON.stringify(text)} is not a version`);
  return text;
}

/** Decodes the row `downgrade` of bucket `cluster`. */
export function decodeDowngrade(value: Uint8Array): Downgrade {
  const object: JsonObject | undefined = asObject(value);
  const target = object?.['target-version'] ?? '';
  const enabled = object?.['enabled'] ?? false;
  if (!object || typeof target !== 'string' || typeof enabled !== 'boolean')
    throw malformed('it is not a downgrade record');
  return { targetVersion: target, isEnabled: enabled };
}

function asObject(value: Uint8Array): JsonObject | undefined {
  const parsed = parseJson(value);
  return isObject(parsed) ? parsed : undefined;
}

function idOf(key: Uint8Array): bigint {
  const text = latin1(key);
  if (!/^(0|[1-9a-f][0-9a-f]{0,15})$/.test(text))
    throw malformed(`${JSON.stringify(text)} is not a member id`);
  return BigInt(`0x${text}`);
}

function decodeMemberRow(row: Row): Member {
  const member = decodeMember(row.value);
  if (member.id !== idOf(row.key))
    throw malformed(`the value has the different member id ${member.id.toString(16)}`);
  return member;
}

function removedOf(row: Row): bigint {
  if (latin1(row.value) !== 'removed')
    throw malformed(`the value is ${JSON.stringify(latin1(row.value))}, expected "removed"`);
  return idOf(row.key);
}

function alarmOf(row: Row): AlarmMember {
  if (row.value.length > 0) throw malformed(`the value has ${row.value.length} bytes, expected none`);
  const alarm = alarmMember.decode(row.key);
  // etcd 3.4 stores an alarm of type NONE, but never writes that field.
  if (alarm.alarm === 0 && alarmMember.encode(alarm).length < row.key.length)
    throw malformed('the alarm has no type');
  return alarm;
}

function flagOf(value: Uint8Array): boolean {
  if (value.length !== 1 || value[0]! > 1) throw malformed(`the flag is ${value.toHex()}`);
  return value[0] === 1;
}

function userOf(row: Row): User {
  const user = userMessage.decode(row.value);
  if (compareBytes(user.name, row.key) !== 0)
    throw malformed(`the value has the different user name ${JSON.stringify(latin1(user.name))}`);
  return user;
}

function roleOf(row: Row): Role {
  const role = roleMessage.decode(row.value);
  if (compareBytes(role.name, row.key) !== 0)
    throw malformed(`the value has the different role name ${JSON.stringify(latin1(role.name))}`);
  return role;
}

/**
 * Returns the stored schema version, or undefined if this build does not know that version. If no version is stored,
 * returns 3.5 for a database that has a term, and 3.4 for one that does not. etcdutl's `migrate` rejects the latter
 * with `missing term information`.
 */
export function schemaVersionOf(state: SchemaState): Version | undefined {
  if (state.storageVersion !== undefined) return knownVersion(state.storageVersion);
  return (state.term ?? 0) > 0 ? '3.5' : '3.4';
}

/** Returns the traits of the schema's version, or of the newest version if this build does not know it. */
export function schemaTraitsOf(state: SchemaState): Traits {
  return TRAITS[schemaVersionOf(state) ?? NEWEST_VERSION];
}

/** Returns whether a member has found that its data differs from that of the others. */
export const hasCorruptAlarm = ({ alarms }: Pick<SchemaState, 'alarms'>): boolean =>
  alarms.some(({ alarm }) => alarm === ALARM_TYPE.corrupt);
