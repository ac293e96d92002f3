/** The steps that an operator takes after a restore. They name a service of this host only if it runs one of the members. */
import { isIP } from 'node:net';
import { basename, resolve } from 'node:path';
import { isDirectory, isFile } from '../../../base/fs/directory.ts';
import { isSameFile } from '../../../base/fs/open-file-holders.ts';
import { humanizeBytes, joinWithAnd } from '../../../base/text/humanize.ts';
import { argument, option, sh, type ShellText } from '../../../base/text/shell.ts';
import { memberRestoreCommand } from '../../../check/advice.ts';
import { mayHaveName } from '../../../datadir/membership.ts';
import type { Member } from '../../../format/proto/member-json.ts';
import { isLoopbackUrl } from '../../../format/urls.ts';
import { DEFAULT_QUOTA } from '../../../datadir/start.ts';
import { compareVersions, TRAITS, type Version } from '../../../store/versions.ts';
import { step, type Step } from '../../../base/text/step.ts';
import type { HostService } from '../request.ts';

export interface PlannedMember {
  id: bigint;
  name: string;
  peerUrls: string[];
  isLearner: boolean;
  /** Data directory of the member. Absent if this run does not restore the member. */
  dataDir?: string;
  walDir?: string;
}

interface Data {
  members: readonly PlannedMember[];
  databaseBytes: number;
  targetVersion: Version;
}

interface Restored extends Data {
  /** The members in the backup. A member with the same name keeps its client URLs. */
  oldMembers: readonly Member[];
  /** Peer URLs of old members that had not started. They can have started since, so an installation asks them. */
  omittedUrls?: readonly string[];
  /** The members in the data that this host replaces, which the new cluster lacks. */
  leftOut?: readonly Member[];
  /** Whether each old host must show that it has no later write. */
  isRescue?: boolean;
  /** The input, and the outcome of its SHA-256 check. */
  path?: string;
  digest?: string;
  token: string;
  isTokenRandom: boolean;
  /** Whether this run created the directories of all members in one place. */
  isAllMembers: boolean;
  services?: readonly HostService[] | undefined;
}

const STOP_TEXT = 'stop every old member, also those that joined after the backup';
const OTHER_CLUSTER_TEXT =
  "this host's etcd is none of these members; if the data is meant for it, skip these steps, and restore again with the members of its own cluster as --initial-cluster";
/** The name of a pod of a StatefulSet, in its headless service. */
const POD_HOST = /^[\w-]+-\d+\.[\w.-]*(?:\.svc|-headless)(?:\.|$)/;
const CLIENT_PORT = 2379;
/** Distance between the client ports of members on one host. */
const PORT_STEP = 100;
const GIB = 1024 ** 3;
/** Share of the default quota above which a database has too little room to grow. */
const QUOTA_SHARE_MAX = 0.8;

/** Returns the flags without which etcd does not start from the data, or rejects writes. `quotaBytes` is already set. */
export function neededFlags(
  data: Data,
  quotaBytes = 0,
): Array<{ flag: string; value: string; reason: string }> {
  const { members, databaseBytes, targetVersion } = data;
  const flags = [];
  const quota = quotaBytes || DEFAULT_QUOTA;
  if (quota > 0 && databaseBytes > QUOTA_SHARE_MAX * quota) {
    const limit = quotaBytes ? `this host's quota of ${humanizeBytes(quota)}` : 'the default of 2 GiB';
    const reason = `the database is ${databaseBytes > quota ? 'above' : 'near'} ${limit}`;
    flags.push({
      flag: 'quota-backend-bytes',
      value: String(Math.ceil((2 * databaseBytes) / GIB) * GIB),
      reason,
    });
  }
  const learnerCount = members.filter(({ isLearner }) => isLearner).length;
  if (learnerCount > 1 && TRAITS[targetVersion].limitsLearners)
    flags.push({ flag: 'max-learners', value: String(learnerCount), reason: 'its default is one learner' });
  return flags;
}

/** Returns whether the directories must be copied. Members on this host, or on a shared one, start where they are. */
function isForOtherHosts({ members, isAllMembers }: Restored): boolean {
  const hosts = new Set(members.map(machineName));
  return isAllMembers && hosts.size === members.length && [...hosts].some((host) => host !== 'localhost');
}

/**
 * Returns the services that run a member. A member for a look at the data, or a namesake in another cluster, must not
 * replace the member of the host.
 */
export function findServices(
  member: PlannedMember,
  { services = [], members }: Pick<Restored, 'services' | 'members'>,
): HostService[] {
  return services.filter(({ name, peerUrls }) => {
    const hasUrl = peerUrls?.some((url) => member.peerUrls.includes(url));
    return members.length > 1 && hasUrl !== undefined
      ? hasUrl && mayHaveName(member, name)
      : member.name === name;
  });
}

