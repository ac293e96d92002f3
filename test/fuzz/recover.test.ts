/** Recovers seeded damage to databases and WALs, and compares the results with the undamaged history. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { test, type TestContext } from 'node:test';
import { latin1 } from '../../src/base/bytes/order.ts';
import { verify } from '../../src/check/verify.ts';
import { ToolError } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import type { RecoverReport } from '../../src/recovery/recover-summary.ts';
import { recover } from '../../src/recovery/recover.ts';
import { filesIn } from '../check/directories.ts';
import { put } from '../store/apply/state-machine.ts';
import { treeOf } from '../support/member-copy.ts';
import {
  changedOffsets,
  cut,
  damage,
  describeEdit,
  type Edit,
  flipBit,
  type Random,
  randomFor,
  zeroUnit,
} from '../support/mutate.ts';
import {
  assertTruthful,
  identityOf,
  liveAt,
  readLost,
  type Version,
  versionsIn,
} from '../support/recovery-truth.ts';
import { scratch } from '../support/scratch.ts';
import { databasePath, SimulatedMember, UNSYNCED_DISK } from '../support/simulated-member.ts';
import { SEED } from '../support/tier.ts';
import { compact, runWorkload, WORKLOADS } from '../support/workloads.ts';
import { type DatabaseMap, mapDatabase } from './database-map.ts';
import { editOf, metaEdit } from './edits.ts';
import { aimedLogEdit } from './log-edits.ts';
import { mapSegment } from './log-map.ts';

const DAMAGE_COUNT = 300;
const PAGE_SIZE = 4096;
const ROUNDS = 12;

/** The files that are left of one cluster, before they are damaged. */
interface Scene {
  name: string;
  history: Version[];
  dataDir: string;
  map: DatabaseMap;
  hasWal: boolean;
  backup?: { path: string; versions: Version[] };
  /** Whether the WAL, with the backup if there is one, holds everything without the database. */
  isRedundant: boolean;
  /** Revision from which the WAL can replace lost records. */
  rebuiltFrom: number;
}

async function scenesOf(
  t: TestContext,
  name: 'mixed' | 'kubernetes',
  isCompacted: boolean,
  random: Random,
): Promise<Scene[]> {
  const member = await SimulatedMember.start(t);
  const history = new Map<string, Version>();
  const rounds: Array<{ index: number; revision: number; database: Buffer }> = [];
  let compactRevision = 0;
  for (let round = 0; round <= ROUNDS; round++) {
    runWorkload(member, WORKLOADS[name], random, round === ROUNDS ? 15 : 50);
    member.apply(
      put(`large${random.below(6)}`, Buffer.from(random.bytes(1000 + random.below(5000))).toString('hex')),
    );
    for (let i = 0; i < 12; i++)
      member.apply(put(`stable/${round}/${i}`, `${'x'.repeat(150)}${random.u32()}`));
    for (const version of versionsIn(member.backend)) history.set(identityOf(version), version);
    if (isCompacted && (round === 4 || round === 8))
      member.apply(compact((compactRevision = member.revision - 20)));
    // The last round is only in the WAL.
    if (round < ROUNDS)
      rounds.push({ index: member.lastIndex, revision: member.revision, database: await member.commit() });
  }
  const { database, revision } = rounds.at(-1)!;
  const path = join(scratch(t), 'backup.db');
  const old = rounds[5]!.database;
  writeFileSync(path, Buffer.concat([old, createHash('sha256').update(old).digest()]));
  const backup = { path, versions: versionsIn(old) };
  const cuts = [rounds[8]!.index, rounds[10]!.index];
  const scene = async (label: string, round: number | undefined, rest: Partial<Scene>): Promise<Scene> => ({
    name: `${name}${isCompacted ? ', compacted' : ''}, ${label}`,
    history: [...history.values()].filter((version) => rest.hasWal !== false || version.revision <= revision),
    dataDir: await member.directory({
      database,
      cuts,
      firstIndex: round === undefined ? 1 : rounds[round]!.index,
    }),
    map: mapDatabase(database),
    hasWal: true,
    isRedundant: false,
    // The mixed workload grants leases twice and uses unknown ones, so the leases of the past cannot be inferred.
    rebuiltFrom:
      rest.hasWal === false || name === 'mixed'
        ? Infinity
        : Math.max(compactRevision, rounds[round ?? 0]!.revision) + 60,
    ...rest,
  });
  return [
    await scene('complete WAL', undefined, { isRedundant: true }),
    await scene('purged WAL', 2, {}),
    await scene('short WAL', 7, {}),
    await scene('backup and WAL', 4, { backup, isRedundant: true }),
    await scene('backup and short WAL', 7, { backup }),
    await scene('database alone', undefined, { hasWal: false }),
    await scene('database and backup', undefined, { hasWal: false, backup }),
  ];
}

