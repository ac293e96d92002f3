/**
 * `k8s deleted`: finds the deleted objects, dates them, and groups them into incidents.
 *
 * A first pass finds the keys that have a tombstone. A second one decodes only their records and those of the leases,
 * which serve as the clock. Memory grows with the number of deleted objects since the last compaction.
 */
import { latin1, partitionPoint } from '../../base/bytes/order.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import { formatTime } from '../../base/text/time.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { parseRegistryKey, type RegistryKey, registryRoot } from '../../format/kube/registry.ts';
import { decodeKubeValue } from '../../format/kube/value.ts';
import type { Context } from '../../context.ts';
import { deleteRequestTime } from '../../replay/deletion.ts';
import { type DatedRevision, isLeaseKey, KubeClock, lastChangeTime } from '../../replay/kube-clock.ts';
import { parseSince } from '../../replay/until-text.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { reasonToLeaveOut } from './apply-ready.ts';
import { type KindOptions, type KubeObjects, readObjects } from './objects.ts';

/** The cluster deletes these all the time, so they are listed only by name. */
const EXPIRING = ['events', 'leases', 'masterleases'];
/** Deletions in one namespace that are further apart are separate incidents. */
const INCIDENT_GAP_MS = 60_000;

/** The options of `k8sDeleted`. */
export interface K8sDeletedOptions extends KindOptions {
  /** Earliest time, such as `1h` or `2026-03-02T09:00Z`. A deletion that may be later than this is listed. */
  since?: string | Date | undefined;
  /** Ignores `namespace`. */
  allNamespaces?: boolean | undefined;
}

/** One deletion of a Kubernetes object. */
export interface DeletedObject {
  /** The key in etcd. */
  key: string;
  /** Null for a cluster-scoped object. */
  namespace: string | null;
  /** The kind, such as `Deployment`. For a custom resource, this is the name of the resource. */
  kind: string;
  /** Name of the kind for `kubectl`, such as `deployments.apps`. */
  resource: string;
  /** Name of the object. */
  name: string;
  /** Revision at which the deletion began. The object was last intact at the revision before it. */
  revision: number;
  /** Time of the deletion, or null if no object holds a time. */
  deletedAt: string | null;
  /** Whether the object holds the time of the request. Otherwise the time is that of a write nearby. */
  timeExact: boolean;
  /** Revision at which the object was removed. Null while a finalizer delays that. */
  endRevision: number | null;
  /** Whether the object was created again. */
  existsAgain: boolean;
  /** Whether the cluster creates the object by itself, like the pod of a deployment. */
  generated: boolean;
  /** Whether the object is encrypted, so that its manifest needs the API server's encryption configuration. */
  encrypted: boolean;
}

/** The deletion of a namespace with its objects, or other deletions in one namespace that are close in time. */
export interface Incident {
  /** Null for cluster-scoped objects. */
  namespace: string | null;
  /** Whether the namespace itself was deleted. */
  wholeNamespace: boolean;
  /** The deletions, in the order of their revisions. */
  objects: DeletedObject[];
  /** Last revision before the incident, or that of the compaction if it is later. */
  revision: number;
  /** Whether the compaction may have dropped an object that the cluster does not generate. */
  compacted: boolean;
  /** The command that writes the manifests. Null if all are compacted, generated, or exist again. */
  command: ShellText | null;
  /** Set if objects were created again, perhaps with other content. It writes the state before the incident for a comparison. */
  earlierCommand: ShellText | null;
}

/** The result of `k8sDeleted`. */
export interface K8sDeletedResult {
  /** The input, as it was given. */
  path: string;
  /** The time that `since` names. */
  sinceAt: string | null;
  /** The incidents, oldest first. */
  incidents: Incident[];
  /** Revision of the last compaction. Earlier deletions have left no record. */
  compactRevision: number | null;
  /** Time of the first dated write after the compaction. */
  oldestAt: string | null;
  /** Time of the last dated write. */
  newestAt: string | null;
  /** Whether the input is the directory of a running member. */
  live: boolean;
  /** Set if the compaction has dropped a part of an incident, or of the time that was asked for. */
  earlier: EarlierState | null;
}

