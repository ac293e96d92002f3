/** Runs the command in the last line of `verify` on damaged directories, and checks the promise of that line. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { VerifyReport } from '../../src/check/report.ts';
import { verify } from '../../src/check/verify.ts';
import { CODES } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { type CommandResult, runCommand } from '../support/command.ts';
import { randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { rounds, SEED } from '../support/tier.ts';
import { adviceText } from '../support/advice.ts';
import { type Damaged, damagedByHand, damagedBySeed, originals } from './damaged-members.ts';

const DIRECTORY_COUNT = rounds(80);
const folder = scratch({ after });
const RESCUED = join(folder, 'rescued.db');

const run = (...argv: string[]): Promise<CommandResult> => runCommand(argv, { directory: folder });

async function keysOf(path: string): Promise<{ revision: number; kvs: unknown }> {
  const { exitCode, stdout, stderr } = await run('kv', 'get', path, '', '--prefix', '-w', 'json');
  assert.equal(exitCode, 0, stderr);
  const { header, kvs } = JSON.parse(stdout) as { header: { revision: number }; kvs: unknown };
  return { revision: header.revision, kvs };
}

/** Returns how much the command saved. */
async function assertPromiseHolds({ path, original }: Damaged, { next }: VerifyReport): Promise<string> {
  const [, command] = adviceText(next).split(/: etcdkit (?=recover )/);
  assert.ok(command, 'the last line has no recover command');
  const words = command.split(' ').map((word) => word.replaceAll("'", ''));
  const alone = await run(...words);
  const needsBackup = /nothing can be recovered.*\n  hint: add a backup/.test(alone.stderr);
  const { exitCode, stdout, stderr } = needsBackup ? await run(...words, original) : alone;
  const isOnlyFreelist = next.recover?.reason === 'freelist';
  assert.ok(exitCode === 0 || (exitCode === 3 && !isOnlyFreelist), `exit ${exitCode}\n${stdout}${stderr}`);
  assert.equal((await verify(RESCUED)).damageCount, 0);
  if (exitCode === 0) assert.deepEqual(await keysOf(RESCUED), await keysOf(original));
  if (isOnlyFreelist) {
    assert.equal((await run('defrag', '--data-dir', path)).exitCode, 0);
    assert.equal((await verify(path)).damageCount, 0);
  }
  if (needsBackup) return 'with a backup';
  return exitCode === 0 ? 'everything' : 'a part';
}

async function check(damaged: Damaged, report: VerifyReport): Promise<string> {
  try {
    return await assertPromiseHolds(damaged, report);
  } catch (cause) {
    const findings = report.findings.map(({ code, message }) => `${code}: ${message}`);
    return assert.fail(
      [damaged.what, ...findings.slice(0, 5), adviceText(report.next), String(cause)].join('\n'),
    );
  } finally {
    rmSync(RESCUED, { force: true });
  }
}

test(`the advice holds for ${DIRECTORY_COUNT} damaged directories (seed ${SEED})`, async (t) => {
  const members = await originals(t);
  const counts = new Map<string, number>();
  for (let draw = 0, count = 0; count < DIRECTORY_COUNT; draw++) {
    const damaged = damagedBySeed(members, randomFor(SEED, draw), folder);
    const report = await verifySnapshot(damaged.path, {}, plainContext());
    if (report.damageCount > 0) {
      const kind = await check(damaged, report);
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
      count++;
    }
    rmSync(damaged.path, { recursive: true, force: true });
  }
  t.diagnostic(JSON.stringify(Object.fromEntries(counts)));
});

/** Codes of the checked layers that `verify` never reports as damage of a directory. */
const NOT_DAMAGE = new Set([
  // Notes.
  ...[
    'log.leftover',
    'log.replay',
    'log.old-restore',
    'mvcc.lease',
    'schema.conf-state',
    'wal.name',
    'wal.record.padding',
  ],
  // Errors of other commands.
  ...['agreement.cluster', 'bolt.not-found', 'log.database-behind', 'mvcc.compacted', 'mvcc.future'],
  // An unsupported file.
  ...['bolt.big-endian', 'schema.rows', 'schema.unsupported'],
  // The advice is `compare`: the files of one member do not show whether it is the wrong one.
  'schema.corrupt',
]);

/** Draws that are tried first, because each reached a new code. The test prints the current list. */
const USEFUL_DRAWS = [
  0, 1, 2, 6, 10, 15, 17, 19, 21, 26, 28, 30, 33, 35, 52, 73, 87, 93, 95, 100, 111, 131, 158, 167, 196, 198,
  514, 772, 1134,
];

test('the advice holds for every finding code', async (t) => {
  const isChecked = (code: string): boolean => /^(?:agreement|bolt|log|mvcc|schema|snap|wal)\./.test(code);
  const missing = new Set(Object.keys(CODES).filter((code) => isChecked(code) && !NOT_DAMAGE.has(code)));
  const checkIfNew = async (damaged: Damaged): Promise<boolean> => {
    const report = await verifySnapshot(damaged.path, {}, plainContext());
    const codes = report.findings.filter(({ severity }) => severity !== 'note').map(({ code }) => code);
    const isNew = codes.filter((code) => missing.delete(code)).length > 0;
    if (isNew) await check(damaged, report);
    rmSync(damaged.path, { recursive: true, force: true });
    return isNew;
  };
  for await (const damaged of damagedByHand(t)) await checkIfNew(damaged);
  const members = await originals(t);
  // A fixed seed, so that the same codes are reached in every run.
  const useful: number[] = [];
  for (const draw of new Set([...USEFUL_DRAWS, ...Array(1500).keys()])) {
    if (missing.size === 0) break;
    if (await checkIfNew(damagedBySeed(members, randomFor(1, draw), folder))) useful.push(draw);
  }
  t.diagnostic(`useful draws: ${useful.join(', ')}`);
  assert.deepEqual([...missing], []);
});
