/**
 * `k8s deleted`: finds the deleted objects, dates them, and groups them into incidents.
 *
 * A first pass finds the keys that have a tombstone. A second one decodes only their records and those of the leases,
 * which serve as the clock. Memory grows with the number of deleted objects since the last compaction.
 */
import { latin1, partitionPoint } from '../../base/bytes/order.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { parseRegistryKey, type RegistryKey, registryRoot } from '../../format/kube/registry.ts';
import { decodeKubeValue } from '../../format/kube/value.ts';
import type { Context } from '../../context.ts';
import { deletionTimeOf } from '../../replay/deletion.ts';
import { type DatedRevision, isLeaseKey, KubeClock, newestTimeOf } from '../../replay/kube-clock.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { reasonToLeaveOut } from './apply-ready.ts';
import { type KubeObjects, type ObjectsOptions, readObjects } from './objects.ts';

/** The cluster deletes these all the time, so they are listed only by name. */
const EXPIRING = ['events', 'leases', 'masterleases'];
/** Deletions in one namespace that are further apart are separate incidents. */
const INCIDENT_GAP_MS = 60_000;

export interface DeletedOptions extends Omit<ObjectsOptions, 'revision' | 'until' | 'name' | 'selector'> {
  /** Earliest time in milliseconds since 1970. A deletion that may be later than this is listed. */
  sinceMs?: number | undefined;
}

/** One deletion of a Kubernetes object. */
export interface DeletedObject {
  /** The key in etcd. */
  key: string;
  /** Undefined for a cluster-scoped object. */
  namespace: string | undefined;
  kind: string;
  /** Name of the kind for `kubectl`, such as `deployments.apps`. */
  resource: string;
  name: string;
  /** Revision at which the deletion began. The object was last intact at the revision before it. */
  revision: number;
  /** Milliseconds since 1970, or undefined if no object holds a time. */
  timeMs: number | undefined;
  /** Whether the object holds the time of the request. Otherwise the time is that of a write nearby. */
  isTimeExact: boolean;
  /** Revision at which the object was removed. Undefined while a finalizer delays that. */
  endRevision: number | undefined;
  /** Whether the object was created again. */
  existsAgain: boolean;
  /** Whether the cluster creates the object by itself, like the pod of a deployment. */
  isGenerated: boolean;
  /** Whether the object is encrypted, so that its manifest needs the API server's encryption configuration. */
  isEncrypted: boolean;
}

/** The deletion of a namespace with its objects, or other deletions in one namespace that are close in time. */
export interface Incident {
  namespace: string | undefined;
  isWholeNamespace: boolean;
  /** In the order of their revisions. */
  objects: DeletedObject[];
  /** Last revision before the incident, or that of the compaction if it is later. */
  revision: number;
  /** Whether the compaction may have dropped an object that the cluster does not generate. */
  isCompacted: boolean;
  /** The command that writes the manifests. Undefined if all are compacted, generated, or exist again. */
  command: ShellText | undefined;
  /** Set if objects were created again, perhaps with other content. It writes the state before the incident for a comparison. */
  earlierCommand?: ShellText;
}

export interface DeletedReport {
  path: string;
  /** Oldest first. */
  incidents: Incident[];
  /** Revision of the last compaction, or −1. Earlier deletions have left no record. */
  compactRevision: number;
  /** Times of the first dated write after the compaction and of the last one, in milliseconds since 1970. */
  oldestMs: number | undefined;
  newestMs: number | undefined;
  /** Whether the input is the directory of a running member. */
  isLive: boolean;
  /** Set if the compaction has dropped a part of an incident, or of the time that was asked for. */
  earlier: EarlierState | undefined;
}

/** The commands that rebuild the state before a compacted deletion, and write its manifests. */
interface EarlierState {
  /** Whether a listed incident needs them. Otherwise they have a placeholder for an unlisted namespace. */
  isNeeded: boolean;
  commands: [recover: ShellText, extract: ShellText];
}