/** Returns the first service of this host that runs one of the members. */
export const findOwnService = (restored: Pick<Restored, 'services' | 'members'>): HostService | undefined =>
  restored.members.flatMap((member) => findServices(member, restored))[0];

/** Returns the start of a `ctl` command for the host of a restored member. */
export const ctlCommand = (restored: Pick<Restored, 'services' | 'members'>): ShellText =>
  sh`etcdkit ${[sh`ctl --host`, findOwnService(restored)?.flags ?? []]}`;

/** Returns whether an etcd exits at a restore for a later version. One without storage versions does not notice. */
const isTooOld = (version: Version, restoredFor: Version): boolean =>
  TRAITS[version].hasStorageVersion && compareVersions(version, restoredFor) < 0;

export function planNextSteps(restored: Restored): Step[] {
  const { members, isAllMembers, isTokenRandom, targetVersion } = restored;
  if (members.some(({ peerUrls }) => POD_HOST.test(parseHost(peerUrls[0]!))))
    return [
      step('these members are pods of a StatefulSet; install them as in "etcdkit runbook statefulset"'),
    ];
  const matches = members.map((member) => findServices(member, restored));
  const own = matches.flat();
  if (isAllMembers && own.length === 0 && restored.services?.length)
    return [step(OTHER_CLUSTER_TEXT), ...manualSteps(restored)];
  if (!isAllMembers || !isTokenRandom || own.length === 0 || own.some(({ isManaged }) => !isManaged))
    return manualSteps(restored);
  const rivals = matches.find((list) => list.length > 1)?.map(({ selector }) => selector);
  if (rivals)
    return [
      step(`${joinWithAnd(rivals)} run the same member: restore again, and select one with --installation`),
    ];
  const version = own.find((service) => service.version && isTooOld(service.version, targetVersion))?.version;
  if (version === undefined) return installSteps(restored);
  return [
    step(
      `this host has etcd ${version}, which cannot start from data for ${targetVersion}: restore again with --target-version ${version}, or after an upgrade`,
    ),
  ];
}

/** Returns the steps for a host that runs some of the members. No command is for another host. */
function installSteps(restored: Restored): Step[] {
  const { members, leftOut = [], isRescue = false, services } = restored;
  const placeOf = (member: PlannedMember): Place[] =>
    findServices(member, { services, members: [...members, ...leftOut] }).map((service) => ({
      member,
      service,
    }));
  const byName = (a: PlannedMember, b: PlannedMember): number => a.name.localeCompare(b.name);
  const own = members
    .toSorted(byName)
    .flatMap((member) => findServices(member, restored).map((service) => ({ member, service })));
  const ownLeftOut = leftOut.toSorted(byName).flatMap(placeOf);
  const chain = chainInstalls(own, ownLeftOut, restored);
  const names = joinWithAnd(leftOut.map(({ name, peerUrls }) => name || peerUrls.join()));
  // Only the operator can know that a member stays down, so no command has this flag.
  const gone =
    leftOut.length > 0 ? `; add --gone NAME to each install for ${names}, once stopped or gone for good` : '';
  if (own.length === members.length && ownLeftOut.length === leftOut.length)
    return [
      step(
        `stop any old member that joined after the backup, and install; a refusal ends the chain${gone}`,
        chain,
      ),
    ];
  const stop = isRescue ? sh`etcdkit member stop --restored NAME.etcd` : sh`etcdkit member stop`;
  const prepare = `copy each other directory to its host, and run ${stop} on every other old host; go on only if all succeed`;
  const finish = 'run etcdkit member install NAME.etcd on each host';
  const shortcut = describeShortcut(own[0]!.service, restored);
  if (shortcut) return [shortcut, step(`otherwise, ${prepare}; then ${finish}${gone}`)];
  return [step(prepare), step(`${finish}, first here${gone}`, chain)];
}

/** A member, and the service of this host that runs it. */
interface Place {
  member: PlannedMember;
  service: HostService;
}

/**
 * Returns the `member` commands of this host as one command, so that a refusal ends them. In a rescue, each stop compares
 * the data of its member with the source, so a refusal comes before any data is replaced.
 */
function chainInstalls(own: readonly Place[], leftOut: readonly Place[], restored: Restored): ShellText {
  const [first, ...others] = own as [Place, ...Place[]];
  const check = restored.isRescue ? option('restored', first.member.dataDir) : '';
  const peers = (restored.omittedUrls ?? []).map((url) => option('peer', url));
  const commands = [
    ...[...others, ...leftOut].map(({ service }) => sh`etcdkit ${[sh`member stop`, check, service.flags]}`),
    ...own.map(
      ({ member, service }) =>
        sh`etcdkit member install ${[argument(member.dataDir!), peers, service.flags]}`,
    ),
  ];
  return commands.reduce((chain, command) => sh`${chain} && ${command}`);
}

