/** Decodes rows of etcd's buckets and formats them like etcd-dump-db (etcd v3.6 tools/etcd-dump-db). */
import { latin1 } from '../../base/bytes/order.ts';
import { encodeString } from '../../base/text/go-text.ts';
import { CorruptError } from '../../errors.ts';
import { type Permission, permission, role, user } from '../../format/proto/authpb.ts';
import { lease } from '../../format/proto/leasepb.ts';
import { writeText } from '../../format/proto/prototext.ts';
import { FINISHED_KEY, SCHEDULED_KEY } from '../../store/mvcc/marks.ts';
import { RecordView } from '../../store/mvcc/record.ts';
import { indexOf } from '../../store/schema/rows.ts';

/** Text fragments. Byte arrays are printed as with Go's `%q`. */
export type RowText = readonly (string | Uint8Array)[];

export interface DecodedRow {
  text: RowText;
  /** Decoded fields by name. All rows of a bucket have the same names. Byte arrays hold the stored bytes. */
  fields: Readonly<Record<string, string | number | bigint | boolean | Uint8Array>>;
}

type Decoder = (key: Uint8Array, value: Uint8Array) => DecodedRow;

/** Returns a row without decoding it. */
export function rawRow(key: Uint8Array, value: Uint8Array): DecodedRow {
  return { text: ['key=', key, ', value=', value], fields: { key, value } };
}

/**
 * Decodes a row of `bucket`. Returns the raw row if the bucket has no decoder. Throws `CorruptError` if the row is
 * malformed.
 */
export function decodeRow(bucket: string, key: Uint8Array, value: Uint8Array): DecodedRow {
  return (isDecodable(bucket) ? DECODERS[bucket]! : rawRow)(key, value);
}

/** Reports whether the bucket has a decoder. */
export function isDecodable(bucket: string): boolean {
  return Object.hasOwn(DECODERS, bucket);
}

const record = new RecordView();

const DECODERS: Readonly<Record<string, Decoder>> = {
  key(key, value) {
    const problem = record.decodeRevision(key, 0, key.length) ?? record.decodeValue(value, 0, value.length);
    if (problem) throw new CorruptError('mvcc.value', problem);
    const { main, sub, isTombstone, createRevision, modRevision, version } = record;
    const userKey = value.subarray(record.keyStart, record.keyEnd);
    const userValue = value.subarray(record.valueStart, record.valueEnd);
    const revision = `{Revision:{Main:${main} Sub:${sub}} tombstone:${isTombstone}}`;
    const numbers = `created ${createRevision} | mod ${modRevision} | ver ${version}`;
    return {
      text: [`rev=${revision}, value=[key `, userKey, ' | val ', userValue, ` | ${numbers}]`],
      fields: {
        revision: main,
        sub,
        tombstone: isTombstone,
        key: userKey,
        createRevision,
        modRevision,
        version,
        lease: record.lease,
        value: userValue,
      },
    };
  },

  lease(key, value) {
    if (key.length !== 8)
      throw new CorruptError('schema.lease', `the lease id has ${key.length} bytes, expected 8`);
    const id = key.toHex();
    const { ttl, remainingTtl } = lease.decode(value);
    return {
      text: [`lease ID=${id}, TTL=${ttl}s, remaining TTL=${remainingTtl}s`],
      fields: { lease: id, ttl, remainingTtl },
    };
  },

  auth(key, value) {
    const shown = latin1(key) === 'authRevision' ? indexOf(value, 'authRevision') : `[${value.join(' ')}]`;
    return { text: ['key=', key, `, value=${shown}`], fields: { key, value: shown } };
  },

  authRoles(_key, value) {
    const { name, keyPermission } = role.decode(value);
    const permissions = `[${keyPermission.map(permissionText).join(' ')}]`;
    return { text: ['role=', name, `, keyPermission=${permissions}`], fields: { role: name, permissions } };
  },

  authUsers(_key, value) {
    const { name, roles, options } = user.decode(value);
    const shown = options ? (options.noPassword ? 'no_password:true ' : '') : '<nil>';
    const names = roles.flatMap((each, i) => [i === 0 ? '' : ' ', encodeString(each)]);
    return {
      text: ['user=', name, ', roles=[', ...names, `], option=${shown}`],
      fields: { user: name, roles: roles.join(' '), noPassword: options?.noPassword ?? false },
    };
  },

  meta(key, value) {
    const name = latin1(key);
    let shown: string | number;
    if (name === 'consistent_index' || name === 'term') shown = indexOf(value, name);
    else if (name === SCHEDULED_KEY || name === FINISHED_KEY) {
      const problem = record.decodeRevision(value, 0, value.length);
      if (problem) throw new CorruptError('mvcc.compaction', problem);
      shown = `{${record.main} ${record.sub}}`;
    } else return rawRow(key, value);
    return { text: ['key=', key, `, value=${shown}`], fields: { key, value: shown } };
  },
};

function permissionText(value: Permission): string {
  let text = '';
  writeText(permission, value, (part) => (text += typeof part === 'string' ? part : latin1(part)));
  return text;
}
