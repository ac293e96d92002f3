import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { recoverCommand } from '../../../src/commands/recover/command.ts';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { flagEffectTests, type SetUp } from '../../support/flag-effects.ts';
import { addAwkwardInputs } from '../../support/awkward-inputs.ts';
import { put } from '../../store/apply/state-machine.ts';
import { MEMBER } from '../../store/database-builder.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

/** Also adds `tail`, one of two voters, whose only write is not known to be committed. */
async function prepare(directory: string, t: TestContext): Promise<void> {
  addAwkwardInputs(directory);
  const member = await SimulatedMember.start(t);
  const context = encodeMember({ ...MEMBER, id: 7n, peerUrls: ['http://10.0.0.7:2380'] });
  member.applier.apply(member.append(confChange.encode({ nodeId: 7n, context }), ENTRY_TYPE.confChange));
  const committed = { database: await member.commit(), commit: member.lastIndex };
  member.apply(put('tail'));
  cpSync(await member.directory(committed), join(directory, 'tail'), { recursive: true });
}

/** Adds the member `mixed`, whose WAL is of another cluster than its database. */
const addMixedMember: SetUp = async (directory, t) => {
  const [own, other] = [
    await SimulatedMember.start(t),
    await SimulatedMember.start(t, { ...MEMBER, id: 7n }),
  ];
  own.apply(...puts(5));
  other.apply(put('other'), ...puts(30));
  cpSync(await other.directory({ database: await own.commit() }), join(directory, 'mixed'), {
    recursive: true,
  });
};

const TESTS = flagEffectTests(
  recoverCommand,
  {
    output: ['recover backup.db', '-o rescued.db', /^file rescued\.db$/m],
    until: ['recover backup.db', '--until 15', /up to revision 15/],
    backups: ['recover data --until 5', '--backups absent.db', /absent\.db/],
    'keep-tail': ['recover tail', '--keep-tail', /up to revision 2\b/],
    lost: ['recover cut.db', '--lost lost.jsonl', /^file lost\.jsonl$/m],
    exclude: ['recover backups', '--exclude a.db', /a\.db is skipped/],
    newest: ['recover backups', '--newest 1', /inputs +\S+, \S+$/m],
    'wal-dir': ['recover split', '--wal-dir wal', /^CONSISTENT/m],
    'ignore-cluster-id': ['recover mixed', '--ignore-cluster-id', /^exit 4/, addMixedMember],
    quiet: ['recover backup.db', '--quiet', /^CONSISTENT/m],
  },
  { prepare },
);
for (const [title, run] of TESTS) test(title, run);
