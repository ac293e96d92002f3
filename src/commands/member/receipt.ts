/**
 * The receipt of `member stop`: one word that tells another host what the data of this member ends with. It is the name,
 * a dot, and a list of numbers with a checksum. Ids and URLs are short digests, so it holds no secret.
 */
import { shortDigest } from '../../base/hash/short-digest.ts';
import type { LastWrite } from '../../check/last-write.ts';
import { UnsupportedError, UsageError } from '../../errors.ts';
import { count, packed } from '../../format/proto/field.ts';
import { message } from '../../format/proto/message.ts';

const VERSION = 1;
const MINUTE_MS = 60_000;
const CLOCK_START_MS = Date.UTC(2020, 0, 1);
export const RECEIPT_AGE_MS_MAX = 60 * MINUTE_MS;
const NAME_LENGTH_MAX = 16;
const CHECKSUM_LENGTH = 4;
const DATA_STATES = ['none', 'whole', 'damaged'] as const;
const BASE64 = { alphabet: 'base64url', omitPadding: true } as const;
const NUMBERS = message('receipt', { values: packed(count(1)) });

/** The end of a member's data. */
export interface DataEnd {
  /** With `damaged`, there can be writes after `lastWrite`. */
  data: (typeof DATA_STATES)[number];
  /** The {@link tagOfId} of the ids, or 0 if they are unknown. */
  memberTag: number;
  clusterTag: number;
  /** The highest revision that it can have reached, if that is known. */
  revision: number | undefined;
  lastWrite: LastWrite | undefined;
}

export interface Receipt extends DataEnd {
  /** The start of the member's name. It is for people, and identifies nothing. */
  name: string;
  /** The {@link tagOfUrl} of its first peer URL. */
  urlTag: number;
  timeMs: number;
}

/** A start without a quorum can mark an entry as committed, and adds no write. */
export const isSameEnd = (a: DataEnd, b: DataEnd): boolean =>
  a.data === b.data &&
  a.clusterTag === b.clusterTag &&
  a.lastWrite?.index === b.lastWrite?.index &&
  a.lastWrite?.digest === b.lastWrite?.digest;

export const tagOfUrl = (url: string): number => shortDigest(url, 21);

/** Takes an id in hex. */
export const tagOfId = (id: string | undefined): number => (id === undefined ? 0 : shortDigest(id, 14) || 1);

const checksumOf = (text: string): string =>
  shortDigest(text, 20).toString(36).padStart(CHECKSUM_LENGTH, '0');

export function encodeReceipt(receipt: Receipt): string {
  const { urlTag, data, memberTag, clusterTag, revision = 0, lastWrite: last } = receipt;
  const minute = Math.max(0, Math.floor((receipt.timeMs - CLOCK_START_MS) / MINUTE_MS));
  const values = [VERSION, minute, urlTag, DATA_STATES.indexOf(data)];
  if (data !== 'none') values.push(memberTag, clusterTag, revision);
  if (last) values.push(last.term, last.index, last.digest);
  if (last?.committed) values.push(last.index - last.committed.index, last.committed.digest);
  const name = receipt.name.replaceAll(/^\W+|[^\w-]/g, '').slice(0, NAME_LENGTH_MAX) || 'member';
  const text = `${name}.${NUMBERS.encode({ values }).toBase64(BASE64)}`;
  return text + checksumOf(text);
}

/** Throws `usage` for a word that is no receipt, and `format.newer`. */
export function parseReceipt(word: string): Receipt {
  const text = word.trim().slice(0, -CHECKSUM_LENGTH);
  const [, name, encoded] = /^([\w-]+)\.([\w-]+)$/.exec(text) ?? [];
  if (name === undefined || text + checksumOf(text) !== word.trim())
    throw new UsageError('usage', `${JSON.stringify(word)} is no receipt, or is mistyped or cut off`, {
      hint: 'paste the whole word that etcdkit member stop has printed; on a stopped member, it prints a new one',
    });
  const { values } = NUMBERS.decode(Uint8Array.fromBase64(encoded!, BASE64));
  const [version, minute = 0, urlTag = 0, state = 0, memberTag = 0, clusterTag = 0, revision, ...rest] =
    values;
  if (version !== VERSION)
    throw new UnsupportedError('format.newer', `the receipt of ${name} is from a later release of etcdkit`, {
      hint: 'use the same release on all hosts',
    });
  const [term, index = 0, digest = 0, distance, committedDigest = 0] = rest;
  const committed = distance === undefined ? undefined : { index: index - distance, digest: committedDigest };
  return {
    name,
    urlTag,
    timeMs: CLOCK_START_MS + minute * MINUTE_MS,
    data: DATA_STATES[state] ?? 'damaged',
    memberTag,
    clusterTag,
    revision: revision || undefined,
    lastWrite: term === undefined ? undefined : { term, index, digest, committed },
  };
}
