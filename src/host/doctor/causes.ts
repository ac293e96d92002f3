/** The causes and warnings of `doctor`, with their fixed texts. Facts hold only an id and its evidence. */

export interface CauseText {
  /** One clause that names the fault. */
  summary: string;
  /** The remedy, if no command applies. A function receives the place of etcd's settings. */
  advice: string | ((place: string) => string);
  /** The one dangerous remedy. */
  avoid?: string;
}

/** A note that asks for nothing, so the text omits it beside a cause. */
export const NO_VOTER_TO_SPARE =
  "the members' data was not compared: that could crash one that the quorum needs";

const REPLACE = 'Replace this member with a copy from the others, as in "etcdkit runbook corrupt-member".';
const ASK_OTHERS = 'Run etcdkit doctor on the other hosts.';
const FREE_SPACE = 'Remove files that etcd does not use from that file system, or enlarge it.';
const KEEP_DATA = 'Do not delete the data or restore a backup: the data is not the cause.';
const KEEP_CA = 'Do not create a new CA: the peers and the clients trust only the old one.';
const KEEP_WAL = 'Do not delete WAL segments, even if etcd logs "failed to read WAL, cannot be repaired".';
const KEEP_VERSION = 'Do not delete the data: the previous version can probably still start from it.';
const ONE_CLUSTER = 'Do not let clients write meanwhile: each side answers with its own data.';

const SETTINGS = {
  'manifest-invalid': {
    summary: 'the manifest of etcd is missing or has an error',
    advice: 'Correct it, or put back its last good version. An upgrade leaves one in /etc/kubernetes/tmp.',
    avoid: 'Do not run kubeadm reset: it deletes the data of this member.',
  },
  'manifest-doubled': {
    summary: 'the kubelet has several manifests of etcd',
    advice: 'Keep the manifest with the current data, and move the others out of that directory.',
  },
  'manifest-moved': {
    summary: 'the manifest of etcd was moved, so the kubelet does not start it',
    advice: 'If that manifest is the current one, move it to /etc/kubernetes/stopped/etcd.yaml.',
  },
  'bad-setting': {
    summary: 'the settings of etcd have an error',
    advice: (place) => `Correct the setting in ${place}.`,
    avoid: KEEP_DATA,
  },
  'force-new-cluster': {
    summary: 'force-new-cluster is still set',
    advice: (place) => `Remove force-new-cluster from ${place}.`,
    avoid: 'Do not restart etcd before the setting is removed.',
  },
  'not-loaded': {
    summary: 'etcd runs with other settings than its unit now has',
    advice: 'Unless that is intended, undo the edit before etcd restarts.',
  },
  'binary-too-old': {
    summary: 'this version of etcd is too old for its data',
    advice:
      'Go back to the newer version. To downgrade the data instead, see "etcdkit runbook failed-upgrade".',
    avoid: 'Do not delete the data: the old version cannot join a newer cluster.',
  },
  'other-program': {
    summary: 'etcd runs another version than its next start will',
    advice: 'Before etcd restarts, run etcdkit upgrade check with the installed version as --to.',
  },
  'client-url': {
    summary: 'the API server calls a URL on which etcd does not listen',
    advice: (place) => `Correct listen-client-urls in ${place}, or --etcd-servers of the API server.`,
  },
} satisfies Record<string, CauseText>;

const CERTIFICATES = {
  'tls-file': {
    summary: 'a certificate or a key is missing or unusable',
    advice: (place) =>
      `Put the file back, issue it again from the cluster's CA, or correct its path in ${place}.`,
    avoid: KEEP_CA,
  },
  'certificate-expired': {
    summary: 'a certificate has expired, or is not yet valid',
    advice:
      "Issue it again from the cluster's CA (k3s, RKE2: certificate rotate), or extend an expired CA with its old key.",
    avoid: KEEP_CA,
  },
  'certificate-expiring': {
    summary: 'a certificate expires within 30 days',
    advice: 'Issue it again. With kubeadm, run kubeadm certs renew all, and restart the control plane.',
  },
  'certificate-mismatch': {
    summary: 'a certificate has the wrong names, purpose or CA',
    advice:
      "Compare the TLS files and settings with those of another member, and issue what is wrong from the cluster's CA.",
    avoid: 'Do not turn the verification off: any host could then read and change the data.',
  },
  'clock-skew': {
    summary: 'the clocks of the members differ',
    advice: 'Check the time service on each host.',
    avoid: 'Do not issue certificates while a clock is wrong: they would get the wrong dates.',
  },
} satisfies Record<string, CauseText>;

