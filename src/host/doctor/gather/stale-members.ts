/** Finds wrong rows of members in the database, from which etcd 3.6 and later would start. */
import type { Context } from '../../../context.ts';
import { listDivergingChanges } from '../../../datadir/divergence.ts';
import { membershipDifferences } from '../../../datadir/membership.ts';
import { obstaclesAsIs } from '../../../datadir/upgrade.ts';
import { ToolError } from '../../../errors.ts';
import { formatId } from '../../../format/ids.ts';
import { openInput } from '../../../input/input.ts';
import { readUpgradeInput } from '../../../inspect/upgrade-input.ts';
import { formatMinor, traitsOf } from '../../../store/versions.ts';
import type { DoctorFacts } from '../facts.ts';

/** Adds the wrong rows that etcd 3.6 and later take their members from, and drops those members from the facts. */
export async function addStaleMembers(facts: DoctorFacts, context: Context): Promise<void> {
  const { host, settings, store } = facts;
  const version = { major: 3, minor: settings.minor };
  if (!settings.minor || traitsOf(version).usesV2Store || store.wal !== 'used' || store.damage) return;
  using input = await openInput(host.dataDir, { walDir: host.walDir }, context);
  const { member } = await readUpgradeInput(input, () => {});
  if (member === undefined || member instanceof ToolError) return;
  const proof = obstaclesAsIs(version, member.state)
    .filter(({ kind }) => kind === 'membership' || kind === 'marked-removed')
    .map(({ message }) => message);
  if (proof.length === 0) return;
  const canFix = listDivergingChanges(version, member.state, { hasFix: true }).length === 0;
  const fix = canFix ? ({ kind: 'migrate', version: formatMinor(version) } as const) : undefined;
  facts.local = facts.local.filter(({ id }) => id !== 'data-incompatible');
  facts.local.push({ id: 'stale-members', level: 'cause', proof, fix });
  const goneIds = membershipDifferences(member.state).flatMap(({ id, is }) =>
    is === 'gone' ? formatId(id) : [],
  );
  const goneUrls = store.members.flatMap(({ id, peerUrls }) => (goneIds.includes(id) ? peerUrls : []));
  facts.peers = facts.peers.filter(({ url, reach }) => reach === 'answers' || !goneUrls.includes(url));
  for (const list of [store, ...facts.peers])
    list.members = list.members.filter(({ id }) => !goneIds.includes(id));
}
