/** `k8s extract`: writes objects to a new directory, one manifest file per object. */
import { type StagedDirectory, stageDirectory } from '../../base/fs/staging.ts';
import { latin1 } from '../../base/bytes/order.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, findingOf } from '../../errors.ts';
import { servedDefinition } from '../../format/kube/definition.ts';
import { membersOf } from '../../format/kube/members.ts';
import { type RegistryKey, registryRoot } from '../../format/kube/registry.ts';
import { decodeKubeValue, type KubeValue } from '../../format/kube/value.ts';
import { toYaml } from '../../format/yaml.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import type { Context } from '../../context.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { eachRecord, type TakeRecord } from '../../store/mvcc/records.ts';
import { assertAbsentOrEmpty } from '../../output/path.ts';
import { applyReady, reasonToLeaveOut } from './apply-ready.ts';
import { manifestName } from './manifest-name.ts';
import {
  type Deletions,
  type KubeObjects,
  type ObjectsOptions,
  readObjects,
  type StoredObject,
} from './objects.ts';
import { servedObject } from './served.ts';

export interface ExtractOptions extends ObjectsOptions {
  /** Target directory. It must be empty or not exist. */
  directory: string;
  /** Whether to prepare the manifests for `kubectl apply` instead of writing the objects unchanged. */
  isApplyReady: boolean;
}

/** The result of `k8s extract`. */
export interface ExtractReport {
  directory: string;
  revision: number;
  fileCount: number;
  /** Objects that were skipped on purpose, because they should not be applied. */
  leftOut: readonly LeftOut[];
  /** Objects that were needed but could not be read in full. The result is incomplete if there are any, or if damage was reported. */
  unreadable: readonly Unreadable[];
  /** Fields omitted from the manifests because this build does not know them. */
  unknownFields: readonly string[];
  /** Retained volumes that the extracted claims refer to. */
  keptVolumes: readonly string[];
  /** Summary of the matching objects that were deleted. Set only if no manifest was written. */
  deletions: Deletions | undefined;
}

export interface LeftOut {
  reason: string;
  count: number;
  /** Key of the first object skipped for this reason. */
  first: string;
}

export interface Unreadable {
  key: string;
  /** With `unknown-fields`, the manifest was written without those fields. Otherwise there is no manifest. */
  cause: 'encrypted' | 'kms' | 'undecodable' | 'unknown-fields';
  reason: string;
}

/** Extracts the selected objects. Does not create the directory if there is nothing to write. */
export async function extractObjects(
  path: string,
  options: ExtractOptions,
  context: Context,
): Promise<ExtractReport> {
  const { directory, kind } = options;
  assertAbsentOrEmpty(directory);
  using staged = stageDirectory(context.disk, directory);
  const chosen = { ...options, withNamespace: kind === undefined };
  const report = await readObjects(path, chosen, context, (objects) =>
    writeManifests(objects, staged, options, context),
  );
  if (report.fileCount > 0) staged.commit();
  return report;
}

async function writeManifests(
  objects: KubeObjects,
  staged: StagedDirectory,
  { directory, isApplyReady }: ExtractOptions,
  { signal, notice }: Context,
): Promise<ExtractReport> {
  const { state } = objects;
  await state.assertDigest().catch((error: unknown) => {
    if (!(error instanceof CorruptError)) throw error;
    state.report(findingOf(error));
  });
  if (state.isPartial)
    state.report({
      code: 'recover.loss',
      severity: 'lossy',
      where: { file: state.path },
      message: 'objects that the recovery has lost have no manifest',
    });
  const writer = new ManifestWriter(
    objects,
    staged,
    isApplyReady ? await readVolumes(objects, new Pacer({ signal })) : undefined,
  );
  const repeated: string[] = [];
  for await (const object of objects.chosen()) {
    const countBefore = writer.fileCount;
    writer.add(object);
    if (writer.fileCount > countBefore && objects.wasDeletedAgain(object)) repeated.push(object.key);
  }
  if (repeated.length > 0)
    notice?.(
      `${repeated[0]}${repeated.length > 1 ? ` and ${repeated.length - 1} more` : ''}: deleted more than once, so the last version is written; without --deleted, it is that of revision ${state.revision}`,
    );
  for (const object of objects.recreated) writer.leaveOut(object, 'it exists again');
  for (const name of writer.taken)
    notice?.(`another claim has the volume ${name} now, so the restored claim gets an empty one`);
  const { fileCount, leftOut, unreadable, claimed, unknownFields } = writer;
  return {
    directory,
    revision: objects.state.revision,
    fileCount,
    leftOut: [...leftOut.values()],
    unreadable: [...unreadable.values()],
    unknownFields: [...unknownFields],
    keptVolumes: claimed,
    deletions: fileCount === 0 ? await objects.deletions() : undefined,
  };
}

interface Volumes {
  /** Names of the volumes with the reclaim policy `Retain`. */
  kept: Set<string>;
  /** Names of the retained volumes that another claim has bound since. */
  taken: Set<string>;
  /** Volumes whose policy is unknown, by name. */
  unreadable: Map<string, Unreadable>;
}

