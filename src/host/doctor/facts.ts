/**
 * The observations on one host, as plain JSON without secrets and without commands. They can be saved, sent and replayed.
 * The schema is their only definition, and checks a replayed file. Ids are in hex, and a number is 0 if it is unknown.
 */
import * as z from 'zod/mini';
import { CAUSE_IDS } from './causes.ts';

/** The last time that a `Date` can hold. */
const DATE_MS_MAX = 8.64e15;

const text = z.string();
const texts = z.array(text);
const flag = z.boolean();
const count = z.int().check(z.nonnegative());
const id = text.check(z.regex(/^[\da-f]{1,16}$/));

const LISTED_MEMBER = z.object({ id, name: text, peerUrls: texts, isLearner: flag, hasStarted: flag });

const POSITION = { revision: count, index: count, term: count };

/** The counters of a member since its start. */
const TIMINGS = z.object({
  uptimeSeconds: count,
  leaderChangeCount: count,
  /** Number of times that it has handed its leadership over on request. */
  leaderMoveCount: z.optional(count),
  /** One entry for each file that a write waits for. They can be on different disks. */
  syncs: z.array(
    z.object({
      part: z.enum(['WAL', 'database']),
      count,
      p99Ms: count,
      /** Number of the syncs in the histogram's bucket of the limit, and above. */
      slowCount: count,
      /** Number of the syncs that took more than a second. */
      stallCount: count,
    }),
  ),
});

/** A row of `du`: a part of a database, a group of files, or the rest of their file system. */
const USAGE_ROW = z.object({
  name: text,
  sizeBytes: count,
  use: z.enum([
    'live',
    'history',
    'free',
    'overhead',
    'leases',
    'rows',
    'database',
    'wal',
    'snapshots',
    'received',
    'unused',
    'outside',
  ]),
});

const STATUS = z.object({
  ...POSITION,
  role: z.enum(['leader', 'follower', 'none']),
  /** Whether the quorum has confirmed a read in time. */
  reads: flag,
  /** Whether it stays below the revision of another member after such a read. */
  staysBehind: flag,
  compactRevision: count,
  clientUrl: text,
  /** Minor version of etcd, such as 6. */
  minor: count,
  sizeBytes: count,
  quotaBytes: count,
  /** The members to which it has a connection. */
  connectedIds: z.array(id),
  /** The active alarms of its cluster, each with the member that it blames, if that is known. */
  alarms: z.array(z.object({ type: z.enum(['nospace', 'corrupt']), memberId: z.optional(id) })),
  isDowngrading: z.optional(flag),
  /** Whether it has rejected the read for lack of a user or a permission. */
  needsLogin: z.optional(flag),
  timings: z.optional(TIMINGS),
  /** Two hashes are comparable if their `range` is equal. */
  hash: z.optional(z.object({ range: text, value: count })),
});

/** The release of a running member, such as `3.6.5`, and the version on which its cluster has agreed. */
const VERSIONS = { release: z.optional(text), clusterVersion: z.optional(text) };

const PEER = z.object({
  ...VERSIONS,
  url: text,
  /** The result at the peer port. `expired` is a server whose own certificate has expired. */
  reach: z.enum(['answers', 'untrusted', 'expired', 'silent']),
  /** Whether its host is up, and nothing listens on the peer port. */
  isRefused: z.optional(z.boolean()),
  /** The failure of either port. */
  problem: z.optional(text),
  clusterId: z.optional(id),
  members: z.array(LISTED_MEMBER),
  /** Set if it has this member's cluster id, and does not accept this member. */
  knowsUs: z.optional(z.enum(['removed', 'never'])),
  /** The client port can answer although the peer port does not. */
  status: z.optional(STATUS),
});