/** Reads the deletions since the last compaction. Throws `kube.registry` and `kube.kind` like the other listings. */
export function findIncidents(
  path: string,
  options: DeletedOptions,
  context: Context,
): Promise<DeletedReport> {
  return readObjects(path, { ...options, withNamespace: true }, context, async (objects) => {
    const { state } = objects;
    const { found, clock } = await readDeletions(objects, options, new Pacer({ signal: context.signal }));
    const firstAfter = (revision: number): DatedRevision | undefined =>
      clock[partitionPoint(clock, (one) => one.revision <= revision)];
    // A finalizer can delay the removal for hours after the request.
    const latestOf = ({ timeMs, isTimeExact, revision, endRevision }: DeletedObject): number | undefined =>
      endRevision === undefined && isTimeExact
        ? timeMs
        : // The clocks of the nodes can be behind that of the API server.
          Math.max(firstAfter(endRevision ?? revision)?.timeMs ?? Infinity, timeMs ?? 0);
    const isRecent = ({ objects: list }: Incident): boolean =>
      list.some((one) => (latestOf(one) ?? Infinity) >= (options.sinceMs ?? 0));
    const { compactRevision, isLive } = state;
    const input = sh`${argument(state.path)}${context.inputFlags ?? ''}`;
    const lastOfKey = new Map(found.map((one) => [one.key, one]));
    const wasRecreated = (one: DeletedObject): boolean => one.existsAgain || lastOfKey.get(one.key) !== one;
    const counts = new Map<string, number>();
    // Two incidents can have one revision, and `k8s extract` needs a new directory.
    const directoryFor = (
      { namespace = 'cluster', revision }: Pick<Incident, 'namespace' | 'revision'>,
      suffix = '',
    ): string => {
      const name = `${namespace}-${revision}${suffix}`;
      const count = counts.set(name, (counts.get(name) ?? 0) + 1).get(name)!;
      return count === 1 ? name : `${name}-${count}`;
    };
    const incidents = groupIncidents(found).map((group): Incident => {
      const needed = group.objects.filter(
        (one) => !one.isGenerated && !(group.isWholeNamespace ? one.existsAgain : wasRecreated(one)),
      );
      const first = (group.isWholeNamespace ? undefined : needed[0]) ?? group.objects[0]!;
      // The objects of a namespace can be gone without a trace. A single one is stored until its removal.
      const isCompacted = needed.some(
        (one) => (group.isWholeNamespace ? one.revision : (one.endRevision ?? Infinity)) <= compactRevision,
      );
      const incident = { ...group, revision: Math.max(first.revision - 1, compactRevision), isCompacted };
      const isReadable = needed.some((one) => (one.endRevision ?? Infinity) > compactRevision);
      const recreated = group.objects.filter(
        (one) => wasRecreated(one) && !one.isGenerated && one.revision > compactRevision,
      );
      const before = recreated[0] && { ...group, objects: recreated, revision: recreated[0].revision - 1 };
      return {
        ...incident,
        command: isReadable
          ? extractCommand(incident, input, options, { directory: directoryFor(incident) })
          : undefined,
        ...(before && {
          earlierCommand: extractCommand(before, input, options, {
            directory: directoryFor(before, '-old'),
            isComparison: true,
          }),
        }),
      };
    });
    const [oldestMs, newestMs] = [firstAfter(compactRevision)?.timeMs, clock.at(-1)?.timeMs];
    const recent = incidents.filter(isRecent);
    const compacted =
      recent.findLast((one) => one.isCompacted && one.isWholeNamespace) ??
      recent.findLast(({ isCompacted }) => isCompacted);
    const isBeyond = compactRevision > 0 && (options.sinceMs ?? 0) < (oldestMs ?? Infinity);
    return {
      path: state.path,
      incidents: recent,
      compactRevision,
      oldestMs,
      newestMs,
      isLive,
      earlier:
        compacted || isBeyond
          ? earlierState(compacted, {
              ...options,
              input: isLive ? sh`COPY` : input,
              prefix: objects.registryPrefix,
            })
          : undefined,
    };
  });
}

