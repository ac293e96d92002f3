/** The `member ls` command. */
import { formatId } from '../../format/ids.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import type { Flags } from '../../ui/flags.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { printSchemaList } from '../meta/schema-list.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

const FLAGS = {
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const ls = defineCommand({
  name: 'member ls',
  summary: 'List cluster members, including removed ones',
  detail: 'The columns match `etcdctl member list`.',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [['member ls /var/lib/etcd', 'list the members known to a stopped member']],
  run,
});

function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  return printSchemaList(call, 'member', ({ state }) => [
    // A member without a name has never started.
    ...state.members.map((member) => entryOf(member, member.name === '' ? 'unstarted' : 'started')),
    ...state.removedMembers.map((id) => entryOf({ ...NOTHING, id }, 'removed')),
  ]);
}

/** Placeholder fields for a removed member. etcd stores only the id of a removed member. */
const NOTHING = { name: '', peerUrls: [], clientUrls: [], isLearner: false };

function entryOf({ id, name, peerUrls, clientUrls, isLearner }: Member, status: string): ReportEntry {
  return [
    { json: 'ID', field: 'ID', column: 'id', value: id, cell: formatId(id) },
    { json: 'status', field: 'Status', column: 'status', value: status },
    { json: 'name', field: 'Name', column: 'name', value: name },
    {
      json: 'peerURLs',
      field: 'PeerURLs',
      column: 'peer addrs',
      value: peerUrls,
      cell: peerUrls.join(','),
    },
    {
      json: 'clientURLs',
      field: 'ClientURLs',
      column: 'client addrs',
      value: clientUrls,
      cell: clientUrls.join(','),
    },
    { json: 'isLearner', field: 'IsLearner', column: 'is learner', value: isLearner },
  ];
}
