/** The promises of `diff`: it lists each difference, and no other. */
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import type { Finding } from '../../../src/errors.ts';
import { type JsonObject, parseJson } from '../../../src/format/proto/json-ids.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { plainContext } from '../../../src/context.ts';
import { type DiffOptions, diff as operation } from '../../../src/commands/diff/diff.ts';
import type { DiffReport, KeyDifference } from '../../../src/inspect/diff/states.ts';
import { buildDatabase, compactedAt, deletion, put } from '../../store/database-builder.ts';
import { readDatabaseRows } from '../../support/database-rows.ts';
import { readFixture } from '../../support/fixtures.ts';
import { expectedKeys, kubernetesDatabase } from '../../support/kubernetes.ts';
import { Random } from '../../support/mutate.ts';
import { scratch } from '../../support/scratch.ts';
import { SEED } from '../../support/tier.ts';
import { unchanged } from '../../support/unchanged.ts';

const folder = scratch({ after });

interface Difference extends DiffReport {
  changes: KeyDifference[];
  findings: Finding[];
  /** Changes formatted as `+key`, `-key` or `~key`. */
  signed: string[];
}

const SIGNS = { added: '+', removed: '-', changed: '~' };

async function diff(before: string, now: string, options: DiffOptions = {}): Promise<Difference> {
  const changes: KeyDifference[] = [];
  const findings: Finding[] = [];
  const onFinding = (finding: Finding): void => void findings.push(finding);
  const onItem = (change: KeyDifference): boolean => changes.push(change) > 0;
  const numbers = await operation(before, now, { ...options, onFinding, onItem }, plainContext());
  const signed = changes.map(({ change, key }) => `${SIGNS[change]}${key}`);
  return { ...numbers, changes, findings, signed };
}

describe('a deleted namespace', () => {
  const { accident } = parseJson(readFixture('kubernetes/k8s-small-after.expected.json')) as {
    accident: JsonObject & { lostKeys: string[]; lastGoodRevision: number };
  };
  const [good, current] = [kubernetesDatabase('k8s-small'), kubernetesDatabase('k8s-small-after')];
  const past = `${current}@${accident.lastGoodRevision}`;

  test('lists exactly the removed and changed keys', async () => {
    const then = new Map(expectedKeys('k8s-small').map((key) => [key.key, key]));
    const changed = expectedKeys('k8s-small-after').filter(
      ({ key, modRevision }) => modRevision !== then.get(key)?.modRevision,
    );
    for (const before of [past, good]) {
      const { changes, signed, ...counts } = await unchanged(current, () => diff(before, current));
      const removed = changes.filter(({ change }) => change === 'removed').map(({ key }) => key);
      assert.deepEqual(removed, accident.lostKeys);
      const others = signed.filter((each) => !each.startsWith('-'));
      assert.deepEqual(
        others,
        changed.map(({ key }) => `~${key}`),
      );
      const { before: keysBefore, after: keysAfter, same, removed: removedCount } = counts;
      assert.deepEqual([keysBefore, keysAfter, same, removedCount], [91, 54, 53, 37]);
    }
    assert.deepEqual((await diff(past, good)).signed, []);
  });
});

describe('any two revisions', () => {
  const path = kubernetesDatabase('k8s-small-after');
  const records = [...readDatabaseRows(path)]
    .filter(([name]) => /^key\/.{34}/.test(name))
    .map(([name, row]) => {
      const { key, value, lease } = keyValue.decode(Buffer.from(row, 'latin1'));
      const text = `${lease} ${Buffer.from(value).toString('latin1')}`;
      return {
        revision: Number(`0x${name.slice(4, 20)}`),
        key: Buffer.from(key).toString('latin1'),
        state: name.endsWith('74') && name.length === 40 ? undefined : text,
      };
    });

  function stateAt(revision: number): Map<string, string> {
    const keys = new Map<string, string>();
    for (const record of records) {
      if (record.revision > revision) break;
      if (record.state === undefined) keys.delete(record.key);
      else keys.set(record.key, record.state);
    }
    return keys;
  }

  test('differ as a reference model predicts, in one file and in two', async () => {
    const copy = join(folder, 'copy.db');
    copyFileSync(path, copy);
    const random = new Random(SEED);
    const anyRevision = (): number => 182 + random.below(181);
    for (let round = 0; round < 12; round++) {
      const [from, to] = [anyRevision(), anyRevision()];
      const [old, now] = [stateAt(from), stateAt(to)];
      const expected = [...new Set([...old.keys(), ...now.keys()])].sort().flatMap((key) => {
        if (old.get(key) === now.get(key)) return [];
        return `${old.has(key) ? (now.has(key) ? '~' : '-') : '+'}${key}`;
      });
      for (const other of [path, copy]) {
        const { signed, before, after: count } = await diff(`${path}@${from}`, `${other}@${to}`);
        assert.deepEqual(signed, expected, `${from} to ${to}`);
        assert.deepEqual([before, count], [old.size, now.size]);
      }
    }
  });
});