function editFor(file: string, bytes: Uint8Array, { map }: Scene, random: Random): Edit {
  const whole = { start: 0, end: bytes.length };
  if (file.endsWith('.wal')) {
    const log = mapSegment(bytes);
    const used = { start: 0, end: log.end };
    return random.pick([
      aimedLogEdit(random, bytes, log),
      flipBit(random, bytes, used),
      cut(random, used),
      zeroUnit(random, log.end, 512),
    ]);
  }
  if (!file.endsWith('/db')) return flipBit(random, bytes, whole);
  const dice = random.below(10);
  if (dice < 3) return zeroUnit(random, bytes.length, PAGE_SIZE);
  if (dice < 4) return metaEdit(random, { bytes, map });
  return editOf(random, { bytes, map });
}

/**
 * Fails if the result lacks a live record of which an intact copy was left. `usurped` holds the keys that damage has
 * written into another record. Nothing shows which of two such records is the right one.
 */
function assertNothingWasted(
  scene: Scene,
  touched: (start: number, end: number) => boolean,
  result: readonly Version[],
  usurped: readonly string[],
): void {
  const found = new Set(result.map(identityOf));
  const inBackup = new Set(scene.backup?.versions.map(identityOf));
  const last = scene.map.records.at(-1)!.main;
  for (const version of liveAt(scene.history).values()) {
    const span = scene.map.records.find(
      ({ main, userKey }) => main === version.revision && userKey === version.key,
    );
    if (
      !span ||
      usurped.includes(version.key) ||
      found.has(identityOf(version)) ||
      result.some(({ key, revision }) => key === version.key && revision > last)
    )
      continue;
    const where = `${version.key} at ${version.revision}`;
    assert.ok(touched(span.page * PAGE_SIZE, span.valueEnd + 1), `not recovered from its page: ${where}`);
    assert.ok(!inBackup.has(identityOf(version)), `not recovered from the backup: ${where}`);
    assert.ok(version.revision < scene.rebuiltFrom, `not recovered from the WAL: ${where}`);
  }
}

/** Returns the new keys of the records whose key was changed. */
function usurpedKeys({ map }: Scene, original: Uint8Array, damaged: Uint8Array): string[] {
  return map.records.flatMap(({ valueStart, userKey }) => {
    const start = Buffer.from(original.buffer).indexOf(userKey, valueStart + 2, 'latin1');
    const key = latin1(damaged.subarray(start, start + userKey.length));
    return key === userKey ? [] : key;
  });
}

/**
 * Returns the history with the values that a swap has changed, if no other input holds them. No check can see these.
 */
function withUnseenDamage(
  { history, map, backup, rebuiltFrom }: Scene,
  result: readonly Version[],
  edit: Edit,
  touched: (start: number, end: number) => boolean,
): Version[] {
  if (!edit.what.startsWith('swap')) return history;
  return history.map((version) => {
    const isSame = ({ key, revision }: Version): boolean =>
      key === version.key && revision === version.revision;
    const span = map.records.find(
      ({ main, userKey }) => main === version.revision && userKey === version.key,
    );
    const isAlone = version.revision < rebuiltFrom && !backup?.versions.some(isSame);
    return (span && isAlone && touched(span.valueStart, span.valueEnd) && result.find(isSame)) || version;
  });
}

