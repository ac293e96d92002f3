/** The steps that an operator takes after a restore, ending with the start command of each member. */
import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { realPathOf } from '../../../bytes/disk/directory.ts';
import { isSameFile } from '../../../bytes/disk/open-file-holders.ts';
import {
  argument,
  copyOverSsh,
  option,
  overSsh,
  sh,
  type ShellPart,
  type ShellText,
} from '../../../bytes/text/shell.ts';
import type { Member } from '../../../format/proto/member-json.ts';
import { isLoopbackUrl } from '../../../format/urls.ts';
import { DEFAULT_QUOTA } from '../../../member/start.ts';
import { compareVersions, TRAITS, type Version } from '../../../store/versions.ts';

export interface RestoredMember {
  id: bigint;
  name: string;
  peerUrls: string[];
  isLearner: boolean;
  /** Data directory of the member. Absent if this run does not restore the member. */
  dataDir?: string;
  walDir?: string;
}

/** One step, with the commands that carry it out. */
export interface NextStep {
  text: string;
  commands: ShellText[];
}

/** The etcd service of the host on which the restore runs. */
export interface HostService {
  /** The program that must restore this etcd itself, if there is one. */
  restorer?: string | undefined;
  stop: readonly ShellText[];
  start: readonly ShellText[];
  /** The name of its member, if the settings have one. */
  name: string | undefined;
  /** The advertised peer URLs, if the settings have any. */
  peerUrls?: readonly string[] | undefined;
  /** The origin of `force-new-cluster`, if that is on. */
  forcedBy?: string | undefined;
  /** A fault that keeps etcd from using `dataDir`. */
  fault?: string | undefined;
  /** The reason why these may not be the current settings, and how to settle that. */
  doubt?: string | undefined;
  /** The quota, if the settings have one. */
  quotaBytes?: number | undefined;
  dataDir: string;
  /** Set if the WAL has a directory of its own. */
  walDir: string | undefined;
  /** The argument of chown, unless etcd runs as root. */
  owner: string | undefined;
  /** The version that it starts, if that is known. */
  version?: Version | undefined;
}

interface Data {
  members: readonly RestoredMember[];
  databaseBytes: number;
  targetVersion: Version;
}

interface Restored extends Data {
  /** The members in the backup. A member with the same name keeps its client URLs. */
  oldMembers: readonly Member[];
  token: string;
  /** Whether this run created the directories of all members in one place. */
  isAllMembers: boolean;
  service?: HostService | undefined;
}

const STOP_TEXT = 'stop etcd on every old host, also on those that joined after the backup';
const USUAL_DATA_DIR = sh`/var/lib/etcd`;
const KUBEADM_STOP = sh`mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/  # with kubeadm, instead`;
const CLIENT_PORT = 2379;
/** Distance between the client ports of members on one host. */
const PORT_STEP = 100;
const GIB = 1024 ** 3;
/** Share of the default quota above which a database has too little room to grow. */
const QUOTA_SHARE_MAX = 0.8;

