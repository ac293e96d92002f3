/** Compares two inputs: finds the objects that the older one has and the newer one lacks. */
import type { Context } from '../../context.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { deleteRequestTime } from '../../recovery/evidence/deletion.ts';
import { DEFINITIONS_FOLDER } from './catalog.ts';
import type { DeletedKey } from './deleted-keys.ts';
import type { KubeObjects, StoredObject } from '../../inspect/kube/objects.ts';
import { type KubeOptions, readObjects } from './input.ts';

export const NAMESPACES_FOLDER = 'namespaces/';
export const VOLUMES_FOLDER = 'persistentvolumes/';

/** The option of the functions that compare with a newer input. */
export interface MissingOptions extends KubeOptions {
  /** A newer backup or a member's directory. Only the objects that it lacks are selected. `walDir` then belongs to it. */
  missingFrom?: string | undefined;
}

export interface Comparison {
  /** The newer input. For a folder, this is its newest backup. */
  path: string;
  revision: number;
  /** Whether damage may hide some of its keys, which then look missing. */
  isDamaged: boolean;
  /** The missing keys of the older input, in `latin1`. Memory grows with their number. */
  keys: Map<string, DeletedKey & { isTerminating: boolean }>;
  /** The volumes of the newer input, by name. */
  volumes: Map<string, JsonObject | undefined>;
}

/** Returns whether the deletion of an object also deletes others: those in a namespace, or those of a definition. */
export const isContainer = ({ kind }: { kind?: string }): boolean =>
  kind === 'Namespace' || kind === 'CustomResourceDefinition';

/** Returns the options for the older input. */
export function withoutNewer<Options extends MissingOptions>(options: Options): Options {
  return options.missingFrom === undefined ? options : { ...options, walDir: undefined };
}

/**
 * Opens the newer input, and compares the keys. A terminating container counts as missing, and so do its objects. One
 * that was created again is marked.
 */
export async function compareWithNewer(
  older: KubeObjects,
  {
    missingFrom,
    registryPrefix,
    encryptionConfig,
    walDir,
    onFinding,
  }: MissingOptions & { missingFrom: string },
  context: Context,
): Promise<Comparison> {
  const { includedKeys } = older.state;
  const options = { registryPrefix, encryptionConfig, includedKeys, walDir, onFinding };
  return await readObjects(missingFrom, options, context, async (newer) => {
    const { path, revision } = newer.state;
    if (revision < older.state.revision)
      context.notice?.(
        `${path} is at revision ${revision}, before ${older.state.path} at ${older.state.revision}: check the order of the inputs`,
      );
    await newer.checkFile();
    const keys: Comparison['keys'] = new Map();
    const terminating = listTerminating(newer);
    const candidates = newer.live();
    let candidate = candidates.next().value;
    for (const stored of older.live()) {
      if (older.pacer.isDue()) await older.pacer.yieldIfDue();
      const wanted = older.path(stored);
      while (candidate && newer.path(candidate) < wanted) candidate = candidates.next().value;
      const twin = candidate && newer.path(candidate) === wanted ? candidate : undefined;
      const isTerminating =
        twin !== undefined && listContainers(older, stored).some((path) => terminating.has(path));
      const existsAgain = twin !== undefined && !isTerminating && isRecreatedContainer(stored, twin);
      if (!twin || isTerminating || existsAgain) keys.set(stored.entry.key, { existsAgain, isTerminating });
    }
    const volumes: Comparison['volumes'] = new Map();
    for (const stored of newer.live(VOLUMES_FOLDER))
      volumes.set(stored.place.name, newer.decode(stored).object);
    const isDamaged = newer.state.isPartial || newer.state.firstDamage() !== undefined;
    return { path, revision, isDamaged, keys, volumes };
  });
}

/** Returns the paths of the containers whose deletion has begun. */
function listTerminating(objects: KubeObjects): Set<string> {
  const paths = new Set<string>();
  for (const folder of [NAMESPACES_FOLDER, DEFINITIONS_FOLDER])
    for (const stored of objects.live(folder))
      if (deleteRequestTime(objects.decode(stored).object) !== undefined) paths.add(objects.path(stored));
  return paths;
}

/** Returns the paths whose deletion would remove an object: its own, its namespace and its definition. */
function listContainers(objects: KubeObjects, stored: StoredObject): string[] {
  const { place } = stored;
  return [
    objects.path(stored),
    NAMESPACES_FOLDER + (place.namespace ?? ''),
    DEFINITIONS_FOLDER + qualifiedName(place),
  ];
}

function isRecreatedContainer(old: StoredObject, now: StoredObject): boolean {
  return isContainer(old.place) && old.entry.createRevision !== now.entry.createRevision;
}