const MACHINE = {
  'member-stopped': {
    summary: 'etcdkit has stopped this member',
    advice: 'Run etcdkit member start.',
    avoid: 'Do not start it while its cluster is being restored: it would bring the old cluster back.',
  },
  'restore-unfinished': {
    summary: 'a restore is unfinished on this host',
    advice: "Run etcdkit member install with this host's directory of that restore.",
    avoid: 'Do not start etcd by hand: it could serve the old data, or found an empty cluster.',
  },
  'stop-leftovers': {
    summary: 'etcd runs, but files of an earlier stop are left',
    advice: 'Run etcdkit member start.',
  },
  'service-stopped': {
    summary: 'a service that runs etcd is stopped',
    advice: 'Start that service.',
  },
  'service-failed': {
    summary: 'a service that runs etcd has failed',
    advice: 'Remove the cause of that error, and restart that service.',
    avoid: KEEP_DATA,
  },
  'image-missing': {
    summary: 'the kubelet cannot get an image for the pod of etcd',
    advice: (place) => `Make that image available on this host, or correct its name in ${place}.`,
    avoid: KEEP_DATA,
  },
  killed: {
    summary: 'something stops etcd soon after each start',
    advice:
      'Look for a failed probe, a wrong cgroup driver or a timeout in the log of the kubelet or of systemd.',
    avoid: 'Do not restore a backup: etcd has not failed.',
  },
  suspended: {
    summary: 'the process of etcd is suspended',
    advice: 'Unless that is intended, send it the signal CONT.',
  },
  'address-changed': {
    summary: 'etcd listens on an address that this host does not have',
    advice: (place) =>
      `Assign that address again, or change the URLs in ${place} and issue certificates for them.`,
    avoid: KEEP_DATA,
  },
  'database-locked': {
    summary: 'another process has locked the database',
    advice: 'Find out what that process does, and then stop it.',
    avoid: 'Do not delete or copy over the database: the lock ends with its process.',
  },
  'port-in-use': {
    summary: 'another process listens on a port of etcd',
    advice: 'Find out what that process does, and then stop it.',
    avoid: 'Do not move etcd to another port: its clients and peers would not find it.',
  },
} satisfies Record<string, CauseText>;

const STORAGE = {
  permissions: {
    summary: 'the user of etcd may not use its files',
    advice: 'Check that these are the files of etcd, and give its user access to them.',
    avoid: 'Do not use mode 777: the files hold all secrets of the cluster.',
  },
  'disk-unmounted': {
    summary: 'the disk of etcd is not mounted',
    advice: 'Mount it. If the disk is lost for good, remove its mount or its link instead.',
    avoid: 'Do not replace the member or restore a backup before you have looked at that disk.',
  },
  'disk-full': {
    summary: 'the disk of etcd is full',
    advice: FREE_SPACE,
    avoid: KEEP_WAL,
  },
  'low-disk': { summary: 'the disk of etcd is nearly full', advice: FREE_SPACE },
  'no-next-segment': {
    summary: 'etcd has no next WAL segment, and will exit when the current one is full',
    advice: 'Restart etcd while all other members are healthy.',
  },
  'slow-disk': {
    summary: 'a disk is too slow for etcd, or has been since etcd started',
    advice:
      'Find what else uses that disk, or give etcd an SSD of its own. "etcdkit check disk" measures a disk.',
    avoid: 'Do not restart or defragment etcd: both add load to the disk.',
  },
  'data-off-volume': {
    summary: 'etcd keeps its data in its container, and loses it with that container',
    advice: (place) => `Save a backup. Then, in ${place}, correct that path, or put a volume there.`,
    avoid: 'Do not change the settings of a running etcd before its data is saved.',
  },
  'data-detached': {
    summary: 'etcd runs on files that are no longer in its data directory',
    advice: 'Stop the clients, and save a backup while etcd still runs.',
    avoid:
      'Do not delay the copy, or restart etcd before it. Without its directories, etcd exits within 30 s.',
  },
  'wal-misplaced': {
    summary: 'a WAL lies in the data directory, but wal-dir names another place',
    advice:
      'With etcd stopped, put the WAL that belongs to the database at wal-dir, and rename the other one.',
    avoid: 'Do not delete either WAL, or replace the member: probably nothing is lost.',
  },
  'stray-entry': {
    summary: 'an entry beside the data stops etcd',
    advice: 'Move that entry out of the data directory.',
    avoid: KEEP_DATA,
  },
  'unused-restore': {
    summary: 'a restored directory has never been started',
    advice: (place) =>
      `If etcd is to use it, check the data path in ${place}, and install it with etcdkit member install. Otherwise remove it.`,
  },
  'backup-ahead': {
    summary: 'a backup has data that the cluster lacks, as after a wipe',
    advice:
      'Unless that was intended, the cluster has lost data. Stop its clients, and restore the backup from before the loss as in "etcdkit runbook all-members-gone".',
  },
  'data-elsewhere': {
    summary: 'etcd does not use its current data',
    advice: (place) =>
      `With etcd stopped, move that data into place, or correct the path in ${place}. If it is unwanted, move it elsewhere.`,
    avoid: 'Do not delete either directory: each can have writes that the other lacks.',
  },
} satisfies Record<string, CauseText>;