/** The way to the state before a compacted deletion. */
export interface EarlierState {
  /** Whether a listed incident needs it. Otherwise the commands have a placeholder for an unlisted namespace. */
  needed: boolean;
  /** The command that rebuilds the state, and the one that writes its manifests. */
  next: ShellText[];
}

const toTimeText = (timeMs: number | undefined): string | null =>
  timeMs === undefined ? null : formatTime(timeMs);
const readTimeMs = ({ deletedAt }: DeletedObject): number | undefined =>
  deletedAt === null ? undefined : Date.parse(deletedAt);

/** Reads the deletions since the last compaction. Throws `kube.registry` and `kube.kind` like the other listings. */
export async function k8sDeleted(
  path: string,
  given: K8sDeletedOptions,
  context: Context,
): Promise<K8sDeletedResult> {
  const options = { ...given, namespace: given.allNamespaces ? undefined : given.namespace };
  const since = given.since instanceof Date ? given.since.toISOString() : given.since;
  const sinceMs = since === undefined ? undefined : parseSince(since, context.notice);
  return await readObjects(path, { ...options, withNamespace: true }, context, async (objects) => {
    const { state } = objects;
    const { compactRevision, isLive } = state;
    const { found, clock } = await readDeletions(objects, options, new Pacer({ signal: context.signal }));
    const firstAfter = (revision: number): DatedRevision | undefined =>
      clock[partitionPoint(clock, (dated) => dated.revision <= revision)];
    // A finalizer can delay the removal for hours after the request.
    const findLatestTime = (object: DeletedObject): number | undefined =>
      object.endRevision === null && object.timeExact
        ? readTimeMs(object)
        : // The clocks of the nodes can be behind that of the API server.
          Math.max(
            firstAfter(object.endRevision ?? object.revision)?.timeMs ?? Infinity,
            readTimeMs(object) ?? 0,
          );
    const input = sh`${argument(state.path)}${context.inputFlags ?? ''}`;
    const incidents = planIncidents(found, { compactRevision, input }, options).filter((incident) =>
      incident.objects.some((object) => (findLatestTime(object) ?? Infinity) >= (sinceMs ?? 0)),
    );
    const oldestMs = firstAfter(compactRevision)?.timeMs;
    const partial = incidents.filter(({ compacted }) => compacted);
    const compacted = partial.findLast(({ wholeNamespace }) => wholeNamespace) ?? partial.at(-1);
    const isBeyond = compactRevision > 0 && (sinceMs ?? 0) < (oldestMs ?? Infinity);
    const source = { input: isLive ? sh`COPY` : input, prefix: objects.registryPrefix };
    return {
      path: state.path,
      sinceAt: toTimeText(sinceMs),
      incidents,
      compactRevision: compactRevision < 0 ? null : compactRevision,
      oldestAt: toTimeText(oldestMs),
      newestAt: toTimeText(clock.at(-1)?.timeMs),
      live: isLive,
      earlier: compacted || isBeyond ? earlierState(compacted, { ...options, ...source }) : null,
    };
  });
}

