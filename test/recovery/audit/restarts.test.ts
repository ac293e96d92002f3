/** Members that have continued on a database with the effects of entries which their WAL has lost. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { ToolError } from '../../../src/errors.ts';
import { formatSnapName } from '../../../src/format/snap/file.ts';
import { plainContext } from '../../../src/context.ts';
import { snapFile } from '../../check/directories.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { backupOf } from '../../fuzz/simulation/files.ts';
import { REFUSALS } from '../../fuzz/simulation/judge.ts';
import { drawConditional, drawRequest, drawRestricted } from '../../fuzz/simulation/requests.ts';
import { isSameState, stateOf, viewOf } from '../../fuzz/simulation/state.ts';
import { grant, put, remove } from '../../store/apply/state-machine.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { randomFor } from '../../support/mutate.ts';
import { scratch } from '../../support/scratch.ts';
import {
  databasePath,
  type Request,
  SimulatedMember,
  UNSYNCED_DISK,
} from '../../support/simulated-member.ts';
import { isFull } from '../../support/tier.ts';
import { compact, puts } from '../../support/workloads.ts';

const PAGE_SIZE = 4096;

/** Returns the verdict for a database with the effects of `stored`, beside a WAL that has `logged` in their place. */
async function verdictOf(
  t: TestContext,
  { stored, logged }: Record<'stored' | 'logged', Request[]>,
): Promise<string> {
  const member = await SimulatedMember.start(t);
  for (const [i, request] of stored.entries()) member.misapply(logged[i]!, request);
  member.apply(...puts(200));
  const database = await member.commit();
  const { page } = mapDatabase(database).records.at(-1)!;
  database.fill(0, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
  return (await recoverGraded([await member.directory({ database })], {}, plainContext())).verdict;
}

const NO_WRITE: Request = { authUserList: {} };

const OLD_DATA: Record<string, Record<'stored' | 'logged', Request[]>> = {
  keys: { stored: ['a', 'b', 'c'].map((key) => put(key, 'old')), logged: puts(3) },
  'a lease': { stored: [grant(5n)], logged: [NO_WRITE] },
  'a role': { stored: [{ authRoleAdd: { name: 'old' } }], logged: [NO_WRITE] },
  'a user': { stored: [{ authUserAdd: { name: 'old', options: { noPassword: true } } }], logged: [NO_WRITE] },
};

for (const [name, { stored, logged }] of Object.entries(OLD_DATA))
  test(`does not drop ${name} of a damaged database that the WAL has never created`, async (t) => {
    assert.equal(await verdictOf(t, { stored, logged: stored }), 'CONSISTENT');
    assert.equal(await verdictOf(t, { stored, logged }), 'PARTIAL');
  });

test('does not bring back a user whose deletion the WAL has lost', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply({ authUserAdd: { name: 'bob', options: { noPassword: true } } }, ...puts(3));
  member.misapply(NO_WRITE, { authUserDelete: { name: 'bob' } });
  member.apply(...puts(3));
  assert.equal((await recoverGraded([await member.directory()], {}, plainContext())).verdict, 'PARTIAL');
});

test('takes the value from the WAL if one record is damaged, although the first write is compacted', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a', 'first'), put('a', 'second'), put('b', 'intact value'), compact(4));
  const content = (await member.commit()).toString('latin1').replaceAll('intact value', 'intact valud');
  const dataDir = await member.directory({ database: Buffer.from(content, 'latin1') });
  assert.equal((await recoverGraded([dataDir], {}, plainContext())).verdict, 'CONSISTENT');
});

test('does not go back through a new WAL that has not reached its compacted database', async (t) => {
  const [old, restarted] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
  old.apply(...puts(10), put('other', 'value'), remove('a', 'z'), compact(13));
  restarted.apply(put('skipped', 'a'), put('skipped', 'b'));
  const dataDir = await restarted.directory({ database: await old.commit() });
  assert.equal(
    (await recoverGraded([dataDir], { until: { revision: 2 } }, plainContext())).verdict,
    'PARTIAL',
  );
});

test('gives the empty store the same verdict if its own backup is an input', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10), compact(5));
  const dataDir = await member.directory({ lastIndex: member.lastIndex - 2 });
  const [until, output] = [{ revision: 1 }, join(scratch(t), 'result.db')];
  const { verdict } = await recoverGraded([dataDir], { until, output }, plainContext());
  assert.equal((await recoverGraded([dataDir, output], { until }, plainContext())).verdict, verdict);
});

test('rejects entries that have another term than a raft snapshot at their index', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(3));
  member.term++;
  member.apply(...puts(3));
  const verdicts = [];
  for (const term of [member.term, member.term - 1]) {
    const dataDir = await member.directory();
    const snapshot = { term, index: member.lastIndex - 1 };
    rmSync(databasePath(dataDir));
    writeFileSync(join(dirname(databasePath(dataDir)), formatSnapName(snapshot)), snapFile(snapshot));
    verdicts.push((await recoverGraded([dataDir], {}, plainContext())).verdict);
  }
  assert.deepEqual(verdicts, ['CONSISTENT', 'PARTIAL']);
});

const TRY_COUNT = isFull ? 500 : 20;

test('exits with 0 only for a true state, whatever the WAL had lost at a restart', async (t) => {
  const wrong: string[] = [];
  for (let number = 0; number < TRY_COUNT; number++) {
    const random = randomFor(1, 0, number);
    const member = await SimulatedMember.start(t);
    const workload = random.pick([drawRequest, drawConditional, drawRestricted]);
    const states = [stateOf(member.backend)];
    const run = (count: number, apply: (request: Request) => void): void => {
      for (let i = 0; i < count; i++) {
        apply(workload(random, member.applier));
        states.push(stateOf(member.backend));
      }
    };
    const folder = scratch(t);
    const [backup, output] = [join(folder, 'backup.db'), join(folder, 'result.db')];
    const earlyCount = random.pick([0, 30, 30]);
    run(earlyCount, (request) => member.apply(request));
    writeFileSync(backup, backupOf(await member.commit()));
    const isPurged = earlyCount > 0 && random.chance(0.5);
    member.term++;
    run(1 + random.below(4), (lost) =>
      member.misapply(random.chance(0.5) ? NO_WRITE : workload(random, member.applier), lost),
    );
    run(random.pick([0, 2, 30]), (request) => member.apply(request));
    if (random.chance(0.5)) member.apply(compact(member.revision));

    const inputs = isPurged
      ? [await member.directory({ firstIndex: 10 }), backup]
      : [await member.directory()];
    const revision = Math.max(2, member.revision - random.below(4));
    const until = revision <= member.revision && random.chance(0.5) ? { revision } : undefined;
    const report = await recoverGraded(
      inputs,
      { until, output },
      plainContext({ disk: UNSYNCED_DISK }),
    ).catch((error: unknown) =>
      assert.ok(error instanceof ToolError && REFUSALS.includes(error.code), String(error)),
    );
    // A rollback keeps later leases, and says so.
    if (!report || report.verdict === 'PARTIAL' || report.base.revision > report.revision) continue;
    const result = stateOf(viewOf(readFileSync(output)));
    const expected = until ? states.filter((state) => state.revision === revision) : states.slice(-1);
    if (!expected.some((state) => isSameState(state, result)))
      wrong.push(`try ${number} is ${report.verdict}`);
  }
  assert.deepEqual(wrong, []);
});
