/** Groups deletions into incidents, and builds the command that undoes each. */
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { isContainer } from '../../format/kube/registry.ts';
import { namespaceFlag, type Selection } from './selection.ts';

/** Deletions in one namespace that are further apart are separate incidents. */
const INCIDENT_GAP_MS = 60_000;

/** One deletion of a Kubernetes object. */
export interface DeletedObject {
  /** The key in etcd. */
  key: string;
  /** Null for a cluster-wide object. */
  namespace: string | null;
  /** The kind, such as `Deployment`. For a custom resource, this is the name of the resource. */
  kind: string;
  /** Name of the kind for `kubectl`, such as `deployments.apps`. */
  resource: string;
  /** Name of the object. */
  name: string;
  /** Revision at which the deletion began, so the object was intact just before. With two inputs, the earliest possible. */
  revision: number;
  /** Time of the deletion, or null if it is unknown. */
  deletedAt: string | null;
  /** Whether the object holds the time of the request. Otherwise the time is that of a write nearby. */
  timeExact: boolean;
  /** Revision at which the object was removed; with two inputs, the latest possible. Null while a finalizer delays that. */
  endRevision: number | null;
  /** Whether the object was created again. */
  existsAgain: boolean;
  /** Whether the cluster creates the object by itself, like the pod of a deployment. */
  generated: boolean;
  /** Whether the object is encrypted, so that its manifest needs the API server's encryption configuration. */
  encrypted: boolean;
}

