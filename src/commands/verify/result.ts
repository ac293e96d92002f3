/** The result of `verify`, and its construction from the reports of the checks. */
import { type InputVerdict, INPUT_VERDICTS } from '../../check/outcome.ts';
import { type OriginJson, originJson } from '../../store/schema/origin.ts';
import { adviceSteps } from '../../check/advice.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import type { Layer, VerifyReport } from '../../check/report.ts';
import { describeVerifyVerdict, listVerifyWarnings } from '../../check/verdict-text.ts';
import type { InputKind } from '../../datadir/paths.ts';
import { type FindingJson, findingJson } from '../../ui/report-entry.ts';
import type { Step } from '../../base/text/step.ts';
import type { CheckedBackup } from './backup-summary.ts';
import type { VerifiedFleet } from './series-row.ts';
import type { VerifiedPieces } from './verified-pieces.ts';

/** The result of `verify`. */
export interface VerifyResult {
  /** The worst verdict of the inputs, or `too-old` if all are good and the newest exceeds the maximum age. */
  verdict: InputVerdict | 'too-old';
  /** Time of the end of the check. */
  checkedAt: string;
  /** The inputs in the order of the check. A folder stands for the backups in it. */
  inputs: VerifiedInput[];
  /** The pieces of each folder of `backup --follow`, and the replays of its backups. */
  pieceFolders: VerifiedPieces[];
  /** The given paths that are folders of backups. */
  folders: string[];
  /** The entries of those folders that were not checked. */
  skipped: SkippedEntry[];
  /** Path of the newest input. A time in the future is ignored. */
  newest: string | null;
  /** Path of the newest good input. */
  newestGood: string | null;
  /** Whether the revision of that input is above that of the good one before it. */
  advanced: boolean | null;
  /** The maximum age. */
  maxAgeMs: number | null;
  /** Whether there is a maximum age, and the newest input, or the last write of Kubernetes in it, exceeds it. */
  tooOld: boolean;
  /** Doubts about the inputs as a series of backups, and the warnings of each input. They do not change the verdict. */
  warnings: string[];
  /** With `recursive`, the folders. `inputs` and `pieceFolders` are then empty, and the fields about the newest input are null. */
  fleet: VerifiedFleet | null;
}

/** An entry of a folder that is not a backup. */
export interface SkippedEntry {
  /** Path of the entry. */
  path: string;
  /** The reason, such as `temporary file`. */
  reason: string;
}

/** One checked input. A figure is null if it was not read, or if damage makes it unknown. */
export interface VerifiedInput {
  /** The input as it was given, or a backup in a given folder. */
  path: string;
  /** The outcome of the check. */
  verdict: InputVerdict;
  /** The verdict as it is printed, such as `GOOD, but read-only after a restore (NOSPACE)`. */
  verdictText: string;
  /** The kind of input. A `log directory` holds only a WAL. */
  kind: InputKind | 'unknown';
  /** Time of the file, or the time in its name if that is earlier. */
  modifiedAt: string | null;
  /** Size of the file as it is stored. For a directory, that of its database. */
  sizeBytes: number | null;
  /** Size of the unpacked input, which is the sum of `parts`. */
  contentBytes: number;
  /** The account of all bytes. */
  parts: VerifiedPart[];
  /** Number of findings that are more than a note, including those beyond the limit of `findings`. */
  damageCount: number;
  /** The first thousand findings. */
  findings: FindingJson[];
  /** The layers of the check, in their order. */
  layers: VerifiedLayer[];
  /** The figures of the database and the WAL. */
  facts: VerifiedFacts;
  /** Names of the alarms that are active once etcd has started, such as `NOSPACE`. */
  alarms: string[];
  /** The facts that limit the use of a good input, such as an alarm. */
  warnings: string[];
  /** For a directory, the start of each etcd version. */
  starts: VerifiedStart[];
  /** The source of a backup that etcdkit has derived from another input. */
  origin: OriginJson | null;
  /** The keys and the CA that Kubernetes needs in order to use the data. Null for other data, and after damage. */
  kubernetes: KubeNeeds | null;
  /** The intact files of `backup --include`, by their paths in the bundle. */
  includedPaths: string[];
  /** The comparison with a running cluster. */
  cluster: VerifiedCluster | null;
  /** The advice. */
  steps: Step[];
  /** The commands in the advice. */
  next: string[];
}

