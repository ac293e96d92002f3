/** Turns the flags of `edit` into its changes. */
import { UsageError } from '../../errors.ts';
import type { EditChanges } from './changes.ts';

interface ChangeFlags extends Record<'delete' | 'delete-prefix' | 'revoke-lease', readonly string[]> {
  compact: string | undefined;
  disarm: boolean;
  auth: 'disable' | undefined;
  /** Name of the user whose password changes. The caller adds that change. */
  password: string | undefined;
}

const NAMES = ['compact', 'delete', 'delete-prefix', 'disarm', 'revoke-lease', 'auth', 'password'] as const;

/** Throws `usage` for an invalid value, or if there is no change. */
export function parseChanges(flags: ChangeFlags): EditChanges {
  if (NAMES.flatMap<unknown>((name) => flags[name]).every((value) => value === undefined || value === false))
    throw new UsageError('usage.arguments', 'no change was named', {
      hint: `pass one of ${NAMES.map((name) => `--${name}`).join(', ')}`,
    });
  // An unset shell variable must not select all keys, or pass as an edit without a change.
  for (const name of ['delete', 'delete-prefix', 'revoke-lease'] as const) {
    if (flags[name].includes('')) throw new UsageError('usage', `--${name} needs a value that is not empty`);
    // Node replaces other bytes with this character, so the value would name another key.
    if (flags[name].some((value) => value.includes('\ufffd')))
      throw new UsageError('usage', `--${name} needs a value in UTF-8`);
  }
  const { compact } = flags;
  if (compact !== undefined && !/^(?:latest|[1-9]\d{0,14})$/.test(compact))
    throw new UsageError('usage', `--compact: ${JSON.stringify(compact)} is not a revision`);
  return {
    revokeLeases: flags['revoke-lease'].flatMap((text) => text.split(',')).map(readLease),
    deleteKeys: flags.delete.map((key) => Buffer.from(key)),
    deletePrefixes: flags['delete-prefix'].map((prefix) => Buffer.from(prefix)),
    compact: compact === undefined || compact === 'latest' ? compact : Number(compact),
    disarm: flags.disarm,
    disableAuth: flags.auth === 'disable',
    password: undefined,
  };
}

function readLease(text: string): bigint | 'expired' {
  if (text === 'expired') return text;
  if (/^[0-9a-f]{1,16}$/i.test(text)) return BigInt.asIntN(64, BigInt(`0x${text}`));
  throw new UsageError('usage', `--revoke-lease: ${JSON.stringify(text)} is not a hex id`);
}