/** The remaining records do not show when a compacted deletion began, so `recover` must find that by the key. */
function earlierState(
  incident: Incident | undefined,
  { input, prefix, ...options }: DeletedOptions & { input: ShellText; prefix: string },
): EarlierState {
  const namespace = incident ? incident.namespace : (options.namespace ?? 'NAME');
  const first = incident?.objects.find(({ isGenerated }) => !isGenerated);
  const key = first?.key ?? `${registryRoot(prefix)}namespaces/${namespace}`;
  const wal = input === 'COPY' ? [] : flagsOf({ 'wal-dir': options.walDir });
  const isPart = incident && !incident.isWholeNamespace;
  const extract = [
    sh`etcdkit k8s extract earlier.db`,
    isPart ? argument(first!.resource) : [],
    namespace === undefined ? [] : sh`-n ${argument(namespace)}`,
    flagsOf({ 'registry-prefix': options.registryPrefix, 'encryption-config': options.encryptionConfig }),
    sh`--apply-ready -o earlier`,
  ];
  const recover = [
    sh`etcdkit recover`,
    input,
    wal,
    sh`${option('until', `before-delete:${key}`)} -o earlier.db`,
  ];
  return { isNeeded: incident !== undefined, commands: [sh`${recover}`, sh`${extract}`] };
}

function flagsOf(values: Record<string, string | undefined>): ShellText[] {
  return Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : option(name, value)));
}

async function readDeletions(
  objects: KubeObjects,
  { kind, namespace }: DeletedOptions,
  pacer: Pacer,
): Promise<{ found: DeletedObject[]; clock: DatedRevision[] }> {
  const { rows } = objects.state;
  // The key directory has reported the malformed records.
  const scan = { pacer, report: () => {} };
  const watched = new Map<string, RegistryKey>();
  const watch = (key: string): void => {
    const place = parseRegistryKey(Buffer.from(key, 'latin1').toString(), objects.registryPrefix);
    if (!place) return;
    const isInScope = place.namespace !== undefined && place.namespace === (namespace ?? place.namespace);
    if (objects.isChosen(place) ? kind !== undefined || !isExpiring(place) : isInScope && !isExpiring(place))
      watched.set(key, place);
  };
  let hasLeases = false;
  // This also rejects an unknown kind.
  for await (const { place, entry } of objects.chosen()) if (place.kind === 'Namespace') watch(entry.key);
  await eachRecord(rows, scan, (record, { value }) => {
    const key = latin1(value, record.keyStart, record.keyEnd);
    hasLeases ||= record.version > 1 && isLeaseKey(key);
    if (record.isTombstone || key.includes('/namespaces/')) watch(key);
  });

  const times = new KubeClock();
  const found: DeletedObject[] = [];
  const lives = new Map<
    string,
    Pick<DeletedObject, 'isGenerated' | 'isEncrypted'> & { request?: DeletedObject }
  >();
  const ended = new Map<string, DeletedObject[]>();
  await eachRecord(rows, scan, (record, { value }) => {
    const key = latin1(value, record.keyStart, record.keyEnd);
    const place = watched.get(key);
    if (!place && (record.isTombstone || (hasLeases && !isLeaseKey(key)))) return;
    const object = record.isTombstone
      ? undefined
      : decodeKubeValue(value.subarray(record.valueStart, record.valueEnd)).object;
    const requestedMs = Date.parse(deletionTimeOf(object) ?? '') || undefined;
    times.add(record.main, Math.max(newestTimeOf(object), requestedMs ?? 0), isLeaseKey(key));
    if (!place) return;
    const life = lives.get(key) ?? { isGenerated: false, isEncrypted: false };
    if (!record.isTombstone)
      life.isEncrypted = !object && latin1(value, record.valueStart, record.valueEnd).startsWith('k8s:enc:');
    if (object) life.isGenerated = reasonToLeaveOut(object, place, { isDeleted: true }) !== undefined;
    if (!life.request && (record.isTombstone || requestedMs !== undefined)) {
      life.request = {
        ...describePlace(place),
        key: Buffer.from(key, 'latin1').toString(),
        timeMs: requestedMs,
        isTimeExact: requestedMs !== undefined,
        revision: record.main,
        endRevision: undefined,
        existsAgain: false,
        isGenerated: life.isGenerated,
        isEncrypted: life.isEncrypted,
      };
      found.push(life.request);
    }
    if (!record.isTombstone) {
      for (const earlier of ended.get(key) ?? []) earlier.existsAgain = true;
      lives.set(key, life);
      return;
    }
    life.request!.endRevision = record.main;
    ended.set(key, [...(ended.get(key) ?? []), life.request!]);
    for (const one of ended.get(key)!) one.existsAgain = false;
    lives.delete(key);
  });
  const clock = times.dated();
  for (const one of found) {
    const earlierCount = partitionPoint(clock, ({ revision }) => revision <= one.revision);
    one.timeMs ??= clock[Math.max(0, earlierCount - 1)]?.timeMs;
  }
  // The command for a namespace depends on all of its deletions, so a kind hides none of them.
  const isChosen = ({ key }: DeletedObject): boolean =>
    objects.isChosen(parseRegistryKey(key, objects.registryPrefix)!);
  const whole = new Set(found.filter((one) => one.kind === 'Namespace').map(({ name }) => name));
  return { found: found.filter((one) => isChosen(one) || whole.has(one.namespace ?? '')), clock };
}

