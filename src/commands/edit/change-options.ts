/** The options of `edit` that name changes, and their parser. */
import { UsageError } from '../../errors.ts';
import { contradiction } from '../../ui/flags.ts';
import type { EditChanges } from './changes.ts';

/** The changes of an edit. At least one is required. */
export interface ChangeOptions {
  /** Drops the history before this revision. `true` and `latest` drop all history. */
  compact?: number | boolean | string | undefined;
  /** Keys to delete. */
  delete?: readonly string[] | undefined;
  /** Prefixes whose keys are deleted. */
  deletePrefix?: readonly string[] | undefined;
  /** Writes only the live keys with this prefix and their leases, without history, users and members. */
  keepPrefix?: string | undefined;
  /** Clears all alarms. */
  disarm?: boolean | undefined;
  /** Leases to revoke with their keys: ids in hex, or `expired`. */
  revokeLease?: readonly string[] | undefined;
  /** Turns authentication off. Users and roles are kept. */
  auth?: 'disable' | undefined;
  /** Name of the user whose password changes. It needs `onPassword`. */
  password?: string | undefined;
  /** Returns the new password. It is called after the other options have been accepted. */
  onPassword?: ((user: string) => string | Promise<string>) | undefined;
}

/** Returns the changes, and asks for the password last. Throws `usage` for an invalid value, or if there is no change. */
export async function readChanges(options: ChangeOptions): Promise<EditChanges> {
  const { compact, delete: keys = [], deletePrefix = [], revokeLease = [], disarm = false, auth } = options;
  const { keepPrefix } = options;
  const lists = {
    delete: keys,
    'delete-prefix': deletePrefix,
    'keep-prefix': keepPrefix === undefined ? [] : [keepPrefix],
    'revoke-lease': revokeLease,
  };
  const values = [compact, disarm, auth, options.password, ...Object.values(lists).flat()];
  if (values.every((value) => value === undefined || value === false))
    throw new UsageError('usage.arguments', 'no change was named', {
      hint: 'pass one of --compact, --delete, --delete-prefix, --keep-prefix, --disarm, --revoke-lease, --auth, --password',
    });
  // An unset shell variable must not select all keys, or pass as an edit without a change.
  for (const [name, list] of Object.entries(lists)) {
    if (list.includes('')) throw new UsageError('usage', `--${name} needs a value that is not empty`);
    // Node replaces other bytes with this character, so the value would name another key.
    if (list.some((value) => value.includes('\ufffd')))
      throw new UsageError('usage', `--${name} needs a value in UTF-8`);
  }
  // A part has no history, no alarms and no users, and must have every key of its prefix.
  const others = {
    compact,
    disarm,
    auth,
    password: options.password,
    delete: keys[0],
    'delete-prefix': deletePrefix[0],
    'revoke-lease': revokeLease[0],
  };
  const other = Object.entries(others).find(([, value]) => value);
  if (keepPrefix !== undefined && other) throw contradiction('keep-prefix', other[0]);
  return {
    keepPrefix,
    compact: readCompaction(compact),
    revokeLeases: revokeLease.flatMap((text) => text.split(',')).map(readLease),
    deleteKeys: keys.map((key) => Buffer.from(key)),
    deletePrefixes: deletePrefix.map((prefix) => Buffer.from(prefix)),
    disarm,
    disableAuth: auth === 'disable',
    password: await readNewPassword(options),
  };
}

function readCompaction(value: ChangeOptions['compact']): EditChanges['compact'] {
  if (value === undefined || value === false) return undefined;
  if (value === true || value === 'latest') return 'latest';
  if (/^[1-9]\d{0,14}$/.test(String(value))) return Number(value);
  throw new UsageError('usage', `--compact: ${JSON.stringify(value)} is not a revision`);
}

async function readNewPassword({
  password: user,
  onPassword,
}: ChangeOptions): Promise<EditChanges['password']> {
  if (user === undefined) return undefined;
  const password = await onPassword?.(user);
  if (typeof password === 'string') return { user, password };
  throw new UsageError('usage', 'the option password needs onPassword, which returns the new password');
}

function readLease(text: string): bigint | 'expired' {
  if (text === 'expired') return text;
  if (/^[0-9a-f]{1,16}$/i.test(text)) return BigInt.asIntN(64, BigInt(`0x${text}`));
  throw new UsageError('usage', `--revoke-lease: ${JSON.stringify(text)} is not a hex id`);
}