describe('key comparison', () => {
  // These values have the same CRC-32C.
  const [one, other] = ['0faee5d1ca3a', '93e105c15205'];
  const write = (name: string, records: Parameters<typeof buildDatabase>[0]): string => {
    const path = join(folder, name);
    writeFileSync(path, buildDatabase(records));
    return path;
  };
  const before = write('before.db', {
    records: [
      put(2, 'again', { value: one }),
      put(3, 'lease', { lease: 7n }),
      put(4, 'other', { value: one }),
      put(5, 'same'),
      put(6, 'recreated'),
    ],
  });
  const now = write('after.db', {
    records: [
      put(2, 'again', { value: one }),
      put(3, 'lease', { lease: 7n }),
      put(4, 'other', { value: one }),
      put(5, 'same'),
      put(6, 'recreated'),
      put(7, 'again', { value: one, createRevision: 2, version: 2 }),
      put(8, 'lease', { lease: 8n, createRevision: 3, version: 2 }),
      put(9, 'other', { value: other, createRevision: 4, version: 2 }),
      deletion(10, 'recreated'),
      put(11, 'recreated'),
    ],
  });

  for (const [name, old] of [
    ['two files', before],
    ['one file', `${now}@6`],
  ] as const) {
    test(`${name}: ignores a rewritten value and detects a CRC collision`, async () => {
      const { changes, signed, same, rewritten } = await diff(old, now);
      assert.deepEqual(signed, ['~lease', '~other']);
      assert.deepEqual(
        changes.map(({ differs }) => differs),
        [['lease'], ['value']],
      );
      assert.deepEqual([same, rewritten], [3, 2]);
      const ignoring = await diff(old, now, { ignoreLease: true });
      assert.deepEqual([ignoring.signed, ignoring.same, ignoring.rewritten], [['~other'], 4, 3]);
    });
  }

  test('compares only keys with the prefix', async () => {
    const { signed, before: keys } = await diff(before, now, { under: 'le' });
    assert.deepEqual([signed, keys], [['~lease'], 1]);
  });

  test('reports value differences on request', async () => {
    const { changes } = await diff(before, now, { values: true });
    assert.deepEqual(
      changes.map(({ values }) => values),
      [undefined, [{ path: '', before: one, after: other }]],
    );
  });

  test('prefers an existing file whose name ends in @REVISION', async () => {
    const odd = `${before}@9`;
    copyFileSync(now, odd);
    assert.deepEqual((await diff(now, odd)).signed, []);
    assert.deepEqual((await diff(`${odd}@6`, odd)).signed, ['~lease', '~other']);
  });

  test('names the file that lacks a requested revision', async () => {
    const compacted = write('compacted.db', {
      records: [put(5, 'a')],
      buckets: { meta: compactedAt({ scheduled: 4, finished: 4 }) },
    });
    for (const [left, right] of [
      [`${compacted}@3`, compacted],
      [`${compacted}@3`, now],
      [now, `${compacted}@3`],
    ] as const) {
      await assert.rejects(diff(left, right), { code: 'mvcc.compacted', where: { file: compacted } });
    }
    await assert.rejects(diff(`${now}@12`, now), { code: 'mvcc.future', where: { file: now } });
  });
});