/** Groups the deletions, and adds the commands that undo each group. */
function planIncidents(
  found: readonly DeletedObject[],
  { compactRevision, input }: { compactRevision: number; input: ShellText },
  options: K8sDeletedOptions,
): Incident[] {
  const lastByKey = new Map(found.map((object) => [object.key, object]));
  const wasRecreated = (object: DeletedObject): boolean =>
    object.existsAgain || lastByKey.get(object.key) !== object;
  const counts = new Map<string, number>();
  // Two incidents can have one revision, and `k8s extract` needs a new directory.
  const directoryFor = (
    { namespace, revision }: Pick<Incident, 'namespace' | 'revision'>,
    suffix = '',
  ): string => {
    const name = `${namespace ?? 'cluster'}-${revision}${suffix}`;
    const count = counts.set(name, (counts.get(name) ?? 0) + 1).get(name)!;
    return count === 1 ? name : `${name}-${count}`;
  };
  return groupIncidents(found).map((group): Incident => {
    const needed = group.objects.filter(
      (object) => !object.generated && !(group.wholeNamespace ? object.existsAgain : wasRecreated(object)),
    );
    const first = (group.wholeNamespace ? undefined : needed[0]) ?? group.objects[0]!;
    // The objects of a namespace can be gone without a trace. A single one is stored until its removal.
    const compacted = needed.some(
      ({ revision, endRevision }) =>
        (group.wholeNamespace ? revision : (endRevision ?? Infinity)) <= compactRevision,
    );
    const incident = { ...group, revision: Math.max(first.revision - 1, compactRevision), compacted };
    const isReadable = needed.some(({ endRevision }) => (endRevision ?? Infinity) > compactRevision);
    const recreated = group.objects.filter(
      (object) => wasRecreated(object) && !object.generated && object.revision > compactRevision,
    );
    const before = recreated[0] && { ...group, objects: recreated, revision: recreated[0].revision - 1 };
    return {
      ...incident,
      command: isReadable
        ? extractCommand(incident, input, options, { directory: directoryFor(incident) })
        : null,
      earlierCommand: before
        ? extractCommand(before, input, options, {
            directory: directoryFor(before, '-old'),
            isComparison: true,
          })
        : null,
    };
  });
}

/** The remaining records do not show when a compacted deletion began, so `recover` must find that by the key. */
function earlierState(
  incident: Incident | undefined,
  { input, prefix, ...options }: K8sDeletedOptions & { input: ShellText; prefix: string },
): EarlierState {
  const namespace = incident ? incident.namespace : (options.namespace ?? 'NAME');
  const first = incident?.objects.find(({ generated }) => !generated);
  const key = first?.key ?? `${registryRoot(prefix)}namespaces/${namespace}`;
  const wal = input === 'COPY' ? [] : formatFlags({ 'wal-dir': options.walDir });
  const isPart = incident && !incident.wholeNamespace;
  const extract = [
    sh`etcdkit k8s extract earlier.db`,
    isPart ? argument(first!.resource) : [],
    namespace === null ? [] : sh`-n ${argument(namespace)}`,
    formatFlags({ 'registry-prefix': options.registryPrefix, 'encryption-config': options.encryptionConfig }),
    sh`--apply-ready -o earlier`,
  ];
  const recover = [
    sh`etcdkit recover`,
    input,
    wal,
    sh`${option('until', `before-delete:${key}`)} -o earlier.db`,
  ];
  return { needed: incident !== undefined, next: [sh`${recover}`, sh`${extract}`] };
}

function formatFlags(values: Record<string, string | undefined>): ShellText[] {
  return Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : option(name, value)));
}