/** Returns the flags without which etcd does not start from the data, or rejects writes. */
export function neededFlags(data: Data): Array<{ flag: string; value: string; reason: string }> {
  const { members, databaseBytes, targetVersion } = data;
  const flags = [];
  if (databaseBytes > QUOTA_SHARE_MAX * DEFAULT_QUOTA) {
    const reason = `the database is ${databaseBytes > DEFAULT_QUOTA ? 'above' : 'near'} the default of 2 GiB`;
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
  const hosts = new Set(members.map(machineOf));
  return isAllMembers && hosts.size === members.length && [...hosts].some((host) => host !== 'localhost');
}

/** A member for a look at the data, or a namesake in another cluster, must not replace the member of the host. */
export function isOfThisHost(
  { name, peerUrls }: RestoredMember,
  { service, members }: Pick<Restored, 'service' | 'members'>,
): boolean {
  const isReachable =
    members.length === 1 || (service?.peerUrls?.some((url) => peerUrls.includes(url)) ?? true);
  return name === (service?.name ?? 'default') && isReachable;
}

/** scp overwrites files, so the command fails if that host still has a member. */
function remoteCopyOf(member: RestoredMember, dataDir: string): ShellText {
  const host = hostOf(member.peerUrls[0]!);
  const create = overSsh(host, sh`mkdir ${argument(dataDir)}/member`);
  return sh`${create} && ${copyOverSsh(host, join(member.dataDir!, 'member'), dataDir)}`;
}

/** Names the hosts of the new cluster. Any other old host would go on with the old cluster, or found an empty one. */
function placeOf(members: readonly RestoredMember[]): string {
  const names = members.map(({ name }) => name).sort();
  return names.length > 1 ? `only on the hosts of ${names.join(', ')}` : 'only on the host of this member';
}

/** Returns whether an etcd exits at a restore for a later version. One without storage versions does not notice. */
export const isTooOld = (version: Version, restoredFor: Version): boolean =>
  TRAITS[version].hasStorageVersion && compareVersions(version, restoredFor) < 0;

export function nextStepsOf(restored: Restored): NextStep[] {
  const { members, service: { restorer } = {} } = restored;
  if (restorer !== undefined) {
    const text = `use this directory only as a copy; ${restorer} must restore its etcd itself, and a restore without --data-dir shows those steps`;
    return [{ text, commands: [] }];
  }
  const locals = members.filter(({ dataDir }) => dataDir !== undefined);
  const place = placeOf(members);
  const own = locals.find((member) => isOfThisHost(member, restored));
  if (restored.service && own) return serviceSteps(restored, restored.service, own);
  const steps: NextStep[] = [{ text: STOP_TEXT, commands: [sh`systemctl stop etcd`, KUBEADM_STOP] }];
  if (restored.service?.name !== undefined) {
    const { name, peerUrls } = restored.service;
    const urls = peerUrls ? `, whose settings have ${peerUrls[0]}` : '';
    const text = `this is not the member ${name} of this host${urls}; for its steps, restore with --all-members, and with its name and peer URL in --initial-cluster`;
    steps.unshift({ text, commands: [] });
  }
  if (isForOtherHosts(restored)) {
    const copies = locals.map((member) => remoteCopyOf(member, USUAL_DATA_DIR));
    steps.push(
      {
        text: `move the old data away ${place}; these commands assume --data-dir ${USUAL_DATA_DIR}`,
        commands: [
          sh`mv ${USUAL_DATA_DIR}/member ${USUAL_DATA_DIR}.old-$(date +%s)`,
          sh`mkdir -p -m 700 ${USUAL_DATA_DIR}`,
        ],
      },
      { text: 'copy each directory to its host, and make the user of etcd its owner', commands: copies },
    );
  } else {
    const text = 'if a service starts etcd, move its data directory away, and put the restored one there';
    steps.push({ text, commands: [] });
    const others = members.filter((member) => !locals.includes(member)).map(({ name }) => name);
    if (others.length > 0)
      steps.push({ text: `restore the same input on the hosts of ${others.join(', ')}`, commands: [] });
  }
  const walText = locals.some(hasSeparateWal)
    ? 'if the service has another --wal-dir, move that directory away, and put the restored WAL there'
    : 'if the service has a --wal-dir, move that directory away, and put member/wal there';
  steps.push({ text: walText, commands: [] });
  const commands = locals.map((member) => startCommand(member, restored));
  const tls = commands.some((command) => command.includes('https://')) ? ' with its TLS flags' : '';
  return [...steps, { text: `start the service ${place}; without a service, start etcd${tls}`, commands }];
}

function serviceSteps(
  { members, targetVersion, databaseBytes }: Restored,
  service: HostService,
  own: RestoredMember,
): NextStep[] {
  const { version = targetVersion } = service;
  if (isTooOld(version, targetVersion)) {
    const text = `this host has etcd ${version}, which cannot start from data for ${targetVersion}: restore again with --target-version ${version}, or after an upgrade`;
    return [{ text, commands: [] }];
  }
  const obstacle = service.doubt ?? obstacleIn(service, { members, databaseBytes }, own);
  if (obstacle)
    return [
      {
        text: `${obstacle}; for the other steps, restore again to a new directory`,
        commands: [],
      },
    ];
  const dataDir = argument(service.dataDir);
  const walDir = service.walDir ? argument(service.walDir) : undefined;
  const isInPlace = isSameFile(own.dataDir!, service.dataDir);
  const aside = (path: ShellPart): ShellText => sh`test ! -e ${path} || mv ${path} ${path}.old-$(date +%s)`;
  const copyOf = (member: RestoredMember): ShellText =>
    member === own
      ? sh`cp -a ${argument(join(own.dataDir!, 'member'))} ${dataDir}/`
      : remoteCopyOf(member, service.dataDir);
  const locals = members.filter((member) => member.dataDir !== undefined);
  const remote = members.filter((member) => !locals.includes(member)).map(({ name }) => name);
  const restoredWal = hasSeparateWal(own) ? argument(resolve(own.walDir!)) : sh`${dataDir}/member/wal`;
  const wantedWal = walDir ?? sh`${dataDir}/member/wal`;
  const isWalInPlace = restoredWal === wantedWal || isSameFile(own.walDir!, service.walDir ?? '');
  // The operator repeats the last step if a start times out.
  const moveWal = isWalInPlace
    ? []
    : [sh`test ! -d ${restoredWal} || { ${aside(wantedWal)} && mv ${restoredWal} ${wantedWal}; }`];
  // The data directory can also hold the files of other programs.
  const trees = sh`${dataDir}/member/${walDir ? sh` ${walDir}/` : ''}`;
  const { owner } = service;
  const chown =
    owner === undefined
      ? []
      : [sh`chown ${argument(owner)} ${dataDir}`, sh`chown -R ${argument(owner)} ${trees}`];
  // A host that keeps its old data would go on with the old cluster.
  const probes = locals
    .filter((one) => one !== own && !isInPlace)
    .map((one) => overSsh(hostOf(one.peerUrls[0]!), sh`ls -d ${dataDir}`));
  const check = `read the settings of each other host, and remove force-new-cluster. If they name ${dataDir} and it is missing, create it. If they name other paths, use those in all steps`;
  const steps = [
    ...(probes.length > 0 ? [{ text: check, commands: probes }] : []),
    {
      text: `${STOP_TEXT}. If a wait fails, etcd still runs; only a running kubelet stops a pod`,
      commands: [...service.stop],
    },
    ...(isInPlace
      ? []
      : [
          {
            text: `move the old data aside ${placeOf(locals)}`,
            commands: [aside(sh`${dataDir}/member`), sh`mkdir -p -m 700 ${dataDir}`],
          },
          {
            text: 'copy the restored data to its host',
            commands: locals.map(copyOf),
          },
        ]),
    ...(remote.length > 0
      ? [
          {
            text: `unless that is done, restore the same input on the hosts of ${remote.join(', ')}, and follow its steps up to this one`,
            commands: [],
          },
        ]
      : []),
  ];
  // Without its data, the first node of kubeadm founds an empty cluster.
  const start = [sh`ls ${dataDir}/member/snap/db`, ...moveWal, ...chown, ...service.start];
  const together = members.length > 1 ? ', on all at once, because each waits for a quorum' : '';
  return [...steps, { text: `start etcd ${placeOf(members)}${together}`, commands: start }];
}

/** Returns the change of the settings that must precede a start from the restored data. */
function obstacleIn(
  { fault, forcedBy, dataDir, quotaBytes = Infinity }: HostService,
  { members, databaseBytes }: Omit<Data, 'targetVersion'>,
  own: RestoredMember,
): string | undefined {
  if (fault !== undefined) return `${fault}: follow etcdkit doctor`;
  const memberDir = join(dataDir, 'member');
  if (`${realPathOf(own.dataDir!)}/`.startsWith(`${realPathOf(memberDir)}/`))
    return `etcd does not use a restore inside ${memberDir}, and would begin empty if that has no other data`;
  if (forcedBy !== undefined && members.length > 1)
    return `${forcedBy} would split the new cluster: remove it on every host`;
  return databaseBytes >= quotaBytes
    ? `the database has ${databaseBytes} bytes, so etcd would reject writes: raise quota-backend-bytes on every host`
    : undefined;
}

function hasSeparateWal({ dataDir = '', walDir = '' }: RestoredMember): boolean {
  return resolve(walDir) !== resolve(dataDir, 'member', 'wal');
}

function startCommand(member: RestoredMember, restored: Restored): ShellText {
  const { members, oldMembers, token } = restored;
  const { name, peerUrls, dataDir = '', walDir = '' } = member;
  const known = oldMembers.find((old) => old.name === name && old.clientUrls.length > 0);
  const isSameHost = known?.peerUrls.some((url) => hostOf(url) === hostOf(peerUrls[0]!));
  const neighbours = members.filter((one) => machineOf(one) === machineOf(member));
  const port =
    CLIENT_PORT +
    PORT_STEP *
      neighbours
        .map((one) => one.name)
        .sort()
        .indexOf(name);
  const clientUrls = isSameHost ? known!.clientUrls : peerUrls.map((url) => url.replace(/:\d+$/, `:${port}`));
  const flags = {
    name,
    'data-dir': isForOtherHosts(restored) ? USUAL_DATA_DIR : resolve(dataDir),
    ...(hasSeparateWal(member) && { 'wal-dir': resolve(walDir) }),
    'initial-cluster': members.flatMap((one) => one.peerUrls.map((url) => `${one.name}=${url}`)).join(','),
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
function machineOf({ peerUrls }: RestoredMember): string {
  return isLoopbackUrl(peerUrls[0]!) ? 'localhost' : hostOf(peerUrls[0]!);
}

function hostOf(url: string): string {
  return URL.parse(url)?.hostname ?? url;
}

/** Replaces host names with the unspecified address, because etcd listens only on an IP address or on localhost. */
function listenUrls(urls: readonly string[]): string {
  const listenUrl = (url: string): string => {
    const host = hostOf(url);
    const isBindable =
      host === 'localhost' || host.startsWith('[') || isIP(host) !== 0 || !url.startsWith('http');
    return isBindable ? url : url.replace(`//${host}`, '//0.0.0.0');
  };
  const listened = [...new Set(urls.map(listenUrl))];
  // The unspecified address occupies its port on every other address too.
  const portOf = (url: string): string | undefined => /:\d+$/.exec(url)?.[0];
  const isCovered = (url: string): boolean =>
    listened.some((other) => other !== url && hostOf(other) === '0.0.0.0' && portOf(other) === portOf(url));
  return listened.filter((url) => hostOf(url) === '0.0.0.0' || !isCovered(url)).join(',');
}