/** One category of the bytes of an input. */
export interface VerifiedPart {
  /** The category, such as `leaf pages`. */
  name: string;
  /** Its size. */
  sizeBytes: number;
  /** Whether the bytes were read. They are skipped if their content does not matter. */
  verified: boolean;
}

/** One layer of the check. */
export interface VerifiedLayer {
  /** Name of the layer. */
  layer: Layer;
  /** `incomplete`: damage has prevented a part of the check. `skipped`: it was not requested, or does not apply. */
  status: 'checked' | 'incomplete' | 'skipped';
  /** Number of fatal findings. */
  fatalCount: number;
  /** Number of lossy findings. */
  lossyCount: number;
  /** Number of notes. */
  noteCount: number;
}

/** The figures of an input. */
export interface VerifiedFacts {
  /** Version of the schema of the database. */
  storageVersion: string | null;
  /** Version that the members have agreed on. */
  clusterVersion: string | null;
  /** Index of the last entry that the database has applied. */
  consistentIndex: number | null;
  /** Term of that entry. */
  term: number | null;
  /** Size of a page. */
  pageSizeBytes: number | null;
  /** Id of the last bbolt transaction, in decimal. */
  txid: string | null;
  /** Number of members. */
  memberCount: number | null;
  /** Number of leases. */
  leaseCount: number | null;
  /** Revision of the newest record. */
  revision: number | null;
  /** Revision of the last compaction, or −1 if the store was never compacted. */
  compactRevision: number | null;
  /** Number of live keys. */
  keyCount: number | null;
  /** Number of records, which includes old versions and tombstones. */
  recordCount: number | null;
  /** Number of tombstones. */
  tombstoneCount: number | null;
  /** Size of the values. */
  valueBytes: number | null;
  /** Number of live values that neither a SHA-256 nor a WAL entry confirms. */
  unconfirmedValueCount: number | null;
  /** Number of revisions above the last compaction. */
  retainedRevisionCount: number | null;
  /** Number of those revisions that were compared with the WAL. */
  comparedRevisionCount: number | null;
  /** The live keys that were compared with the WAL. */
  comparedKeys: 'all' | 'above compaction' | null;
  /** Id of the member, from its WAL. */
  memberId: string | null;
  /** Id of the cluster, from the WAL. */
  clusterId: string | null;
  /** Name of the member. */
  name: string | null;
  /** Number of entries in the WAL. */
  entryCount: number | null;
  /** Index of the first entry. */
  firstIndex: number | null;
  /** Index of the last entry. */
  lastIndex: number | null;
  /** Term of the last entry. */
  lastTerm: number | null;
  /** Commit index that the WAL records. */
  commitIndex: number | null;
  /** The way in which the WAL ends. */
  walEnd: 'end' | 'preallocated' | 'torn' | 'corrupt' | null;
  /** Number of raft snapshots. */
  snapCount: number | null;
}

/** The start of one etcd version from a directory. */
export interface VerifiedStart {
  /** The version, such as `3.6`. */
  etcdVersion: string;
  /** The starting point, such as `the snapshot at 21`. */
  from: string | null;
  /** The reason why it cannot start. */
  obstacle: string | null;
  /** The first patch release that can start, such as `3.7.4`, if earlier ones cannot. */
  releaseMin: string | null;
  /** A flag that the start needs, with its value. */
  setting: string | null;
}

/** The relation of an input to a running cluster. */
export interface VerifiedCluster {
  /** The endpoints that were asked. */
  endpoint: string;
  /** Whether the input belongs to that cluster. */
  same: boolean;
  /** The evidence. */
  reason: string;
  /** The only kind of evidence, if the match does not rest on both. */
  sharesOnly: 'member ids' | 'keys' | null;
  /** Current revision of the cluster. */
  revision: number;
  /** Number of revisions that the input lacks. It is negative if the cluster is behind the input. */
  behindCount: number;
}