async function readDeletions(
  objects: KubeObjects,
  { kind, namespace }: K8sDeletedOptions,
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
    Pick<DeletedObject, 'generated' | 'encrypted'> & { request?: DeletedObject }
  >();
  const ended = new Map<string, DeletedObject[]>();
  await eachRecord(rows, scan, (record, { value }) => {
    const key = latin1(value, record.keyStart, record.keyEnd);
    const place = watched.get(key);
    if (!place && (record.isTombstone || (hasLeases && !isLeaseKey(key)))) return;
    const object = record.isTombstone
      ? undefined
      : decodeKubeValue(value.subarray(record.valueStart, record.valueEnd)).object;
    const requestedMs = Date.parse(deleteRequestTime(object) ?? '') || undefined;
    times.add(record.main, Math.max(lastChangeTime(object), requestedMs ?? 0), isLeaseKey(key));
    if (!place) return;
    const life = lives.get(key) ?? { generated: false, encrypted: false };
    if (!record.isTombstone)
      life.encrypted = !object && latin1(value, record.valueStart, record.valueEnd).startsWith('k8s:enc:');
    if (object) life.generated = reasonToLeaveOut(object, place, { isDeleted: true }) !== undefined;
    if (!life.request && (record.isTombstone || requestedMs !== undefined)) {
      life.request = {
        key: Buffer.from(key, 'latin1').toString(),
        ...describePlace(place),
        revision: record.main,
        deletedAt: toTimeText(requestedMs),
        timeExact: requestedMs !== undefined,
        endRevision: null,
        existsAgain: false,
        generated: life.generated,
        encrypted: life.encrypted,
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
    for (const earlier of ended.get(key)!) earlier.existsAgain = false;
    lives.delete(key);
  });
  const clock = times.dated();
  for (const object of found) {
    const earlierCount = partitionPoint(clock, ({ revision }) => revision <= object.revision);
    object.deletedAt ??= toTimeText(clock[Math.max(0, earlierCount - 1)]?.timeMs);
  }
  // The command for a namespace depends on all of its deletions, so a kind hides none of them.
  const isChosen = ({ key }: DeletedObject): boolean =>
    objects.isChosen(parseRegistryKey(key, objects.registryPrefix)!);
  const whole = new Set(found.filter((object) => object.kind === 'Namespace').map(({ name }) => name));
  return { found: found.filter((object) => isChosen(object) || whole.has(object.namespace ?? '')), clock };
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
  return {
    namespace: namespace ?? null,
    kind: kind ?? resource,
    resource: group ? `${resource}.${group}` : resource,
    name,
  };
}

type Group = Pick<Incident, 'namespace' | 'wholeNamespace' | 'objects'>;

function groupIncidents(found: readonly DeletedObject[]): Group[] {
  const groups: Group[] = [];
  const open = new Map<string | null, { group: Group; endRevision: number }>();
  const isNamespace = ({ kind }: DeletedObject): number => Number(kind === 'Namespace');
  const ordered = found.toSorted((a, b) => a.revision - b.revision || isNamespace(b) - isNamespace(a));
  for (const object of ordered) {
    const wholeNamespace = object.kind === 'Namespace';
    const namespace = wholeNamespace ? object.name : object.namespace;
    const last = open.get(namespace);
    const gapMs = (readTimeMs(object) ?? 0) - ((last && readTimeMs(last.group.objects.at(-1)!)) ?? 0);
    const continues = last?.group.wholeNamespace
      ? object.revision <= last.endRevision
      : gapMs <= INCIDENT_GAP_MS;
    if (last && continues && !wholeNamespace) last.group.objects.push(object);
    else {
      const group = { namespace, wholeNamespace, objects: [object] };
      groups.push(group);
      open.set(namespace, { group, endRevision: object.endRevision ?? Infinity });
    }
  }
  return groups;
}

/** Only the command for a namespace that is gone, or going, takes all of it. Any other leaves the live objects alone. */
function extractCommand(
  { namespace, wholeNamespace, objects, revision }: Group & Pick<Incident, 'revision'>,
  input: ShellText,
  { registryPrefix, encryptionConfig, walDir }: K8sDeletedOptions,
  { directory, isComparison }: { directory: string; isComparison?: boolean },
): ShellText {
  const kinds = new Set(objects.filter(({ generated }) => !generated).map(({ resource }) => resource));
  const flags = {
    'registry-prefix': registryPrefix,
    'encryption-config': encryptionConfig,
    'wal-dir': walDir,
  };
  const words = [
    sh`etcdkit k8s extract ${input}`,
    wholeNamespace ? [] : argument([...kinds].join(',')),
    namespace === null ? [] : sh`-n ${argument(namespace)}`,
    sh`--rev ${revision}`,
    isComparison || (wholeNamespace && !objects[0]!.existsAgain) ? [] : sh`--deleted`,
    formatFlags(flags),
    isComparison ? [] : sh`--apply-ready`,
    sh`-o ${argument(directory)}`,
  ];
  return sh`${words}`;
}
