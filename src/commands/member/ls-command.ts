/** The `member ls` command. */
import { defineListing } from '../../ui/operation.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { labeledPrinter } from '../../ui/print/labeled-list.ts';
import type { MemberLsItem } from './ls.ts';

export const memberLsCommand = defineListing({
  name: 'member ls',
  summary: 'List cluster members, including removed ones',
  detail: 'The columns match `etcdctl member list`.',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: { 'wal-dir': SHARED_FLAGS['wal-dir'] },
  examples: [['member ls /var/lib/etcd', 'list the members known to a stopped member']],
  skipsDamage: true,
  load: async () => (await import('./ls.ts')).memberLs,
  printer: labeledPrinter('member', goEntry),
});

/**
 * Lists the members of the cluster, and then the removed ones.
 * Throws `CorruptError` for damage, unless `onFinding` is set.
 */
export const memberLs = memberLsCommand.call;

function goEntry({ id, status, name, peerUrls, clientUrls, learner }: MemberLsItem): ReportEntry {
  const urls = (value: string[]) => ({ value, cell: value.join(',') });
  return [
    { json: 'ID', field: 'ID', column: 'id', value: BigInt(`0x${id}`), cell: id },
    { json: 'status', field: 'Status', column: 'status', value: status },
    { json: 'name', field: 'Name', column: 'name', value: name ?? '' },
    { json: 'peerURLs', field: 'PeerURLs', column: 'peer addrs', ...urls(peerUrls) },
    { json: 'clientURLs', field: 'ClientURLs', column: 'client addrs', ...urls(clientUrls) },
    { json: 'isLearner', field: 'IsLearner', column: 'is learner', value: learner },
  ];
}