/** Returns the result for one input. */
export function toVerifiedInput(report: VerifyReport, backup: CheckedBackup): VerifiedInput {
  const { origin, cluster } = report;
  const { state, modifiedMs, sizeBytes = null } = backup;
  const steps = adviceSteps(report.next);
  return {
    path: report.path,
    verdict: state === 'unchecked' ? INPUT_VERDICTS[report.verdict] : state,
    verdictText: describeVerifyVerdict(report),
    kind: report.kind,
    modifiedAt: modifiedMs === undefined ? null : new Date(modifiedMs).toISOString(),
    sizeBytes,
    contentBytes: report.totalBytes,
    parts: report.bytes.map(({ what, bytes, status }) => ({
      name: what,
      sizeBytes: bytes,
      verified: status === 'checked',
    })),
    damageCount: report.damageCount,
    findings: report.findings.map(findingJson),
    layers: report.layers.map(({ layer, status, fatal, lossy, notes }) => ({
      layer,
      status,
      fatalCount: fatal,
      lossyCount: lossy,
      noteCount: notes,
    })),
    facts: listFacts(report),
    alarms: report.facts.alarms ?? [],
    warnings: listVerifyWarnings(report),
    starts: report.starts.map(({ version, from = null, obstacle = null, needs }) => ({
      etcdVersion: version,
      from,
      obstacle,
      releaseMin: needs?.release ?? null,
      setting: needs?.setting ?? null,
    })),
    origin: originJson(origin),
    includedPaths: report.includedNames ?? [],
    kubernetes: report.facts.kubernetes ?? null,
    cluster: cluster
      ? {
          endpoint: cluster.endpoint,
          same: cluster.isSame,
          reason: cluster.reason,
          sharesOnly: cluster.sharesOnly ?? null,
          revision: cluster.revision,
          behindCount: cluster.revisionsBehind,
        }
      : null,
    steps,
    next: steps.flatMap(({ commands }) => commands),
  };
}

/** Returns each warning of the inputs once, with the first input that has it. */
export function summarizeWarnings(inputs: readonly VerifiedInput[]): string[] {
  const all = inputs.flatMap(({ path, warnings }) => [...new Set(warnings)].map((text) => ({ path, text })));
  return [...Map.groupBy(all, ({ text }) => text)].map(([warning, [first, ...others]]) => {
    return `${first!.path}${others.length > 0 ? ` and ${others.length} more` : ''}: ${warning}`;
  });
}

function listFacts({ facts, findings }: VerifyReport): VerifiedFacts {
  const hasLostRow = findings.some(({ severity, where }) => severity !== 'note' && where.bucket === 'meta');
  const areMarksRead = facts.revision !== undefined && facts.members !== undefined && !hasLostRow;
  return {
    storageVersion: facts.storageVersion ?? null,
    clusterVersion: facts.clusterVersion ?? null,
    consistentIndex: facts.consistentIndex ?? null,
    term: facts.term ?? null,
    pageSizeBytes: facts.pageSize ?? null,
    txid: facts.txid ?? null,
    memberCount: facts.members ?? null,
    leaseCount: facts.leases ?? null,
    revision: facts.revision ?? null,
    compactRevision: facts.compactRevision ?? (areMarksRead ? -1 : null),
    keyCount: facts.keys ?? null,
    recordCount: facts.records ?? null,
    tombstoneCount: facts.tombstones ?? null,
    valueBytes: facts.valueBytes ?? null,
    unconfirmedValueCount: facts.valuesWithoutChecksum ?? null,
    retainedRevisionCount: facts.revisionsAboveCompaction ?? null,
    comparedRevisionCount: facts.revisionsCompared ?? null,
    comparedKeys: facts.keysCompared ?? null,
    memberId: facts.memberId ?? null,
    clusterId: facts.clusterId ?? null,
    name: facts.memberName ?? null,
    entryCount: facts.logEntries ?? null,
    firstIndex: facts.logFirstIndex ?? null,
    lastIndex: facts.logLastIndex ?? null,
    lastTerm: facts.logLastTerm ?? null,
    commitIndex: facts.logCommit ?? null,
    walEnd: facts.logEnd ?? null,
    snapCount: facts.raftSnapshots ?? null,
  };
}