const DATA = {
  'database-damaged': {
    summary: 'the database is damaged or missing',
    advice: REPLACE,
    avoid: 'Do not delete single files of the member: it would start with a part of the data.',
  },
  'wal-damaged': {
    summary: 'the WAL is damaged or missing',
    advice: REPLACE,
    avoid: 'Do not delete wal/: etcd could then found a second cluster.',
  },
  'entries-lost': {
    summary: 'this member has lost entries, as with an old copy of its data',
    advice: REPLACE,
    avoid: 'Do not start it again on this data: it panics, or serves its old state.',
  },
  'data-wiped': {
    summary: 'the data of this member is missing',
    advice: 'If the data lies elsewhere, correct the path. If the member has peers, name one with --peer.',
    avoid: 'Do not just start it: etcd panics, or founds an empty cluster.',
  },
  'data-incompatible': {
    summary: 'this version of etcd cannot start from its data',
    advice: 'Run etcdkit upgrade check with this version as --to, and follow its hints.',
    avoid: KEEP_VERSION,
  },
  'stale-members': {
    summary: 'an upgrade has brought back a wrong list of members',
    advice: 'Run etcdkit upgrade check with this version as --to, and follow its hints.',
    avoid: 'Do not run member remove for them: that can crash every member for good.',
  },
  'encryption-key': {
    summary: 'the API server cannot decrypt some Secrets, so it may never become ready',
    advice:
      'Add the old key to its encryption configuration, before any key of the same name, and restart it.',
  },
  'corrupt-alarm': { summary: 'the alarm CORRUPT is active', advice: REPLACE },
  nospace: {
    summary: 'the database has reached its quota (NOSPACE), so the cluster rejects writes',
    advice:
      'Compact the history, defragment each member, and clear the alarm, as in "etcdkit runbook nospace".',
    avoid: 'Do not only clear the alarm: the next write raises it again.',
  },
  'near-quota': {
    summary: 'the database is near its quota',
    advice:
      'Compact the history and defragment each member, as in "etcdkit runbook nospace", or raise quota-backend-bytes.',
  },
} satisfies Record<string, CauseText>;

