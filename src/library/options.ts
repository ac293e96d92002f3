/** The options that many functions share, and their conversion for the operations. */
import { prefixEnd } from '../bytes/memory/order.ts';
import { parseDuration } from '../bytes/text/duration.ts';
import { Pacer } from '../bytes/work/pacer.ts';
import { userOf } from '../client/user.ts';
import type { EndpointOptions } from '../client/with-client.ts';
import {
  affectedBy,
  CorruptError,
  type Finding,
  type FindingSink,
  ToolError,
  UsageError,
} from '../errors.ts';
import { type Context, plainContext } from '../input/context.ts';
import { readIdentities } from '../input/identities.ts';
import { parseUntil } from '../state/until-text.ts';
import type { Until } from '../state/until.ts';
import type { ScanRange } from '../store/backend/backend.ts';
import { type Version, VERSIONS } from '../store/versions.ts';

/** Cancellation, logging and progress of one call. Every field is optional, and by default a call prints nothing. */
export type CallContext = Partial<Pick<Context, 'signal' | 'log' | 'notice' | 'progress'>>;

/** Milliseconds, or a text such as `30s`, `26h` or `7d`. */
export type Duration = number | string;

/** A revision, `index:N`, `before-delete:KEY`, a `Date`, or a time such as `2026-03-02 09:00` or `1h ago`. */
export type Point = number | string | Date;

/** The flags of every command that reads files. */
export interface CommonOptions {
  /** Paths of files with secret keys of age, for encrypted inputs. */
  identity?: string | readonly string[] | undefined;
  /** Time to wait for a file lock (10 s by default) or for a silent S3 server (30 s). 0 waits forever. */
  timeout?: Duration | undefined;
}

/** The flags of commands that read a member. */
export interface MemberOptions extends CommonOptions {
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
}

/** The flags that select an earlier state. Pass at most one. */
export interface PointOptions {
  /** Revision to read at. Defaults to the newest. */
  rev?: number | undefined;
  /** Point to read at. */
  until?: Point | undefined;
}

/** The treatment of damage by functions that return only the readable data. */
export interface DamageOptions {
  /** Receives each finding. Without it, the call throws at its end: `CorruptError` for damage, `ToolError` for a skipped object. */
  onFinding?: ((finding: Finding) => void) | undefined;
}

/** The flags for a connection to a running cluster. No environment variable is read. */
export interface ConnectOptions {
  /** Client URLs of the members, as a list or separated by commas. */
  endpoints?: string | readonly string[] | undefined;
  /** Path of the PEM file with the CA certificates. */
  cacert?: string | undefined;
  /** Path of the PEM file with the client certificate. */
  cert?: string | undefined;
  /** Path of the PEM file with the client key. */
  key?: string | undefined;
  /** Accepts any server certificate. */
  insecureSkipTlsVerify?: boolean | undefined;
  /** `name`, or `name:password`. */
  user?: string | undefined;
  /** Password of `user`. */
  password?: string | undefined;
  /** Time to wait for a connection. Defaults to 5 s. */
  dialTimeout?: Duration | undefined;
}

const LOCK_TIMEOUT_MS = 10_000;

export const listOf = <T>(value: T | readonly T[] | undefined): T[] =>
  value === undefined ? [] : ([value].flat() as T[]);

export function millisecondsOf(duration: Duration | undefined): number | undefined {
  const value = typeof duration === 'string' ? parseDuration(duration, { hasDays: true }) : duration;
  if (value === undefined || (typeof value === 'number' && value >= 0)) return value;
  throw new UsageError('usage', `${JSON.stringify(duration)} is not a duration such as 500ms, 26h or 7d`);
}

export const lockTimeoutOf = ({ timeout }: CommonOptions): number =>
  millisecondsOf(timeout) ?? LOCK_TIMEOUT_MS;

export function contextOf({ identity, timeout }: CommonOptions, given: CallContext): Context {
  const { log, ...rest } = given;
  new Pacer({ signal: given.signal }).check();
  const access = {
    identities: listOf(identity).flatMap(readIdentities),
    networkTimeoutMs: millisecondsOf(timeout),
  };
  return plainContext({ ...access, ...rest, ...(log && { log }) });
}

export function untilOf({ until, rev }: PointOptions, { notice }: CallContext): Until | undefined {
  if (until === undefined) return undefined;
  if (rev) throw new UsageError('usage', 'until and rev contradict each other');
  const isTime = until instanceof Date && !Number.isNaN(until.getTime());
  return isTime ? { timeMs: until.getTime() } : parseUntil(String(until), notice);
}

/** Returns undefined without an endpoint. */
export function serverOf(options: ConnectOptions): EndpointOptions | undefined {
  const [endpoint, ...fallbacks] = listOf(options.endpoints)
    .flatMap((one) => one.split(','))
    .filter(Boolean);
  if (endpoint === undefined) return undefined;
  return {
    endpoint,
    fallbacks,
    caFile: options.cacert,
    certFile: options.cert,
    keyFile: options.key,
    skipsVerify: options.insecureSkipTlsVerify,
    user: userOf(options.user, options.password),
    dialTimeoutMs: millisecondsOf(options.dialTimeout),
  };
}

/** Returns `value`. Throws `usage` if it is undefined, which the types cannot prevent in JavaScript. */
export function required<T>(name: string, value: T | undefined): T {
  if (value === undefined) throw new UsageError('usage', `the option ${name} is required`);
  return value;
}

/** Passes `read` a sink for findings, and treats them as {@link DamageOptions} says. */
export async function watchingDamage<T>(
  { onFinding }: DamageOptions,
  read: (report: FindingSink) => Promise<T>,
): Promise<T> {
  let first: Finding | undefined;
  const result = await read(
    onFinding ?? ((finding) => void (finding.severity === 'note' || (first ??= finding))),
  );
  if (first)
    throw new (affectedBy(first) === 'call' ? ToolError : CorruptError)(first.code, first.message, {
      where: first.where,
    });
  return result;
}

/** Throws `usage` for a version that this build does not know. */
export function versionOf({ targetVersion }: { targetVersion?: string | undefined }): Version | undefined {
  const version = VERSIONS.find((one) => one === targetVersion);
  if (version || targetVersion === undefined) return version;
  throw new UsageError(
    'usage',
    `targetVersion takes ${VERSIONS.join(', ')}, not ${JSON.stringify(targetVersion)}`,
  );
}

/** Returns the range of one key, or of all keys with a prefix. */
export function scanRangeOfKey(key: string, { prefix }: { prefix?: boolean | undefined }): ScanRange {
  const from = Buffer.from(key);
  const to = prefix ? prefixEnd(from) : Buffer.concat([from, Buffer.of(0)]);
  return { from, ...(to.length > 0 && { to }) };
}
