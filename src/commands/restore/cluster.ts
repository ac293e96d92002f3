/**
 * The new cluster of a restore: its members, its token, and the directories that this run creates.
 *
 * A run that makes the whole cluster may choose the token and the revision freely. If each host restores its own
 * member, all hosts must compute the same ids and the same revision, so both follow from the input and the flags alone.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { isHostName, option, sh } from '../../base/text/shell.ts';
import { UNNAMED_PREFIX } from '../../datadir/membership.ts';
import { RefusedError, UsageError } from '../../errors.ts';
import { formatId, isMemberCalled, parseId } from '../../format/ids.ts';
import type { Member } from '../../format/proto/member-json.ts';
import {
  DEFAULT_CLUSTER,
  DEFAULT_NAME,
  DEFAULT_PEER_URLS,
  DEFAULT_TOKEN,
  planCluster,
  type RestoredCluster,
} from '../../datadir/cluster-plan.ts';
import type { SchemaState } from '../../store/schema/state.ts';
import { type OldMembers, withoutMembers } from './old-members.ts';
import type { RestoreRequest } from './request.ts';
import type { MemberTarget, RestoreTarget } from '../../output/member-target.ts';
import { step } from '../../base/text/step.ts';

/** A member that this run creates a directory for. */
export interface Local {
  member: Member;
  target: MemberTarget;
}

export interface NewCluster {
  cluster: RestoredCluster;
  token: string;
  locals: Local[];
}

const TOKEN_SIZE = 8;

/** Returns whether this run creates the directory of every member. */
export function isWholeCluster({ target, initialCluster = DEFAULT_CLUSTER }: RestoreRequest): boolean {
  const entries = initialCluster.split(',').filter((entry) => entry !== '');
  return 'allMembers' in target || new Set(entries.map((entry) => entry.split('=')[0])).size <= 1;
}

/** Returns whether the members are those of the input. */
export function takesMembers({ target, initialCluster }: RestoreRequest): boolean {
  return 'allMembers' in target && initialCluster === undefined;
}

/** Returns whether a random token can be the default. */
export function hasOwnDefaults(options: RestoreRequest): boolean {
  return !options.isCompatible && isWholeCluster(options);
}

/** Returns whether the token also depends on the data. A given bump keeps the ids that etcdutl computes on other hosts. */
export function isTokenDerived(options: RestoreRequest): boolean {
  return !options.isCompatible && !isWholeCluster(options) && options.bump === undefined;
}

/** Returns the bump that the options ask for, if any. Throws `restore.bump` if each host would compute another. */
export function requestedBump(options: RestoreRequest): RestoreRequest['bump'] {
  const { oldDataDir = [], bump = oldDataDir.length > 0 ? 'auto' : undefined } = options;
  if (bump !== 'auto' && bump !== 0 && oldDataDir.length > 0)
    throw new UsageError(
      'usage',
      '--old-data-dir computes the bump, so --bump-revision must not be a number',
    );
  if (bump !== 'auto' || isWholeCluster(options)) return bump;
  throw new RefusedError(
    'restore.bump',
    'cannot compute the bump for one member of several: each host would reach another revision',
    { hint: 'use --all-members, or pass the same --bump-revision NUMBER --mark-compacted on every host' },
  );
}

/** Plans the cluster of `initialCluster`. Throws `restore.membership` if the options are invalid. */
export async function planNewCluster(options: RestoreRequest): Promise<NewCluster> {
  const { target, initialCluster = DEFAULT_CLUSTER, learner: learners = [], resolve } = options;
  // An unset shell variable must not pass as a new token.
  if (options.initialClusterToken === '' && !options.isCompatible)
    throw new UsageError('usage', '--initial-cluster-token needs a value that is not empty');
  const token =
    options.initialClusterToken ??
    (hasOwnDefaults(options) ? randomBytes(TOKEN_SIZE).toString('hex') : DEFAULT_TOKEN);
  const local =
    'allMembers' in target
      ? undefined
      : { name: target.name ?? DEFAULT_NAME, peerUrls: target.peerUrls ?? DEFAULT_PEER_URLS };
  const cluster = await planCluster({ initialCluster, token, local, learners, resolve });
  return {
    cluster,
    token,
    locals: cluster.locals.map((member) => ({ member, target: planMemberTarget(member, target) })),
  };
}

function planMemberTarget({ name }: Member, target: RestoreTarget): MemberTarget {
  if (!('allMembers' in target))
    return { dataDir: target.dataDir || `${name}.etcd`, walDir: target.walDir || undefined };
  if (isDirectoryName(name)) return { dataDir: join(target.allMembers, `${name}.etcd`), walDir: undefined };
  throw new UsageError(
    'usage',
    `member ${JSON.stringify(name)} cannot give its name to a directory: restore each member on its own`,
  );
}

function isDirectoryName(name: string): boolean {
  return !/^\.|[/\\]/.test(name);
}

/**
 * Returns the members of a backup in the form of `--initial-cluster`. Throws `restore.membership` if its rows do not
 * settle the new cluster, or if a directory of the old cluster has other members. etcd 3.5.1 to 3.5.19 probably did
 * not update the rows when it promoted or removed a member.
 */