const CLUSTER = {
  'duplicate-member': {
    summary: 'this member seems to run on another host',
    advice:
      'If this host is a copy, keep etcd stopped here. A further member needs its own name, URLs and data.',
    avoid: 'Do not remove or update the member: that would stop the one that works.',
  },
  'old-cluster': {
    summary: 'the cluster from before the restore runs again, and this member has the new one',
    advice: 'Run etcdkit member stop on the hosts of the old cluster.',
    avoid: 'Do not replace this member, and do not let clients write to the old cluster.',
  },
  'members-missing': {
    summary: 'the restore is unfinished, because not all members have joined',
    advice: 'Run the command that member restore has printed on each of their hosts.',
    avoid: 'Do not start those members on their old data: they would bring the old cluster back.',
  },
  'other-cluster': {
    summary: 'this member belongs to another cluster than its peers',
    advice: REPLACE,
    avoid: 'Do not wipe the other members. If you are restoring all members, stop them and restore them too.',
  },
  'copied-data': {
    summary: 'this member has the data of another member',
    advice: REPLACE,
    avoid: 'Do not copy a data directory between members: two of them would vote under one id.',
  },
  'member-removed': {
    summary: 'this member was removed from its cluster',
    advice: REPLACE,
    avoid: 'Do not use --force-new-cluster: it would make a second cluster with the same id.',
  },
  'bad-join': {
    summary: 'this member has no data, and cannot join with its settings',
    advice: REPLACE,
    avoid: 'Do not add the member a second time: a voter that never starts endangers the quorum.',
  },
  diverged: { summary: 'this member has other data than its cluster', advice: REPLACE, avoid: ONE_CLUSTER },
  'split-cluster': {
    summary: 'the hosts of this cluster do not all have the same data',
    advice: `${ASK_OTHERS} If that does not show which data is right, compare the members as in "etcdkit runbook corrupt-member".`,
    avoid: ONE_CLUSTER,
  },
  'peer-url-changed': {
    summary: 'the other members call this one at a URL on which it does not listen',
    advice: (place) => `Correct listen-peer-urls or initial-advertise-peer-urls in ${place}.`,
    avoid: 'Do not remove and add the member: it can keep its data.',
  },
  'version-gap': {
    summary: 'the versions of the members do not fit together',
    advice:
      'Upgrade the oldest members next, or put back the previous version on the newest, as in "etcdkit runbook upgrade".',
    avoid: KEEP_DATA,
  },
  'downgrade-enabled': {
    summary: 'a downgrade is enabled, so the cluster version cannot rise',
    advice: 'Install that version on one member at a time, or cancel the downgrade.',
  },
  'peer-untrusted': {
    summary: 'this member has no quorum, because certificates are rejected',
    advice: `${ASK_OTHERS} Compare their certificates and their CA with those here.`,
    avoid: KEEP_DATA,
  },
  isolated: {
    summary: 'this member is cut off from members that have a leader',
    advice: 'Check the network and the firewall between the peer ports, in both directions.',
    avoid: 'Do not restore a backup or use --force-new-cluster here: the others still take writes.',
  },
  'no-quorum': {
    summary: 'this member has no quorum, because too few voters answer',
    advice: ASK_OTHERS,
    avoid: 'Do not use --force-new-cluster: members that still run would exit as removed.',
  },
  'never-started': {
    summary: 'a voter was added and has never started, but it counts for the quorum',
    advice: 'Start etcd at that URL. If the member is a mistake, remove it.',
  },
  'peer-down': {
    summary: 'another member does not serve, or cannot be reached from here',
    advice: 'Run etcdkit doctor on its host. Stop no other member meanwhile.',
  },
  'leader-changes': {
    summary: 'the leader changes often, and requests fail at each change',
    advice:
      'Unless members were restarted, check their disks, their CPU limits and the network. If round trips are long, raise heartbeat-interval and election-timeout.',
  },
  'two-voters': {
    summary: 'the cluster has two voters, so it loses its quorum if either fails',
    advice: 'Add a third voter. If a replacement was cut short, run etcdkit member replace on that host.',
  },
  'peer-learner': {
    summary: 'another member is a learner that was not promoted',
    advice: 'Unless it is a standby, run etcdkit member replace on its host.',
  },
  learner: {
    summary: 'this member is a learner, so it rejects its clients',
    advice: 'Unless it is a standby, give it a vote with etcdkit member replace.',
  },
} satisfies Record<string, CauseText>;

const ALL = { ...SETTINGS, ...CERTIFICATES, ...MACHINE, ...STORAGE, ...DATA, ...CLUSTER };

/** The stable name of a cause or a warning. */
export type CauseId = keyof typeof ALL;

export const CAUSES: Readonly<Record<CauseId, CauseText>> = ALL;
export const CAUSE_IDS = Object.keys(CAUSES) as CauseId[];

/** Returns a cause with its evidence, as one clause. */
export const describeFault = ({ id, proof }: { id: CauseId; proof: readonly string[] }): string =>
  `${CAUSES[id].summary} (${proof.join('; ')})`;