const STORE = z.object({
  ...POSITION,
  /** `unused` is a WAL to which no leader has added anything. */
  wal: z.enum(['absent', 'unused', 'used', 'unknown']),
  /** The first entry of the WAL. If it has several segments, also the time at which the oldest one ended. */
  walReach: z.optional(
    z.object({ firstIndex: count, beganByMs: z.optional(count.check(z.lte(DATE_MS_MAX))) }),
  ),
  /** Whether a first start, and not a restore, has written the WAL. */
  isFounded: flag,
  hasKeys: flag,
  memberId: z.optional(id),
  clusterId: z.optional(id),
  members: z.array(LISTED_MEMBER),
  /** Whether the running member has listed `members`. It does that even without a quorum. */
  hasLiveMembers: z.optional(flag),
  removedIds: z.array(id),
  /** The members whose rows have a name, if the database is readable. After a restore, only the rows have names. */
  namedIds: z.optional(z.array(id)),
  damage: z.optional(
    z.object({ id: z.enum(['database-damaged', 'wal-damaged', 'entries-lost']), proof: texts }),
  ),
  /** Whether authentication is enabled. */
  hasUsers: z.optional(flag),
  /** The target of an enabled downgrade. */
  downgradeTo: z.optional(text),
  /** The oldest version that can start from the data, if the installed one is older. */
  neededVersion: z.optional(text),
  /** A missing mount, whose revision is 0, or a directory nearby with later data of this member. */
  betterCopy: z.optional(z.object({ path: text, revision: count, clusterId: z.optional(id) })),
  /** Whether the data ends with the running process. */
  isUnsaved: flag,
  /** The content of the database. It is measured only if space is short. The sizes are those after etcd's own commands. */
  usage: z.optional(
    z.object({
      rows: z.array(USAGE_ROW),
      defragmentedBytes: count,
      compactedBytes: count,
      isKubernetes: z.optional(flag),
    }),
  ),
});

/** The values from which `steps.ts` builds the commands that remove a local fault. */
const FIX = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('chown'),
    uid: count,
    gid: count,
    trees: texts,
    directories: texts,
    files: texts,
  }),
  z.object({ kind: z.literal('move'), moves: z.array(z.object({ from: text, to: text })) }),
  z.object({ kind: z.literal('renew'), manifests: texts, certDir: z.optional(text) }),
  z.object({ kind: z.literal('save'), path: text }),
  z.object({ kind: z.literal('restore'), path: text }),
  z.object({ kind: z.literal('migrate'), version: text }),
]);

const LOCAL_FAULT = z.object({
  id: z.enum(CAUSE_IDS),
  /** `latent` prevents the next start of a member that serves. `symptom` is a cause only if there is no other one. */
  level: z.enum(['cause', 'latent', 'symptom', 'warning']),
  proof: texts,
  fix: z.optional(FIX),
  /** The largest users of a disk that lacks space. */
  usage: z.optional(z.array(USAGE_ROW)),
});

const CONTROL = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('unit'), unit: text, dropIn: z.optional(text), hiddenLinks: z.optional(texts) }),
  z.object({ kind: z.literal('rke2'), unit: text, rancherDir: text, dropIn: z.optional(text) }),
  z.object({
    kind: z.literal('pod'),
    manifest: text,
    parkedPath: text,
    heldManifests: z.optional(texts),
    outdatedManifests: z.optional(texts),
    isParked: flag,
    hasDirectory: flag,
  }),
  z.object({
    kind: z.literal('container'),
    engine: z.optional(z.enum(['docker', 'podman'])),
    name: text,
    policy: text,
    isStopped: flag,
  }),
]);

/** The record that a `member` command keeps from a stop until the next start. */
export const STOP_RECORD = z.object({
  /** The command that has stopped etcd. It is `unknown` if the stop has no record. */
  purpose: z.enum(['stop', 'install', 'replace', 'unknown']),
  /** The cluster that is to run afterwards: the one that ran until the stop, or that of the restore. */
  clusterId: z.optional(id),
  /** The restart policy that a container had before. */
  policy: z.optional(text),
  /** The arguments of `member restore`, or of `member install` unless that has read a stream. */
  install: z.optional(
    z.object({
      /** It is empty for a rescue. */
      path: text,
      /** Set by `member restore`. */
      receipts: z.optional(texts),
      gone: texts,
      allowsLowerRevision: flag,
      allowsMissingKeys: z.optional(flag),
      acceptsLoss: z.optional(flag),
    }),
  ),
});

