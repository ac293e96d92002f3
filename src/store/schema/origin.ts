/**
 * The origin record: a JSON row in bucket `meta` that tells how etcdkit derived a backup.
 *
 * etcd ignores the row, but `etcdutl snapshot restore` keeps it, and etcd then copies it into every later backup. The
 * record therefore names the state that it describes, and is void in any other state.
 */
import { showBytes } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { CorruptError, RefusedError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { isLaterVersion, readMarker } from '../../format/stored-version.ts';

/** Key of the record in bucket `meta`. */
export const ORIGIN_KEY = 'etcdkit.origin';

export interface Origin {
  /** The command that wrote the backup, such as `edit`. */
  command: string;
  /** One sentence for each change. */
  changes: string[];
  /** Set if data is lost or uncertain. */
  isLossy?: true;
  /** Why a write may be absent. The SHA-256 of the backup would otherwise hide that its source was in doubt. */
  doubt?: string;
  /** Set if `--until` has left later writes out on purpose. */
  isEarlier?: true;
  /** Set in a part, which has only the keys with this prefix. */
  prefix?: string;
  consistentIndex: number;
  revision: number;
  /** Member ids in hex, sorted. */
  members: string[];
  /** Set in place of a record of a later version, whose content is unknown. It is never stored. */
  isNewer?: true;
}

/** Only a part has version 2, so that no earlier release takes it for a whole backup. */
const VERSION = 2;

/** The state that a later version describes is unknown, so it is never void. */
const NEWER_ORIGIN: Origin = {
  command: '(unknown command)',
  changes: [],
  doubt: 'its origin record needs a newer etcdkit, and may say that data is lost',
  consistentIndex: 0,
  revision: 0,
  members: [],
  isNewer: true,
};

/** How etcdkit has derived a backup. */
export interface OriginJson {
  /** The command that wrote the backup, such as `edit`. */
  command: string;
  /** One sentence for each change. */
  changes: string[];
  /** Whether data is lost or uncertain. */
  lossy: boolean;
  /** Why a write may be absent. */
  doubt: string | null;
  /** Set if the backup has only the keys with this prefix. */
  prefix: string | null;
}

export function originJson(origin: Origin | undefined): OriginJson | null {
  if (!origin) return null;
  const { command, changes, isLossy = false, doubt = null, prefix = null } = origin;
  return { command, changes, lossy: isLossy, doubt, prefix };
}

/** The fields of a record that do not identify the state. */
export type OriginFacts = Pick<Origin, 'command' | 'changes'> & {
  isLossy?: boolean | undefined;
  doubt?: string | undefined;
  isEarlier?: boolean | undefined;
  prefix?: string | undefined;
};

/** The fields of a database that identify its state, apart from the revision. */
interface Identity {
  consistentIndex: number | undefined;
  members: ReadonlyArray<Pick<Member, 'id'>>;
}

type OriginSchema = Identity & { storedOrigin?: Origin };

/** Maximum number of changes that a record lists. */
const CHANGES_MAX = 20;

const idsOf = ({ members }: Identity): string[] => members.map(({ id }) => formatId(id)).sort();

/** Returns the record for a backup in the given state. */
export function encodeOrigin(
  { command, changes, isLossy, doubt, isEarlier, prefix }: OriginFacts,
  state: Identity & { revision: number },
): Uint8Array {
  const rest = changes.length - CHANGES_MAX;
  const origin: Origin = {
    command,
    changes: rest > 0 ? [...changes.slice(0, CHANGES_MAX), `made ${plural(rest, 'more change')}`] : changes,
    ...(isLossy && { isLossy }),
    ...(doubt !== undefined && { doubt }),
    ...(isEarlier && { isEarlier }),
    ...(prefix !== undefined && { version: VERSION, prefix }),
    consistentIndex: state.consistentIndex ?? 0,
    revision: state.revision,
    members: idsOf(state),
  };
  return Buffer.from(JSON.stringify(origin));
}

/** Decodes a record. Throws `schema.meta` if it is malformed. */
export function decodeOrigin(value: Uint8Array): Origin {
  const isTexts = (list: unknown): boolean =>
    Array.isArray(list) && list.every((item) => typeof item === 'string');
  let cause: unknown;
  try {
    const origin = JSON.parse(Buffer.from(value).toString()) as Origin;
    if (isLaterVersion(readMarker(origin), VERSION)) return NEWER_ORIGIN;
    const { command, changes, doubt = '', prefix = '', consistentIndex, revision, members } = origin;
    const hasNumbers = [consistentIndex, revision].every(Number.isSafeInteger);
    if (hasNumbers && [[command, doubt, prefix], changes, members].every(isTexts)) return origin;
  } catch (error) {
    cause = error;
  }
  throw new CorruptError('schema.meta', 'it is not an origin record', { cause });
}

/** Returns whether the record only says that `save` has written the exact state of a member. */
export const isExactSave = ({ command, changes, doubt }: Origin): boolean =>
  command === 'save' && changes.length === 0 && doubt === undefined;

/**
 * Returns the record of a derived database, unless it is void. If the revision of the database is unknown, the other
 * fields decide. An exact save is like the backup of a running member, and does not count.
 */
export function originOf(schema: OriginSchema, revision: number | undefined): Origin | undefined {
  const origin = findCurrentOrigin(schema, revision);
  return origin && isExactSave(origin) ? undefined : origin;
}

/** Returns whether `recover` or `save` has written the database in order to keep every write. */
export function isRescued(schema: OriginSchema, revision: number): boolean {
  const origin = findCurrentOrigin(schema, revision);
  return (origin?.command === 'recover' || origin?.command === 'save') && !origin.isEarlier;
}

function findCurrentOrigin(schema: OriginSchema, revision: number | undefined): Origin | undefined {
  const origin = schema.storedOrigin;
  if (origin?.isNewer) return origin;
  if (!origin || origin.consistentIndex !== (schema.consistentIndex ?? 0)) return undefined;
  if (revision !== undefined && Math.max(revision, 1) !== origin.revision) return undefined;
  return origin.members.join() === idsOf(schema).join() ? origin : undefined;
}

/** Throws `recover.loss` if the record is of a later version. */
export function assertOriginKnown(path: string, { storedOrigin }: { storedOrigin?: Origin }): void {
  if (!storedOrigin?.isNewer) return;
  throw new RefusedError('recover.loss', `${path} is in doubt: ${storedOrigin.doubt}`, {
    hint: 'use a newer etcdkit, or pass --accept-loss',
  });
}

/** Returns the limit of a part, as the predicate of a sentence. */
export const describePart = (prefix: string): string =>
  `has only the keys with the prefix ${showBytes(Buffer.from(prefix))}`;

/** Returns the prefix of a part, or undefined for any other database. */
export const findPartPrefix = (schema: OriginSchema): string | undefined =>
  originOf(schema, undefined)?.prefix;

/** Returns whether an operator has changed the state. Any other derived backup only lacks something. */
export function isEdited(origin: Origin | undefined): boolean {
  return origin?.command === 'edit';
}

/** Returns whether the backup differs from the state at its consistent index, so that no WAL continues it. */
export function startsHistory(origin: Origin | undefined): boolean {
  return origin !== undefined && (isEdited(origin) || origin.changes.length > 0);
}

/** Returns the record as lines for the operator. */
export function describeOrigin({ command, changes, doubt = null }: Origin | OriginJson): string[] {
  return [`written by etcdkit ${command}`, ...changes, ...(doubt === null ? [] : [doubt])];
}

/** Returns a warning for each doubt that the record casts on an input. */
export function describeOriginDoubts(origin: Origin | undefined): string[] {
  return [
    ...(origin?.isLossy ? ['the input comes from a partial recovery, so keys may be missing or old'] : []),
    ...(origin?.prefix === undefined ? [] : [`the input ${describePart(origin.prefix)}`]),
    ...(origin?.doubt === undefined ? [] : [`the input is in doubt: ${origin.doubt}`]),
  ];
}

/** Returns why a derived backup cannot be combined with the files of the history that it left. */
export function describeUnused(name: string, { command }: Origin): string {
  return `${name} is not used: etcdkit ${command} started another history with it; restore it on its own`;
}
