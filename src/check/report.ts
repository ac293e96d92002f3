/** The report of verify: findings by layer, an account of all bytes, and a verdict. */
import { type Affected, affectedBy, type Finding, type FindingSink, type Severity } from '../errors.ts';
import { isFreelistDamage } from '../format/bolt/freelist.ts';
import type { WalEnd } from '../format/wal/reader.ts';
import type { ByteLine } from '../input/byte-line.ts';
import type { InputKind } from '../datadir/paths.ts';
import type { Origin } from '../store/schema/origin.ts';
import type { KubeNeeds } from './kube-needs.ts';
import type { Version } from '../store/versions.ts';
import type { Advice } from './advice.ts';

/** Layers in the order in which they are checked. */
export const LAYERS = ['SHA-256', 'pages', 'history', 'schema', 'WAL'] as const;
/** A part of the check. `SHA-256` includes the file's type and size, and `WAL` includes the raft snapshots. */
export type Layer = (typeof LAYERS)[number];

/**
 * `DAMAGED` means that data of etcd contradicts its format or itself. `UNCHECKED` means that the input cannot be read
 * here, and `CHANGED WHILE READ` that it has a concurrent writer. In both cases its health is unknown. `FOREIGN` is
 * an undamaged input that does not belong to the cluster that it was compared with.
 */
export type Verdict = 'GOOD' | 'GOOD with notes' | 'DAMAGED' | 'UNCHECKED' | 'CHANGED WHILE READ' | 'FOREIGN';

export interface LayerReport {
  layer: Layer;
  /**
   * `incomplete` means that damaged pages prevented a part of the check. `skipped` means that the layer was not
   * requested or does not apply to the input.
   */
  status: 'checked' | 'incomplete' | 'skipped';
  /** Number of findings of each severity. */
  fatal: number;
  lossy: number;
  notes: number;
}

export interface StartReport {
  version: Version;
  /** Starting point, such as `the snapshot at 21`. */
  from?: string;
  obstacle?: string;
  /** Present if only some servers of this version start. */
  needs?: StartCondition;
}

export interface StartCondition {
  /** The first patch release that starts, such as `3.7.4`. */
  release: string;
  /** A flag that it needs as well, with its value. */
  setting?: string;
  /** The reason why the other servers do not start. */
  obstacle: string;
}

/** Statistics of an input. A value is absent if it was not read, or if damage makes it unknown. */
export interface Facts {
  storageVersion?: string;
  clusterVersion?: string;
  consistentIndex?: number;
  term?: number;
  pageSize?: number;
  /** Id of the last bbolt transaction, in decimal. */
  txid?: string;
  members?: number;
  leases?: number;
  /** Types of the active alarms. Absent if there are none. */
  alarms?: string[];
  /** Also absent if the store was never compacted. */
  compactRevision?: number;
  /** Revision of the newest record. */
  revision?: number;
  /** Number of live keys. */
  keys?: number;
  records?: number;
  tombstones?: number;
  valueBytes?: number;
  revisionsAboveCompaction?: number;
  /** Number of those revisions that were compared with the WAL. */
  revisionsCompared?: number;
  keysCompared?: 'all' | 'above compaction';
  /** Number of live values that neither a SHA-256 nor a WAL entry confirms. */
  valuesWithoutChecksum?: number;
  /** Ids in the WAL's metadata, in hex. */
  memberId?: string;
  clusterId?: string;
  /** Name of that member in the database. */
  memberName?: string;
  /** Names of all members, sorted. A member that has never started has its id instead. */
  memberNames?: string[];
  logEntries?: number;
  logFirstIndex?: number;
  logLastIndex?: number;
  logLastTerm?: number;
  logCommit?: number;
  logEnd?: WalEnd['verdict'];
  raftSnapshots?: number;
  /** Set if the database holds Kubernetes objects, and its records are intact. */
  kubernetes?: KubeNeeds;
}

export interface ReportedAlarm {
  /** Id in hex, so that the report can be serialized. */
  memberId: string;
  /** See `ALARM_TYPE`. */
  alarm: number;
}

/** The result of `verify`. Sizes are in bytes. */
export interface VerifyReport {
  path: string;
  kind: InputKind | 'unknown';
  verdict: Verdict;
  /** Number of findings more severe than a note. This includes those that prevent a check, so read `verdict` first. */
  damageCount: number;
  layers: LayerReport[];
  /** The findings, up to a limit. The counts in `damageCount` and `layers` include findings beyond that limit. */
  findings: Array<Finding & { layer: Layer }>;
  bytes: ByteLine[];
  /** Size of the whole input in bytes; the sum of `bytes`. */
  totalBytes: number;
  facts: Facts;
  /** Set only for a backup that etcdkit derived from another input. */
  origin?: Origin;
  /** For a directory: where each etcd version would start, or why it cannot. */
  starts: StartReport[];
  /** The alarms that are active once etcd has started. They include those of the WAL, if it was compared. */
  alarms: ReportedAlarm[];
  /** Index of the `INDEX.snap.db` that etcd would install in place of the database. */
  receivedIndex?: number | undefined;
  next: Advice;
  /** Names of the intact files that `backup --include` has stored with it. */
  includedNames?: string[];
  /** Set only if the input was compared with a running cluster. */
  cluster?: ClusterMatch;
}

