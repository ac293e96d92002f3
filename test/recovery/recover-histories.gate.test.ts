/** Recovers the files that a restore leaves side by side. */
import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../src/context.ts';
import { recover } from '../../src/recovery/recover.ts';
import { put } from '../store/apply/state-machine.ts';
import { sealed } from '../store/database-builder.ts';
import { runCommand } from '../support/command.ts';
import { scratch } from '../support/scratch.ts';
import { SimulatedMember } from '../support/simulated-member.ts';
import { puts } from '../support/workloads.ts';

async function backupOf(t: TestContext, member: SimulatedMember): Promise<string> {
  const path = join(scratch(t), 'b.db');
  writeFileSync(path, sealed(await member.commit()));
  return path;
}

test('prints the command for each of two histories, with its revision and its number of keys', async (t) => {
  const [a, b] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
  a.apply(...puts(5));
  b.apply(put('x'), put('y'), put('z'));
  const paths = [await backupOf(t, a), await backupOf(t, b)];
  const { exitCode, stderr } = await runCommand(['recover', ...paths]);
  assert.equal(exitCode, 4);
  assert.match(stderr, new RegExp(`revision 6 with 5 keys:\\s+etcdkit recover ${paths[0]}\\n`));
  assert.match(stderr, new RegExp(`revision 4 with 3 keys:\\s+etcdkit recover ${paths[1]}\\n`));
});

test('ignores the old data that a member command has kept, but not another copy', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(5));
  const [dataDir, copy] = [await member.directory(), await member.directory()];
  const limitsWith = async (name: string): Promise<string[]> => {
    cpSync(join(copy, 'member'), join(dataDir, name), { recursive: true });
    return (await recover([dataDir], {}, plainContext())).limits;
  };
  assert.deepEqual(await limitsWith('member.old-20270104T041624'), []);
  assert.match((await limitsWith('member.old')).join(), /member\.old may hold data of etcd/);
});
