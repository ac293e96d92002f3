/** Compares a recovered backup, and the report about it, with the true history of the cluster. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { MemorySource } from '../../src/base/fs/source.ts';
import { latin1 } from '../../src/base/bytes/order.ts';
import { keyValue } from '../../src/format/proto/mvccpb.ts';
import type { BackendView } from '../../src/store/backend/backend.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';

/** One change of a key. Keys and values are `latin1`. */
export interface Version {
  key: string;
  revision: number;
  /** Undefined for a deletion. */
  value: string | undefined;
  lease: bigint;
}

/** A line of the file that `--lost` writes. Keys are `latin1`. */
interface LostLine {
  loss?: string;
  first?: number;
  last?: number;
  key?: string;
  rangeEnd?: string;
  doubt?: string;
}

/** Returns the records of a database in revision order. */
export function versionsIn(database: Uint8Array | BackendView): Version[] {
  const rows = database instanceof Uint8Array ? new BoltView(new MemorySource(database)) : database;
  return Array.from(rows.scan('key'), ({ key, value }) => {
    const stored = keyValue.decode(value);
    return {
      key: latin1(stored.key),
      revision: Number(Buffer.from(key).readBigUInt64BE()),
      value: key.length === 17 ? latin1(stored.value) : undefined,
      lease: stored.lease,
    };
  }).filter(({ key }) => key !== '');
}

/** Returns the live keys at a revision. */
export function liveAt(versions: readonly Version[], revision = Infinity): Map<string, Version> {
  const live = new Map<string, Version>();
  for (const version of versions) {
    if (version.revision > revision) break;
    if (version.value === undefined) live.delete(version.key);
    else live.set(version.key, version);
  }
  return live;
}

export const identityOf = ({ key, revision, value, lease }: Version): string =>
  JSON.stringify([key, revision, value, String(lease)]);

export function readLost(path: string): LostLine[] {
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => {
    const fields = JSON.parse(line) as Record<string, string | undefined>;
    for (const name of ['key', 'rangeEnd']) {
      const [text, base64] = [fields[name], fields[`${name}Base64`]];
      if (text !== undefined)
        fields[name] = latin1(base64 === undefined ? Buffer.from(text) : Buffer.from(base64, 'base64'));
    }
    return fields;
  });
}

export interface Recovered {
  versions: readonly Version[];
  revision: number;
  lost: readonly LostLine[];
}

/**
 * Fails if the result holds a record that never existed, or differs from the truth in a way that the report does not
 * name, or if the report calls a revision lost that the result holds in full. `history` has every change.
 */
export function assertTruthful(history: readonly Version[], { versions, revision, lost }: Recovered): void {
  const hasLoss = (...kinds: string[]): boolean => lost.some(({ loss = '' }) => kinds.includes(loss));
  const doubtsOf = (name: string): string[] =>
    lost.flatMap(({ key, rangeEnd, doubt }) => {
      const isNamed =
        rangeEnd === undefined ? key === name : key! <= name && (rangeEnd === '\0' || name < rangeEnd);
      return isNamed ? doubt! : [];
    });
  const isInLostRange = (at: number, lines = lost): boolean =>
    lines.some(({ first = 0, last = 0 }) => first <= at && at <= last);

  const existed = new Set(history.map(identityOf));
  const values = new Set(history.map(({ key, value }) => `${key} ${value}`));
  const result = liveAt(versions);
  for (const version of versions.filter((one) => !existed.has(identityOf(one)))) {
    const doubts = doubtsOf(version.key);
    const isReplayed =
      doubts.includes('replayed') ||
      (version.value === undefined && hasLoss('later-writes', 'revisions', 'entries'));
    const isRenumbered =
      isReplayed && (version.value === undefined || values.has(`${version.key} ${version.value}`));
    const isFlagged = doubts.some((doubt) =>
      ['zero-sector', 'conflict', 'history', 'replayed'].includes(doubt),
    );
    assert.ok(
      isRenumbered || isFlagged || hasLoss('values'),
      `invented: ${identityOf(version).slice(0, 200)}`,
    );
  }

  const isRenumbered = lost.some(({ doubt }) => doubt === 'replayed');
  const truth = liveAt(
    history,
    isRenumbered && !hasLoss('later-writes', 'uncommitted') ? Infinity : revision,
  );
  const finalTruth = liveAt(history);
  for (const [key, found] of result) {
    const isRight = [truth, finalTruth].some(
      (live) => live.has(key) && identityOf(live.get(key)!) === identityOf(found),
    );
    // Below a compaction, a range covers only a missing key.
    const ranges = lost.filter(({ loss }) => loss !== 'compacted-keys');
    const isStated = (): boolean =>
      isInLostRange(
        history.findLast((one) => one.key === key && one.revision <= revision)?.revision ?? -1,
        ranges,
      );
    assert.ok(
      isRight || doubtsOf(key).length > 0 || isStated() || hasLoss('values', 'entries'),
      `old without a warning: ${key} at ${found.revision}`,
    );
  }
  for (const [key, version] of truth) {
    const isReported = isInLostRange(version.revision) || doubtsOf(key).length > 0 || hasLoss('values');
    const isAfterEnd = isRenumbered && hasLoss('later-writes', 'entries');
    assert.ok(
      result.has(key) || isReported || isAfterEnd,
      `missing without a warning: ${key} at ${version.revision}`,
    );
  }
  const last = history.at(-1)!.revision;
  assert.ok(
    revision >= last || isRenumbered || hasLoss('later-writes', 'uncommitted'),
    `ends at ${revision} of ${last}`,
  );
}
