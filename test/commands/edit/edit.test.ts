import assert from 'node:assert/strict';
import { readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { edit } from '../../../src/commands/edit/edit.ts';
import { plainContext } from '../../../src/context.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { Folder, SEGMENT } from '../../support/promises.ts';
import { scratch } from '../../support/scratch.ts';
import { startMember } from '../member/three-hosts.ts';

test('a dry run writes no output, although it has one', async (t) => {
  await new Folder(t).runKeeping('edit backup.db --disarm -o out.db --dry-run');
});

test('edits a member that its cluster has removed only with the loss accepted, and records it', async (t) => {
  const member = await startMember(t, 1);
  const removal = confChange.encode({ type: CONF_CHANGE_TYPE.removeNode, nodeId: 1n });
  member.applier.apply(member.append(removal, ENTRY_TYPE.confChange));
  const [dataDir, options] = [await member.directory(), { disarm: true, output: join(scratch(t), 'out.db') }];
  await assert.rejects(edit(dataDir, options, plainContext()), { message: /not a member of its cluster/ });
  await edit(dataDir, { ...options, acceptLoss: true }, plainContext());
  assert.ok(readFileSync(options.output).includes('not a member of its cluster'));
});

test('a lease ages from the last write to the WAL, or to the source of a bundle', async (t) => {
  const folder = new Folder(t);
  const countDeleted = async (input: string): Promise<number> =>
    JSON.parse((await folder.run(`edit ${input} --revoke-lease expired --dry-run --json`)).stdout)
      .deletedCount;
  await folder.run('bundle create backup.db -o new.tar');
  for (const name of ['backup.db', SEGMENT]) utimesSync(folder.path(name), 1.6e9, 1.6e9);
  await folder.run('bundle create backup.db -o old.tar');
  const counts = [await countDeleted('new.tar'), await countDeleted('old.tar'), await countDeleted('data')];
  assert.deepEqual(counts, [0, 2, 2]);
});