export function deriveInitialCluster(
  {
    members: rows,
    confState,
    unstarted = [],
  }: Pick<SchemaState, 'members' | 'confState'> & { unstarted?: readonly Member[] },
  { learner: learners = [], repeat }: RestoreRequest,
  old: readonly OldMembers[] = [],
): string {
  const members = withoutMembers(rows, unstarted).map((row) =>
    confState?.voters.includes(row.id) ? asVoter(row) : row,
  );
  const inRaft = [...(confState?.voters ?? []), ...(confState?.learners ?? [])];
  // After `etcdutl snapshot restore`, the configuration still lists the members of the cluster before.
  const isRaftKnown = members.some(({ id }) => inRaft.includes(id));
  const rowless = isRaftKnown ? inRaft.filter((id) => rows.every((member) => member.id !== id)) : [];
  const problems = rowless.map((id) => `member ${formatId(id)} may be missing`);
  for (const member of members) {
    const { id, name, peerUrls, isLearner } = member;
    const isNamed = hasUsableName(member, members);
    const label = `member ${isNamed ? name : formatId(id)}`;
    if (!isNamed) problems.push(`${label} has no usable name`);
    if (peerUrls.length === 0) problems.push(`${label} has no peer URL`);
    if (peerUrls.some(hasInvalidHost))
      problems.push(`${label} has a peer URL whose host is not a name or an address`);
    if (isLearner && !learners.some((text) => isMemberCalled(member, text)))
      problems.push(`${label} is listed as a learner`);
    if (isRaftKnown && !inRaft.includes(id)) problems.push(`${label} may have been removed`);
  }
  if (members.length === 0) problems.push('it lists no member');
  const other = old.find((directory) => joinPeerUrls(directory.members) !== joinPeerUrls(members));
  if (other) problems.push(`${other.path} has other members`);
  if (problems.length === 0) return formatCluster(members);

  // A recreated directory knows nothing of the old members, which may still be running.
  const unknown = members.filter((member) => other && !isKnownTo(other, member));
  const proposed = [...(other?.members ?? members), ...unknown];
  const names = unknown.map(({ id, name }) => name || formatId(id)).join(', ');
  const doubt = names && `; only the backup lists ${names}: leave out only members that are gone for good`;
  const hasLearner = proposed.some(({ isLearner }) => isLearner);
  const commandLine = repeat?.() ?? sh`etcdkit restore BACKUP --all-members DIR`;
  const steps = [
    step(
      `check the members in this command${doubt}${hasLearner ? '; all will vote, unless --learner names them' : ''}`,
      sh`${commandLine} ${option('initial-cluster', formatCluster(proposed) || 'NAME=URL')}`,
    ),
  ];
  const message = `cannot take the members from the input: ${problems.join('; ')}`;
  throw new UsageError('restore.membership', message, { hint: steps });
}

/** Returns whether `--learner` may have an id, which only the input can resolve. */
export const hasLearnerId = ({ learner = [] }: RestoreRequest): boolean =>
  learner.some((text) => parseId(text) !== undefined);

/** Returns the learners with a name or a URL in place of each id of the input, because a restore changes the ids. */
export function resolveLearners({ learner = [] }: RestoreRequest, members: readonly Member[]): string[] {
  return learner.map((text) => {
    const member = members.find(({ id }) => id === parseId(text));
    return member?.name || member?.peerUrls[0] || text;
  });
}

/** The row of a promoted learner can still be that from before its first start, which has no name. */
function asVoter(row: Member): Member {
  return row.isLearner
    ? { ...row, isLearner: false, name: row.name || UNNAMED_PREFIX + formatId(row.id) }
    : row;
}

function hasInvalidHost(url: string): boolean {
  const host = URL.parse(url)?.hostname;
  return url.startsWith('http') && host !== undefined && !isHostName(host);
}

function isKnownTo({ members, removedMembers }: OldMembers, { id, name, peerUrls }: Member): boolean {
  const isSame = (other: Member): boolean =>
    other.id === id || other.name === name || other.peerUrls.some((url) => peerUrls.includes(url));
  return removedMembers.includes(id) || members.some(isSame);
}

function hasUsableName({ name, peerUrls }: Member, members: readonly Member[]): boolean {
  // After a restore with a new token, etcd 3.4 has two rows for each member.
  const isUnique = members.every((other) => other.name !== name || other.peerUrls.join() === peerUrls.join());
  return isUnique && isDirectoryName(name) && /^[^,=\p{Cc}]+$/u.test(name);
}

/** Returns the value of `--initial-cluster`, with placeholders for what is unknown. */
function formatCluster(members: readonly Member[]): string {
  const entries = members.flatMap((member) => {
    const name = hasUsableName(member, members) ? member.name : `NAME-OF-${formatId(member.id)}`;
    return (member.peerUrls.length > 0 ? member.peerUrls : ['URL']).map((url) => `${name}=${url}`);
  });
  return [...new Set(entries)].sort().join(',');
}

/** Returns a text that is equal for clusters on the same addresses. A member has no name before its first start. */
function joinPeerUrls(members: readonly Member[]): string {
  return [...new Set(members.flatMap(({ peerUrls }) => peerUrls))].sort().join();
}