/** Returns the step with `member restore`, unless that cannot give the same data, as for an earlier point of the input. */
function describeShortcut(service: HostService, { path, digest, isRescue }: Restored): Step | undefined {
  if (!service.canRestoreMember || path === undefined || !(isRescue || digest === 'good')) return undefined;
  const backup = isFile(path) || isDirectory(path) ? path : 'BACKUP';
  return step(
    'to restore this cluster without copies, delete these directories, and run this instead',
    memberRestoreCommand(isSameFile(path, service.dataDir) ? undefined : backup, service.flags),
  );
}

function manualSteps(restored: Restored): Step[] {
  const { members, isAllMembers, isTokenRandom } = restored;
  const locals = members.filter(({ dataDir }) => dataDir !== undefined);
  const others = members.filter((member) => !locals.includes(member)).map(({ name }) => name);
  const commands = locals.map((member) => startCommand(member, restored));
  const tls = commands.some((command) => command.includes('https://')) ? ' with its TLS flags' : '';
  const withService =
    isAllMembers && isTokenRandom
      ? [
          `if systemd, kubeadm or Docker runs etcd, run etcdkit member stop${restored.isRescue ? ' --restored NAME.etcd' : ''} on every host, and then etcdkit member install NAME.etcd`,
          'if a StatefulSet runs etcd, install the members as in "etcdkit runbook statefulset"',
        ]
      : [
          `if a service runs etcd, restore again ${isAllMembers ? 'without --initial-cluster-token' : 'with --all-members'}, so that etcdkit member install accepts the result`,
        ];
  return [
    ...(others.length > 0 ? [step(`restore the same input on the hosts of ${others.join(', ')}`)] : []),
    ...(isForOtherHosts(restored) ? [step('copy each directory to the host of its member')] : []),
    ...withService.map((text) => step(text)),
    step(`otherwise, ${STOP_TEXT}, and start etcd${tls}`, commands),
  ];
}

function hasSeparateWal({ dataDir = '', walDir = '' }: PlannedMember): boolean {
  return resolve(walDir) !== resolve(dataDir, 'member', 'wal');
}

function startCommand(member: PlannedMember, restored: Restored): ShellText {
  const { members, oldMembers, token } = restored;
  const { name, peerUrls, dataDir = '', walDir = '' } = member;
  const known = oldMembers.find((old) => old.name === name && old.clientUrls.length > 0);
  const isSameHost = known?.peerUrls.some((url) => parseHost(url) === parseHost(peerUrls[0]!));
  const neighbours = members.filter((other) => machineName(other) === machineName(member));
  const port =
    CLIENT_PORT +
    PORT_STEP *
      neighbours
        .map((other) => other.name)
        .sort()
        .indexOf(name);
  const clientUrls = isSameHost ? known!.clientUrls : peerUrls.map((url) => url.replace(/:\d+$/, `:${port}`));
  const flags = {
    name,
    'data-dir': isForOtherHosts(restored) ? basename(dataDir) : resolve(dataDir),
    ...(hasSeparateWal(member) && { 'wal-dir': resolve(walDir) }),
    'initial-cluster': members
      .flatMap((other) => other.peerUrls.map((url) => `${other.name}=${url}`))
      .join(','),
    'initial-cluster-token': token,
    // If the WAL is not at this path, etcd then exits instead of starting a new cluster.
    'initial-cluster-state': 'existing',
    'initial-advertise-peer-urls': peerUrls.join(','),
    'listen-peer-urls': listenUrls(peerUrls),
    'advertise-client-urls': clientUrls.join(','),
    'listen-client-urls': listenUrls(clientUrls),
    ...Object.fromEntries(neededFlags(restored).map(({ flag, value }) => [flag, value])),
  };
  return sh`etcd ${Object.entries(flags).map(([flag, value]) => option(flag, value))}`;
}

/** Returns the host of a member, with one name for all loopback addresses. */
function machineName({ peerUrls }: PlannedMember): string {
  return isLoopbackUrl(peerUrls[0]!) ? 'localhost' : parseHost(peerUrls[0]!);
}

function parseHost(url: string): string {
  return URL.parse(url)?.hostname ?? url;
}

/** Replaces host names with the unspecified address, because etcd listens only on an IP address or on localhost. */
function listenUrls(urls: readonly string[]): string {
  const listenUrl = (url: string): string => {
    const host = parseHost(url);
    const isBindable =
      host === 'localhost' || host.startsWith('[') || isIP(host) !== 0 || !url.startsWith('http');
    return isBindable ? url : url.replace(`//${host}`, '//0.0.0.0');
  };
  const listened = [...new Set(urls.map(listenUrl))];
  // The unspecified address occupies its port on every other address too.
  const parsePort = (url: string): string | undefined => /:\d+$/.exec(url)?.[0];
  const isCovered = (url: string): boolean =>
    listened.some(
      (other) => other !== url && parseHost(other) === '0.0.0.0' && parsePort(other) === parsePort(url),
    );
  return listened.filter((url) => parseHost(url) === '0.0.0.0' || !isCovered(url)).join(',');
}