/** Returns the outcome, or undefined if no check can see the damage. */
async function tryDamage(scene: Scene, random: Random, folder: string): Promise<string | undefined> {
  const dataDir = join(folder, 'data');
  cpSync(scene.dataDir, dataDir, { recursive: true });
  const isInDatabase = !scene.hasWal || random.chance(0.7);
  const file = isInDatabase
    ? databasePath(dataDir)
    : random.pick(filesIn(dataDir).paths.filter((path) => !path.endsWith('/db')));
  const bytes = new Uint8Array(readFileSync(file));
  const edit = editFor(file, bytes, scene, random);
  const damaged = damage(bytes, edit);
  writeFileSync(file, damaged);
  const input = scene.hasWal ? dataDir : file;
  if ((await verify(input)).damageCount === 0) return undefined;

  const before = treeOf(dataDir);
  const [output, lost] = [join(folder, 'out.db'), join(folder, 'lost.jsonl')];
  let report: RecoverReport | undefined;
  try {
    const inputs = scene.backup ? [input, scene.backup.path] : [input];
    report = await recover(inputs, { output, lost }, plainContext({ disk: UNSYNCED_DISK }));
    assert.deepEqual(treeOf(dataDir), before);
    assert.equal((await verify(output)).damageCount, 0);
    const versions = versionsIn(readFileSync(output));
    const changed = changedOffsets(bytes, edit);
    const touched = (start: number, end: number): boolean =>
      isInDatabase && (end > (edit.size ?? Infinity) || changed.some((at) => start <= at && at < end));
    const history = withUnseenDamage(scene, versions, edit, touched);
    assertTruthful(history, { versions, revision: report.revision, lost: readLost(lost) });
    // Without the end of the database, nothing shows at which revisions the WAL's entries were written.
    const isAnchored = !isInDatabase || edit.size === undefined;
    const usurped = isInDatabase && report.verdict === 'PARTIAL' ? usurpedKeys(scene, bytes, damaged) : [];
    assertNothingWasted(isAnchored ? scene : { ...scene, rebuiltFrom: Infinity }, touched, versions, usurped);
    if (isInDatabase && scene.isRedundant)
      assert.ok(report.verdict !== 'PARTIAL', 'the WAL holds everything');
    if (report.verdict !== 'PARTIAL') assert.deepEqual(liveAt(versions), liveAt(history));
    return report.verdict !== 'PARTIAL' ? 'complete' : (report.losses[0]?.kind ?? 'doubtful keys');
  } catch (error) {
    if (error instanceof ToolError && error.code === 'recover.nothing' && edit.size !== undefined)
      return 'nothing';
    const said = [
      report?.base.kind,
      ...(report?.warnings ?? []),
      ...(report?.losses.map(({ message }) => message) ?? []),
    ];
    const what = `${scene.name}, ${relative(dataDir, file)}: ${describeEdit(edit).slice(0, 120)}`;
    throw new Error([what, ...said, (error as Error).stack!.slice(0, 500)].join('\n    '), { cause: error });
  }
}

test(`recovers ${DAMAGE_COUNT} damages without inventing or hiding anything (seed ${SEED})`, async (t) => {
  const scenes: Scene[] = [];
  for (const name of ['mixed', 'kubernetes'] as const)
    for (const isCompacted of [false, true])
      scenes.push(...(await scenesOf(t, name, isCompacted, randomFor(SEED, 0, scenes.length))));
  const folder = join(scratch(t), 'try');
  const counts: Record<string, number> = {};
  const failures: string[] = [];
  for (let draw = 0, count = 0; count < DAMAGE_COUNT; draw++) {
    const random = randomFor(SEED, 1, draw);
    const outcome = await tryDamage(random.pick(scenes), random, folder).catch((error: unknown) => {
      failures.push(`#${draw} ${(error as Error).message}`);
      return 'failed';
    });
    rmSync(folder, { recursive: true });
    if (outcome === undefined) continue;
    counts[outcome] = (counts[outcome] ?? 0) + 1;
    count++;
  }
  t.diagnostic(JSON.stringify(counts));
  if (failures.length > 0) assert.fail(`${failures.length} failures\n${failures.slice(0, 20).join('\n')}`);
});