/** The deletion of a namespace or a definition with its objects, or other deletions in one namespace that are close in time. */
export interface Incident {
  /** Null for cluster-wide objects, and for a definition. */
  namespace: string | null;
  /** Whether the namespace itself was deleted. */
  wholeNamespace: boolean;
  /** Name of the custom resource definition that was deleted, such as `widgets.example.com`. */
  definition: string | null;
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

/** The parts that the commands of all incidents share. */
export interface CommandSource {
  selection: Selection;
  input: ShellText;
  /** The flags that are needed to read the input. */
  flags: readonly ShellText[];
  /** Revision up to which the records of deletions are gone, or −1. */
  compactRevision: number;
  /** The flag that names the newer input, if the deletions come from a comparison. */
  missingFrom?: ShellText;
}

type Group = Pick<Incident, 'namespace' | 'wholeNamespace' | 'definition' | 'objects'>;

export const readTimeMs = ({ deletedAt }: DeletedObject): number | undefined =>
  deletedAt === null ? undefined : Date.parse(deletedAt);

/** Returns whether the first object of an incident is the container of the others. */
export const hasContainer = ({ wholeNamespace, definition }: Group): boolean =>
  wholeNamespace || definition !== null;

/** Groups the deletions, and adds the commands that undo each group. */
export function planIncidents(found: readonly DeletedObject[], source: CommandSource): Incident[] {
  const { compactRevision } = source;
  const lastByKey = new Map(found.map((object) => [object.key, object]));
  const wasRecreated = (object: DeletedObject): boolean =>
    object.existsAgain || lastByKey.get(object.key) !== object;
  const nameDirectory = directoryNamer();
  return groupIncidents(found).map((group): Incident => {
    const isWhole = hasContainer(group);
    const needed = group.objects.filter(
      (object) => !object.generated && !(isWhole ? object.existsAgain : wasRecreated(object)),
    );
    const first = (isWhole ? undefined : needed[0]) ?? group.objects[0]!;
    // The objects of a definition can be deleted before it.
    const start =
      group.definition === null
        ? first.revision
        : Math.min(first.revision, group.objects[1]?.revision ?? Infinity);
    const revision = Math.max(start - 1, compactRevision);
    // The objects of a container can be gone without a trace. A single one is stored until its removal.
    const compacted = needed.some(
      (object) => (isWhole ? object.revision : (object.endRevision ?? Infinity)) <= compactRevision,
    );
    const isReadable = needed.some(({ endRevision }) => (endRevision ?? Infinity) > compactRevision);
    const recreated = group.objects.filter(
      (object) => wasRecreated(object) && !object.generated && object.revision > compactRevision,
    );
    const extract = (
      objects: readonly DeletedObject[],
      at: number,
      more: ShellText,
      suffix: string,
    ): ShellText => {
      const point = source.missingFrom ? [] : sh`--rev ${at}`;
      const words = [
        source.input,
        selectObjects(group, objects, source.selection),
        point,
        more,
        source.flags,
      ];
      return sh`etcdkit k8s extract ${words} -o ${argument(nameDirectory(group, `${at}${suffix}`))}`;
    };
    // A container that is going still has objects without a tombstone. Any other command leaves the live objects alone.
    const filter =
      source.missingFrom ?? (isWhole && !first.existsAgain && start === first.revision ? [] : sh`--deleted`);
    const hasEarlier = recreated.length > 0 && !source.missingFrom;
    return {
      ...group,
      revision,
      compacted,
      command: isReadable ? extract(needed, revision, sh`${[filter, sh`--apply-ready`]}`, '') : null,
      earlierCommand: hasEarlier ? extract(recreated, recreated[0]!.revision - 1, sh``, '-old') : null,
    };
  });
}

/** Returns a function that never repeats a name. Two incidents can have one revision, and each needs a new directory. */
function directoryNamer(): (group: Group, suffix: string) => string {
  const counts = new Map<string, number>();
  return ({ namespace, definition }, suffix) => {
    const name = `${namespace ?? definition ?? 'cluster'}-${suffix}`;
    const count = counts.set(name, (counts.get(name) ?? 0) + 1).get(name)!;
    return count === 1 ? name : `${name}-${count}`;
  };
}

/** Returns the words with which `k8s extract` selects these objects of a group. */
function selectObjects(group: Group, objects: readonly DeletedObject[], selection: Selection): ShellText {
  const { namespace, wholeNamespace, definition } = group;
  if (wholeNamespace) return namespaceFlag(namespace);
  // The manifests of custom resources come with their definition.
  if (objects.some(({ resource }) => resource === definition)) return sh`${argument(definition!)}`;
  const [first, second] = objects;
  if (!second)
    return sh`${[first!.name.includes(',') ? [first!.resource, first!.name].map(argument) : argument(`${first!.resource}/${first!.name}`), namespaceFlag(namespace)]}`;
  if (selection.isNarrowed) return selection.toWords(namespace);
  const kinds = new Set(objects.map(({ resource }) => resource));
  return sh`${[argument([...kinds].join(',')), namespaceFlag(namespace)]}`;
}

function groupIncidents(found: readonly DeletedObject[]): Group[] {
  const groups: Group[] = [];
  const namespaces = new Map<string | null, Group>();
  const definitions = new Map<string, Group>();
  const others = new Map<string | null, Group>();
  const ordered = found.toSorted(
    (a, b) => a.revision - b.revision || Number(isContainer(b)) - Number(isContainer(a)),
  );
  const preceding = findPrecedingObjects(ordered);
  const adopted = new Set([...preceding.values()].flat());
  for (const object of ordered.filter((one) => !adopted.has(one))) {
    const { kind, name, namespace, resource, revision } = object;
    const isOpen = (group: Group | undefined): boolean =>
      group !== undefined && revision <= (group.objects[0]!.endRevision ?? Infinity);
    const last = others.get(namespace);
    const isRecent =
      last && (readTimeMs(object) ?? 0) - (readTimeMs(last.objects.at(-1)!) ?? 0) <= INCIDENT_GAP_MS;
    const owner =
      [namespaces.get(namespace), definitions.get(resource)].find(isOpen) ?? (isRecent ? last : undefined);
    if (owner && !isContainer(object)) {
      owner.objects.push(object);
      continue;
    }
    const wholeNamespace = kind === 'Namespace';
    const definition = isContainer(object) && !wholeNamespace ? name : null;
    const group = {
      namespace: wholeNamespace ? name : namespace,
      wholeNamespace,
      definition,
      objects: [object, ...(preceding.get(object) ?? [])],
    };
    groups.push(group);
    if (wholeNamespace) namespaces.set(name, group);
    else if (definition === null) others.set(namespace, group);
    else definitions.set(name, group);
    if (wholeNamespace) others.delete(name);
  }
  return groups;
}

/** Returns for each removed definition the deletions of its resource that lead up to it without a pause. */
function findPrecedingObjects(ordered: readonly DeletedObject[]): Map<DeletedObject, DeletedObject[]> {
  const preceding = new Map<DeletedObject, DeletedObject[]>();
  const runs = new Map<string, DeletedObject[]>();
  const namespaceEnds = new Map<string | null, number>();
  const runUpTo = (resource: string, next: DeletedObject): DeletedObject[] => {
    const run = runs.get(resource) ?? [];
    const isRecent =
      run.length > 0 && (readTimeMs(next) ?? 0) - (readTimeMs(run.at(-1)!) ?? 0) <= INCIDENT_GAP_MS;
    return isRecent ? run : [];
  };
  for (const object of ordered) {
    const { kind, name, namespace, resource, revision, endRevision } = object;
    if (kind === 'Namespace') namespaceEnds.set(name, endRevision ?? Infinity);
    else if (isContainer(object)) {
      if (endRevision !== null) preceding.set(object, runUpTo(name, object));
      runs.delete(name);
    } else if (revision > (namespaceEnds.get(namespace) ?? 0)) {
      const run = runUpTo(resource, object);
      runs.set(resource, run).get(resource)!.push(object);
    }
  }
  return preceding;
}