/** A volume can be retained, or given to another claim, after the revision. So its last version decides. */
async function readVolumes(objects: KubeObjects, pacer: Pacer): Promise<Volumes> {
  const { state, registryPrefix } = objects;
  const root = `${registryRoot(registryPrefix)}persistentvolumes/`;
  const later = new Map<string, JsonObject | undefined>();
  const take: TakeRecord = (record, { value }) => {
    const key = latin1(value, record.keyStart, record.keyEnd);
    if (record.isTombstone || !key.startsWith(root)) return;
    later.set(
      key.slice(root.length),
      decodeKubeValue(value.subarray(record.valueStart, record.valueEnd)).object,
    );
  };
  await eachRecord(state.newestRows, { pacer, report: () => {} }, take, {
    from: encodeRevision(state.revision + 1, 0),
  });

  const volumes: Volumes = { kept: new Set(), taken: new Set(), unreadable: new Map() };
  const claimOf = (volume: JsonObject): string | undefined => {
    const { namespace, name } = membersOf(membersOf(volume['spec'])['claimRef']);
    return name === undefined ? undefined : JSON.stringify([namespace, name]);
  };
  for await (const stored of objects.ofKind('PersistentVolume')) {
    const { name } = stored.place;
    const value = objects.valueOf(stored);
    const last = later.get(name) ?? value.object;
    if (!last) volumes.unreadable.set(name, whyUnreadable(stored, value));
    else if (membersOf(last['spec'])['persistentVolumeReclaimPolicy'] === 'Retain') {
      const isTaken = value.object && claimOf(last) !== undefined && claimOf(last) !== claimOf(value.object);
      if (isTaken) volumes.taken.add(name);
      else volumes.kept.add(name);
    }
  }
  return volumes;
}

function whyUnreadable({ key }: StoredObject, value: KubeValue): Unreadable {
  const { encoding, provider, keyName, apiVersion, kind, problem } = value;
  if (encoding === 'encrypted') {
    const reason = provider === undefined ? 'encrypted' : `encrypted by ${provider}, key ${keyName}`;
    return { key, cause: provider === 'kms' ? 'kms' : 'encrypted', reason };
  }
  const isUnknownType = kind !== undefined && problem === undefined;
  const reason = isUnknownType ? `unknown type ${apiVersion} ${kind}` : 'it does not decode';
  return { key, cause: 'undecodable', reason };
}

class ManifestWriter {
  fileCount = 0;
  readonly leftOut = new Map<string, LeftOut>();
  readonly unreadable = new Map<string, Unreadable>();
  readonly claimed: string[] = [];
  readonly taken: string[] = [];
  readonly unknownFields = new Set<string>();
  readonly #objects: KubeObjects;
  readonly #staged: StagedDirectory;
  /** Set only if the manifests are prepared for `kubectl apply`. */
  readonly #volumes: Volumes | undefined;

  constructor(objects: KubeObjects, staged: StagedDirectory, volumes: Volumes | undefined) {
    this.#objects = objects;
    this.#staged = staged;
    this.#volumes = volumes;
  }

  add(stored: StoredObject): void {
    const { key, place } = stored;
    const value = this.#objects.valueOf(stored);
    const { object, unknownFields = [] } = value;
    // For some objects, such as Events, the key alone shows that they are not needed.
    const reason =
      this.#volumes &&
      reasonToLeaveOut(object ?? { metadata: { name: place.name } }, place, {
        isDeleted: this.#objects.isOnlyDeleted,
      });
    if (reason !== undefined) return this.leaveOut(stored, reason);
    if (!object) return void this.unreadable.set(key, whyUnreadable(stored, value));
    this.#write(stored, object);
    for (const field of unknownFields) this.unknownFields.add(field);
    if (unknownFields.length > 0)
      this.unreadable.set(key, {
        key,
        cause: 'unknown-fields',
        reason: 'written without its unknown fields',
      });
  }

  leaveOut({ key }: StoredObject, reason: string): void {
    const { count, first } = this.leftOut.get(reason) ?? { count: 0, first: key };
    this.leftOut.set(reason, { reason, count: count + 1, first });
  }

  #write({ place, entry }: StoredObject, object: JsonObject): void {
    let manifest = servedObject(object, entry);
    if (this.#volumes) {
      manifest = applyReady(servedDefinition(object), place, this.#volumes.kept);
      this.#noteClaim(place, object, this.#volumes);
    }
    this.#staged.add(manifestName(place), Buffer.from(toYaml(manifest)));
    this.fileCount++;
  }

  #noteClaim({ kind }: RegistryKey, { spec }: JsonObject, volumes: Volumes): void {
    const name = kind === 'PersistentVolumeClaim' ? membersOf(spec)['volumeName'] : undefined;
    if (typeof name !== 'string') return;
    if (volumes.kept.has(name)) this.claimed.push(name);
    if (volumes.taken.has(name)) this.taken.push(name);
    // The claim has lost the name of a volume that may still hold its data.
    const volume = volumes.unreadable.get(name);
    if (volume) this.unreadable.set(volume.key, volume);
  }
}