/** A custom resource can have the same name in another group. */
const isExpiring = ({ resource, kind, group }: RegistryKey): boolean =>
  EXPIRING.includes(resource) && (kind !== undefined || !group);

function describePlace({
  namespace,
  kind,
  resource,
  group,
  name,
}: RegistryKey): Pick<DeletedObject, 'namespace' | 'kind' | 'resource' | 'name'> {
  return { namespace, kind: kind ?? resource, resource: group ? `${resource}.${group}` : resource, name };
}

type Group = Pick<Incident, 'namespace' | 'isWholeNamespace' | 'objects'>;

function groupIncidents(found: readonly DeletedObject[]): Group[] {
  const groups: Group[] = [];
  const open = new Map<string | undefined, { group: Group; endRevision: number }>();
  const isNamespace = ({ kind }: DeletedObject): number => Number(kind === 'Namespace');
  const ordered = found.toSorted((a, b) => a.revision - b.revision || isNamespace(b) - isNamespace(a));
  for (const object of ordered) {
    const isWholeNamespace = object.kind === 'Namespace';
    const namespace = isWholeNamespace ? object.name : object.namespace;
    const last = open.get(namespace);
    const gapMs = (object.timeMs ?? 0) - (last?.group.objects.at(-1)!.timeMs ?? 0);
    const continues = last?.group.isWholeNamespace
      ? object.revision <= last.endRevision
      : gapMs <= INCIDENT_GAP_MS;
    if (last && continues && !isWholeNamespace) last.group.objects.push(object);
    else {
      const group = { namespace, isWholeNamespace, objects: [object] };
      groups.push(group);
      open.set(namespace, { group, endRevision: object.endRevision ?? Infinity });
    }
  }
  return groups;
}

/** Only the command for a namespace that is gone, or going, takes all of it. Any other leaves the live objects alone. */
function extractCommand(
  { namespace, isWholeNamespace, objects, revision }: Group & Pick<Incident, 'revision'>,
  input: ShellText,
  { registryPrefix, encryptionConfig, walDir }: DeletedOptions,
  { directory, isComparison }: { directory: string; isComparison?: boolean },
): ShellText {
  const kinds = new Set(objects.filter(({ isGenerated }) => !isGenerated).map(({ resource }) => resource));
  const flags = {
    'registry-prefix': registryPrefix,
    'encryption-config': encryptionConfig,
    'wal-dir': walDir,
  };
  const words = [
    sh`etcdkit k8s extract ${input}`,
    isWholeNamespace ? [] : argument([...kinds].join(',')),
    namespace === undefined ? [] : sh`-n ${argument(namespace)}`,
    sh`--rev ${revision}`,
    isComparison || (isWholeNamespace && !objects[0]!.existsAgain) ? [] : sh`--deleted`,
    flagsOf(flags),
    isComparison ? [] : sh`--apply-ready`,
    sh`-o ${argument(directory)}`,
  ];
  return sh`${words}`;
}