const HOST = z.object({
  kind: z.enum(['kubeadm', 'k3s', 'rke2', 'systemd', 'docker', 'podman', 'process', 'distribution']),
  root: text,
  /** Whether a command needs `--installation` to find this etcd. */
  isSelected: flag,
  source: text,
  settingsPlace: text,
  dataDir: text,
  walDir: z.optional(text),
  backupDir: z.optional(text),
  /** The command with which Compose creates the container again. */
  recreate: z.optional(text),
  /** Set if only the data directory is known. It names the tools that show more. */
  dataOnlyHint: z.optional(text),
  control: z.optional(CONTROL),
  /** `hasRunSince` is set if etcd has run on other data than that of an unfinished install. */
  stop: z.optional(z.extend(STOP_RECORD, { path: text, hasRunSince: z.optional(flag) })),
  /** The clusters that the restore of the current data has replaced on this host. */
  replacedIds: z.optional(z.array(id)),
  /** The members that were to join when `member restore` made the current data, and the record that lists them. */
  awaited: z.optional(
    z.object({
      path: text,
      members: z.array(
        z.object({ name: text, peerUrls: texts, isLearner: flag, receipt: text, needsPeer: flag }),
      ),
    }),
  ),
  /** The units that etcd depends on, and that are not active. */
  inactiveUnits: z.array(z.object({ name: text, hasFailed: flag })),
  freeBytes: count,
  /** The reason why `member replace` cannot work on this host. */
  obstacle: z.optional(text),
  /** A clause about a path in the settings that another user may have chosen, and could not change. */
  untrustedPath: z.optional(text),
});

const SETTINGS = z.object({
  name: text,
  /** The peer URLs that this host has as a new member. */
  peerUrls: texts,
  /** Whether a listener receives the calls to `peerUrls`. */
  listens: flag,
  /** All URLs in `initial-cluster`. */
  initialUrls: texts,
  initialClusterState: z.optional(z.enum(['new', 'existing'])),
  isForced: flag,
  hasAutoCompaction: flag,
  /** Minor version of the image or the program, and its patch release. */
  minor: count,
  release: z.optional(text),
});

export const FACTS = z.object({
  ...VERSIONS,
  /** Time of the observation, such as `20270104T041624`. */
  time: text.check(z.regex(/^\d{8}T\d{6}$/)),
  host: HOST,
  /** All members of the host, if it has several, and none was selected. */
  installations: z.optional(z.array(z.object({ name: text, state: text }))),
  settings: SETTINGS,
  isRunning: flag,
  /** The reason why the process or the files of etcd could not be observed. */
  unobserved: z.optional(text),
  /** Whether the API server of this host calls no other member. */
  isOnlyEndpoint: flag,
  status: z.optional(STATUS),
  /** The reason why a running member has no status, or serves no read. */
  problem: z.optional(text),
  /** The files of this member. They are read before any peer is asked. */
  store: STORE,
  peers: z.array(PEER),
  /** Peer URLs that neither the data nor the settings name, and that a later command needs too. */
  extraPeerUrls: texts,
  isCompareAsked: flag,
  /** A peer URL of this member at which another process answers. */
  duplicateUrl: z.optional(text),
  /** A registered peer URL of this member that does not lead to it. */
  deadUrl: z.optional(text),
  /** The results of the checks that need no model of the cluster, in the order in which to remove them. */
  local: z.array(LOCAL_FAULT),
  lastError: z.optional(text),
});

export type DoctorFacts = z.infer<typeof FACTS>;
export type ListedMember = z.infer<typeof LISTED_MEMBER>;
export type MemberStatus = z.infer<typeof STATUS>;
export type PeerFacts = z.infer<typeof PEER>;
export type StoreFacts = z.infer<typeof STORE>;
export type UsageRow = z.infer<typeof USAGE_ROW>;
export type StopRecord = z.infer<typeof STOP_RECORD>;
export type LocalFault = z.infer<typeof LOCAL_FAULT>;
export type LocalFix = z.infer<typeof FIX>;