/** The relation of an input to a running cluster. */
export interface ClusterMatch {
  endpoint: string;
  isSame: boolean;
  /** The evidence for `isSame`. */
  reason: string;
  /** Set if the match rests on only one of the two kinds of evidence. */
  sharesOnly?: 'member ids' | 'keys';
  /** Current revision of the cluster. */
  revision: number;
  /** Number of revisions that the input lacks. It is negative if the cluster is behind the input. */
  revisionsBehind: number;
}

/** Maximum number of findings in a report. Further ones are only counted and streamed. */
const FINDINGS_KEPT = 1000;

const UNCHECKED_PARTS: readonly Affected[] = ['call', 'access', 'disk', 'path', 'format'];

/** Returns whether a finding shows that a check could not run, and says nothing about the health of the data. */
export function leavesUnchecked(finding: Finding): boolean {
  // A failed write leaves an empty file.
  if (finding.code === 'kind.empty') return false;
  if (finding.code === 'schema.unsupported') return true;
  return finding.severity !== 'note' && UNCHECKED_PARTS.includes(affectedBy(finding));
}

/** Receives the findings of all layers, and streams, counts and stores them. */
export class Findings {
  readonly kept: Array<Finding & { layer: Layer }> = [];
  /** Number of findings that concern only the freelist, including those not kept. */
  freelistDamageCount = 0;
  #isDamaged = false;
  #isUnchecked = false;
  readonly #layers = new Map<Layer, LayerReport>();
  readonly #onFinding: ((finding: Finding & { layer: Layer }) => void) | undefined;

  constructor(onFinding?: (finding: Finding & { layer: Layer }) => void) {
    this.#onFinding = onFinding;
    for (const layer of LAYERS)
      this.#layers.set(layer, { layer, status: 'skipped', fatal: 0, lossy: 0, notes: 0 });
  }

  /** Returns the sink of a layer and marks the layer as checked. */
  layer(layer: Layer): FindingSink {
    this.#layers.get(layer)!.status = 'checked';
    return (finding) => this.#add(layer, finding);
  }

  /** Records that a part of a layer could not be read. */
  noteIncomplete(layer: Layer): void {
    const report = this.#layers.get(layer)!;
    if (report.status === 'checked') report.status = 'incomplete';
  }

  #add(layer: Layer, finding: Finding): void {
    const report = this.#layers.get(layer)!;
    report[finding.severity === 'note' ? 'notes' : finding.severity]++;
    if (isFreelistDamage(finding)) this.freelistDamageCount++;
    if (leavesUnchecked(finding)) this.#isUnchecked = true;
    else if (finding.severity !== 'note') this.#isDamaged = true;
    const placed = { ...finding, layer };
    if (this.kept.length < FINDINGS_KEPT) this.kept.push(placed);
    this.#onFinding?.(placed);
  }

  layers(): LayerReport[] {
    return [...this.#layers.values()];
  }

  count(severity: Severity): number {
    const field = severity === 'note' ? 'notes' : severity;
    return this.layers().reduce((sum, layer) => sum + layer[field], 0);
  }

  get damageCount(): number {
    return this.count('fatal') + this.count('lossy');
  }

  verdict(): Verdict {
    if (this.#isDamaged) return 'DAMAGED';
    if (this.#isUnchecked) return 'UNCHECKED';
    return this.count('note') > 0 ? 'GOOD with notes' : 'GOOD';
  }
}

/** Returns whether `WAL` is the only layer to check. The input may then be a directory of segments. */
export function isWalOnly({
  layers,
  isQuick,
}: {
  layers?: readonly Layer[] | undefined;
  isQuick?: boolean | undefined;
}): boolean {
  return !isQuick && layers?.length === 1 && layers[0] === 'WAL';
}

/** Returns whether an input of this kind has the layer. Only a backup has a SHA-256, and a file has no WAL. */
export function hasLayer(kind: VerifyReport['kind'], layer: Layer): boolean {
  if (layer === 'SHA-256') return kind === 'backup';
  return layer !== 'WAL' || (kind !== 'backup' && kind !== 'database');
}
