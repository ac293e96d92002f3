/**
 * Decodes a delta of gardener's etcd-backup-restore: a JSON array of `{etcdEvent, time}`, followed by the SHA-256 of
 * that array. Source: gardener/etcd-backup-restore pkg/snapshot/snapshotter.
 */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type Extent, extentChunks } from '../../bytes/disk/chunks.ts';
import { CorruptError } from '../../errors.ts';
import { type JsonValue, parseJson } from '../proto/json-ids.ts';
import { isObject } from '../proto/member-json.ts';
import { EVENT_TYPE, type KeyValue } from '../proto/mvccpb.ts';
import { TRAILER_SIZE } from './trailer.ts';

const [OPEN, CLOSE] = Buffer.from('{}');

export interface DeltaEvent {
  isDelete: boolean;
  /** For a deletion, only `key` and `modRevision` are set. */
  kv: KeyValue;
  /** Time at which gardener received the event, in milliseconds since 1970, with a fraction. */
  timeMs: number;
}

const malformed = (file: string, problem: string): CorruptError =>
  new CorruptError('delta.malformed', `${file} is damaged: ${problem}`, { where: { file } });

/** Throws `delta.malformed` unless the content matches its SHA-256. `file` is the name in messages. */
export async function assertDeltaDigest(content: Extent, file: string, signal?: AbortSignal): Promise<void> {
  const to = content.size - TRAILER_SIZE;
  if (to <= 0) throw malformed(file, `it has ${content.size} bytes`);
  const hash = createHash('sha256');
  for await (const chunk of extentChunks(content, { to, signal })) hash.update(chunk);
  const stored = new Uint8Array(TRAILER_SIZE);
  content.readInto(to, stored);
  if (!hash.digest().equals(stored)) throw malformed(file, 'it does not match its SHA-256');
}

/** Yields the events of each revision in order. Memory use is that of one revision. Throws `delta.malformed`. */
export async function* deltaRevisions(
  content: Extent,
  file: string,
  signal?: AbortSignal,
): AsyncGenerator<DeltaEvent[]> {
  let events: DeltaEvent[] = [];
  for await (const text of objectsOf(content, file, signal)) {
    const event = decodeDeltaEvent(text);
    if (!event) throw malformed(file, 'an item is not an event of etcd');
    if (events.length > 0 && event.kv.modRevision !== events[0]!.kv.modRevision) {
      yield withoutRepeats(events);
      events = [];
    }
    events.push(event);
  }
  if (events.length === 0) throw malformed(file, 'it has no events');
  yield withoutRepeats(events);
}

/** A delta can hold a whole revision several times. A repeated key proves nothing, because a transaction can change it twice. */
function withoutRepeats(events: DeltaEvent[]): DeltaEvent[] {
  const isSame = (a: DeltaEvent, b: DeltaEvent): boolean =>
    a.isDelete === b.isDelete && isDeepStrictEqual(a.kv, b.kv);
  const period = events.findIndex(
    (_, size) =>
      size > 0 &&
      events.length % size === 0 &&
      events.every((one, at) => at < size || isSame(one, events[at - size]!)),
  );
  return period < 0 ? events : events.slice(0, period);
}

/** Yields the text of each item of the array. The strings in it are names, base64 and times, which have no braces. */
async function* objectsOf(content: Extent, file: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
  let pieces: Uint8Array[] = [];
  let depth = 0;
  for await (const chunk of extentChunks(content, { to: content.size - TRAILER_SIZE, signal })) {
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      if (chunk[at] === OPEN && depth++ === 0) start = at;
      if (chunk[at] !== CLOSE || --depth !== 0) continue;
      yield Buffer.concat([...pieces, chunk.subarray(start, at + 1)]);
      pieces = [];
    }
    if (depth > 0) pieces.push(chunk.slice(start));
  }
  if (depth !== 0) throw malformed(file, 'its JSON is incomplete');
}

/** Returns undefined if the text is not an event. Go's JSON omits the fields that are zero. */
function decodeDeltaEvent(text: Uint8Array): DeltaEvent | undefined {
  let item: JsonValue;
  try {
    item = parseJson(text);
  } catch {
    return undefined;
  }
  const { etcdEvent, time } = isObject(item) ? item : {};
  const { type = EVENT_TYPE.put, kv } = isObject(etcdEvent) ? etcdEvent : {};
  if (!isObject(kv) || (type !== EVENT_TYPE.put && type !== EVENT_TYPE.delete)) return undefined;
  const {
    key,
    value = '',
    lease = 0,
    version = 0,
    create_revision: created = 0,
    mod_revision: modified,
  } = kv;
  const timeMs =
    typeof time === 'string'
      ? Date.parse(time) + Number(`0.${/\.\d{3}(\d+)/.exec(time)?.[1] ?? 0}`)
      : Number.NaN;
  if (typeof key !== 'string' || key === '' || typeof value !== 'string' || Number.isNaN(timeMs))
    return undefined;
  if (!isCount(version) || !isCount(created) || !isCount(modified)) return undefined;
  if (typeof lease !== 'bigint' && !Number.isSafeInteger(lease)) return undefined;
  return {
    isDelete: type === EVENT_TYPE.delete,
    timeMs,
    kv: {
      key: Buffer.from(key, 'base64'),
      createRevision: created,
      modRevision: modified,
      version,
      value: Buffer.from(value, 'base64'),
      lease: BigInt.asIntN(64, BigInt(lease as bigint | number)),
    },
  };
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
