/**
 * Seeded damage to a server's LevelDB directory. At startup the server must refuse it or have every key intact. If the
 * files are damaged while it runs, it must return an error or correct data.
 */
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { CorruptError, ToolError } from '../../src/errors.ts';
import type { OpenedMember } from '../../src/server/start/member-options.ts';
import { contentOfSource, type Content, fileOfView } from '../support/database-content.ts';
import { hastyDisk } from '../support/faulty-disk.ts';
import {
  cut,
  damage,
  describeEdit,
  type Edit,
  flipBit,
  type Random,
  randomFor,
  swapUnits,
  zeroUnit,
} from '../support/mutate.ts';
import { openAt, putKeys, takeSnapshot } from '../support/opened-member.ts';
import { scratch } from '../support/scratch.ts';
import { rounds, SEED } from '../support/tier.ts';

const STARTS = rounds(80);
const RUNNING = rounds(24);
const KEYS = 600;
const DATABASE = 'member/snap/db';
const disk = hastyDisk();

function editOf(random: Random, bytes: Uint8Array, isRunning: boolean): Edit {
  const whole = { start: 0, end: bytes.length };
  return random.pick([
    () => flipBit(random, bytes, whole),
    () => flipBit(random, bytes, whole),
    // LevelDB maps tables into memory, so truncating one kills the process.
    () => (isRunning ? flipBit(random, bytes, whole) : cut(random, whole)),
    () => zeroUnit(random, bytes.length, 512),
    () => swapUnits(random, bytes, 64),
  ])();
}

/** Damages one file of a database in place and returns a description. */
function hurt(dataDir: string, random: Random, kinds: RegExp, isRunning = false): string {
  const names = readdirSync(join(dataDir, DATABASE)).filter((name) => kinds.test(name));
  const path = join(dataDir, DATABASE, random.pick(names));
  const bytes = readFileSync(path);
  if (bytes.length === 0) return 'nothing';
  const edit = editOf(random, bytes, isRunning);
  writeFileSync(path, damage(bytes, edit), { flag: 'r+' });
  if (edit.size !== undefined) truncateSync(path, edit.size);
  return `${path}: ${describeEdit(edit)}`;
}

const isTold = (error: unknown): boolean =>
  error instanceof CorruptError || (error instanceof ToolError && error.code === 'log.start');

/** Compares each key individually, then all rows through a backup. */
async function assertSame(
  member: OpenedMember,
  keys: ReadonlyMap<string, string>,
  rows: Content,
): Promise<void> {
  for (const [key, value] of keys) {
    const [found] = member.applier.keys.range({ key: Buffer.from(key), end: undefined });
    assert.ok(found, `${key} is missing`);
    assert.equal(Buffer.from(found.bytes).toString('latin1'), value);
  }
  const view = await member.backend.openView();
  try {
    assert.deepEqual(contentOfSource(await fileOfView(view)).get('key'), rows.get('key'));
  } finally {
    view.close();
  }
}

describe('a damaged LevelDB directory', () => {
  const root = scratch({ after });
  const whole = join(root, 'whole');
  const keys = new Map<string, string>();
  let rows: Content;

  before(async () => {
    let member = await openAt(whole, { engine: 'level', disk });
    await putKeys(member, 'a', KEYS, 300);
    await member.release();
    member = await openAt(whole, { disk });
    await putKeys(member, 'b', KEYS / 4);
    await takeSnapshot(member);
    await putKeys(member, 'c', KEYS / 4);
    await member.backend.commit();
    for (const { key, bytes } of member.applier.keys.range({ key: Buffer.of(0), end: Buffer.of(0) }))
      keys.set(Buffer.from(key, 'latin1').toString(), Buffer.from(bytes).toString('latin1'));
    const view = await member.backend.openView();
    rows = contentOfSource(await fileOfView(view));
    view.close();
    // Copies the state of a killed server, with rows in both tables and the LevelDB log.
    cpSync(whole, join(root, 'killed'), { recursive: true });
    await member.release();
  });

  test(`${STARTS} starts`, async (t) => {
    const counts = { refused: 0, right: 0 };
    const problems: string[] = [];
    for (let i = 0; i < STARTS; i++) {
      const random = randomFor(SEED, 1, i);
      const dataDir = join(root, `start-${i}`);
      cpSync(join(root, 'killed'), dataDir, { recursive: true });
      const what = hurt(dataDir, random, random.pick([/ldb$/, /\.log$/, /^MANIFEST/, /^CURRENT/]));
      try {
        const member = await openAt(dataDir, { disk });
        try {
          await assertSame(member, keys, rows);
          counts.right++;
        } finally {
          await member.release();
        }
      } catch (error) {
        if (isTold(error)) counts.refused++;
        else problems.push(`${what}: ${String(error)}`);
      }
      rmSync(dataDir, { recursive: true });
    }
    t.diagnostic(JSON.stringify(counts));
    assert.deepEqual(problems.slice(0, 5), [], `${problems.length} problems`);
    assert.ok(counts.refused > STARTS / 3);
  });

  for (const isMerged of [false, true]) {
    const when = isMerged ? 'after which it merges its tables' : 'which it reads';
    test(`${RUNNING} mutations under a running server, ${when}`, async (t) => {
      const counts = { told: 0, right: 0 };
      const problems: string[] = [];
      for (let i = 0; i < RUNNING; i++) {
        const random = randomFor(SEED, 2, i);
        const dataDir = join(root, `running-${i}`);
        cpSync(whole, dataDir, { recursive: true });
        const member = await openAt(dataDir, { disk });
        const what = hurt(dataDir, random, /ldb$/, true);
        try {
          if (isMerged) await member.backend.defrag();
          await assertSame(member, keys, rows);
          counts.right++;
        } catch (error) {
          if (isTold(error)) counts.told++;
          else problems.push(`${what}: ${String(error).slice(0, 300)}`);
        }
        await member.release().catch(() => {});
        rmSync(dataDir, { recursive: true });
      }
      t.diagnostic(JSON.stringify(counts));
      assert.deepEqual(problems.slice(0, 5), [], `${problems.length} problems`);
    });
  }
});
