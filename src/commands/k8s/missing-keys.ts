/** Compares two inputs: finds the objects that the older one has and the newer one lacks. */
import { fromLatin1 } from '../../base/bytes/order.ts';
import { isDirectory } from '../../base/fs/directory.ts';
import type { Context } from '../../context.ts';
import { isContainer, parseRegistryKey } from '../../format/kube/registry.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { listSegments } from '../../format/wal/reader.ts';
import { deleteRequestTime } from '../../recovery/evidence/deletion.ts';
import { DEFINITIONS_FOLDER } from './catalog.ts';
import type { DeletedKey } from './deleted-keys.ts';
import { inputDisplayName, sharingInputs } from '../../input/input.ts';
import { type KubeObjects, listKubeObjects, type StoredObject } from '../../inspect/kube/objects.ts';
import { readSource, type OpenedSource } from '../../state/state.ts';
import { describePart } from '../../store/schema/origin.ts';
import { type RevisionOptions, toStateOptions } from '../../ui/state-options.ts';
import { readLastVersions, withVersions } from './last-versions.ts';
import { RangeDeletions } from './range-deletions.ts';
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
  keys: Map<string, DeletedKey & { isTerminating: boolean; rangeRevision?: number }>;
  /** The ranges that a client has deleted since the last compaction of the newer input. */
  ranges: RangeDeletions;
  /** The missing keys with a value that the member has written after the older input. */
  laterKeys: ReadonlySet<string>;
  /** The volumes of the newer input, by name. */
  volumes: Map<string, JsonObject | undefined>;
}

type ComparedReader<T> = (older: KubeObjects, newer: Comparison) => Promise<T>;

/**
 * Opens both inputs, and passes them to `read`. If a member is compared with a backup as a whole, the missing objects have their
 * last versions, and include those that were created after the backup. Throws `agreement.cluster` for two histories then.
 */
export async function readCompared<T>(
  path: string,
  options: MissingOptions & RevisionOptions & { missingFrom: string },
  context: Context,
  read: ComparedReader<T>,
): Promise<T> {
  const { missingFrom, registryPrefix, encryptionConfig, walDir, onFinding } = options;
  await using sharing = sharingInputs(context);
  return await readObjects(path, { ...options, walDir: undefined }, sharing, async (older) => {
    const { includedKeys, pointRevision, input } = older.state;
    const opening = { ...toStateOptions({ encryptionConfig, walDir, onFinding }, sharing), includedKeys };
    return await readSource(missingFrom, opening, sharing, async (source) => {
      const compare = async (newer: KubeObjects): Promise<T> => {
        newer.state.shown.narrow(
          (key) => parseRegistryKey(fromLatin1(key).toString(), newer.registryPrefix) !== undefined,
        );
        await newer.checkFile();
        const isBackup = input.walDir === undefined && pointRevision === undefined;
        const operand = older.state.path === inputDisplayName(path) ? path : older.state.path;
        const versions = isBackup
          ? await findLastVersions(source, { older, newer, operand, encryptionConfig })
          : new Map<string, Uint8Array>();
        const finish = async (objects: KubeObjects): Promise<T> =>
          await read(objects, await compareKeys({ older: objects, newer, versions }, sharing));
        if (versions.size === 0) return await finish(older);
        const prefix = { registryPrefix: older.registryPrefix };
        return await listKubeObjects(withVersions(older.state, versions), prefix, sharing, finish);
      };
      return await listKubeObjects(await source.open(), { registryPrefix }, sharing, compare);
    });
  });
}

interface Sides {
  older: KubeObjects;
  newer: KubeObjects;
}

/** Returns no versions unless the newer input is a member that has gone on since the backup. */
async function findLastVersions(
  source: OpenedSource,
  sides: Sides & { operand: string; encryptionConfig: string | undefined },
): Promise<Map<string, Uint8Array>> {
  const { older, newer, operand, encryptionConfig } = sides;
  const { walDir } = newer.state.input;
  const { revision } = newer.state;
  const hasWal = walDir !== undefined && isDirectory(walDir) && listSegments(walDir).segments.length > 0;
  if (!hasWal || revision <= older.state.revision) return new Map();
  const { openSinceBackup } = await import('../../state/since-backup.ts');
  using since = await openSinceBackup(source, { path: operand, backup: older.state, member: newer.state });
  const terminating = listTerminating(newer);
  const isWanted = (path: string): boolean => {
    const twin = newer.find(path);
    if (!twin || listContainers(newer, twin).some((container) => terminating.has(container))) return true;
    // A claim can only have its volume back if the older input has that.
    return path.startsWith(VOLUMES_FOLDER) && !older.find(path);
  };
  return await readLastVersions(since, { older, revision, isWanted, encryptionConfig });
}

/** A terminating container counts as missing, and so do its objects. One that was created again is marked. */
async function compareKeys(
  { older, newer, versions }: Sides & { versions: ReadonlyMap<string, unknown> },
  { notice }: Context,
): Promise<Comparison> {
  const { path, revision } = newer.state;
  if (revision < older.state.revision)
    notice?.(
      `${path} is at revision ${revision}, before ${older.state.path} at ${older.state.revision}: check the order of the inputs`,
    );
  const prefix = newer.state.origin?.prefix;
  if (prefix !== undefined) {
    const message = `${path} ${describePart(prefix)}, so all other objects look missing`;
    newer.state.report({ code: 'recover.loss', severity: 'lossy', where: { file: path }, message });
  }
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
  const ranges = RangeDeletions.ofDeletedKeys(newer);
  for (const { entry } of newer.entries())
    if (entry.isDeleted && ranges.has(entry.modRevision) && keys.has(entry.key))
      keys.get(entry.key)!.rangeRevision = entry.modRevision;
  const volumes: Comparison['volumes'] = new Map();
  for (const stored of newer.live(VOLUMES_FOLDER))
    volumes.set(stored.place.name, newer.decode(stored).object);
  const isDamaged = newer.state.isPartial || newer.state.firstDamage() !== undefined;
  const laterKeys = new Set(versions.keys().filter((key) => keys.has(key)));
  return { path, revision, isDamaged, keys, ranges, laterKeys, volumes };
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
