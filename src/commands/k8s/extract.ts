/** `k8s extract`: writes objects to a new directory, one manifest file per object. */
import { type StagedDirectory, stageDirectory } from '../../base/fs/staging.ts';
import { latin1 } from '../../base/bytes/order.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { CorruptError, findingOf, UsageError } from '../../errors.ts';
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
import { flagText } from '../../ui/flags.ts';
import type { RevisionOptions } from '../kv/read.ts';
import { applyReady, reasonToLeaveOut } from './apply-ready.ts';
import { manifestName } from './manifest-name.ts';
import {
  type Deletions,
  type KindOptions,
  type KubeObjects,
  readObjects,
  type StoredObject,
} from './objects.ts';
import { servedObject } from './served.ts';

/** The options of `k8sExtract`. */
export interface K8sExtractOptions extends KindOptions, RevisionOptions {
  /** Directory for the manifests. It must be absent or empty. */
  output: string;
  /** Label selector, such as `app=web,tier!=cache`. */
  selector?: string | undefined;
  /** Omits status, ids, addresses and generated objects, so that `kubectl apply` accepts the manifests. */
  applyReady?: boolean | undefined;
  /** Writes the objects that were deleted after `rev` or `until`, each as it last was. */
  deleted?: boolean | undefined;
}

/** The result of `k8sExtract`. */
export interface K8sExtractResult {
  /**
   * `complete`: every needed object has a full manifest. `partial`: an object is unreadable, or the input is damaged.
   * `empty`: there was nothing to write.
   */
  verdict: 'complete' | 'partial' | 'empty';
  /** The directory. It is not created without a manifest. */
  output: string;
  /** Revision at which the input was read. */
  revision: number;
  /** Number of manifests. */
  fileCount: number;
  /** Objects that were skipped on purpose, because they should not be applied. */
  leftOut: readonly LeftOut[];
  /** Objects that were needed but could not be read in full. */
  unreadable: readonly Unreadable[];
  /** Fields omitted from the manifests because this build does not know them. */
  unknownFields: readonly string[];
  /** Retained volumes that the extracted claims refer to. */
  keptVolumes: readonly string[];
  /** Summary of the matching objects that were deleted. Set only if no manifest was written. */
  deletions: Deletions | null;
}

/** The objects that were skipped for one reason. */
export interface LeftOut {
  /** The reason in words. */
  reason: string;
  /** Number of objects. */
  objectCount: number;
  /** Key of the first of them. */
  firstKey: string;
}

/** An object without a full manifest. */
export interface Unreadable {
  /** The key in etcd. */
  key: string;
  /** With `unknown-fields`, the manifest was written without those fields. Otherwise there is no manifest. */
  kind: 'encrypted' | 'kms' | 'undecodable' | 'unknown-fields';
  /** The cause in words. */
  reason: string;
}

/** Extracts the selected objects. Does not create the directory if there is nothing to write. */
export async function k8sExtract(
  path: string,
  options: K8sExtractOptions,
  context: Context,
): Promise<K8sExtractResult> {
  const { output, kind } = options;
  if (options.deleted && !options.rev && options.until === undefined)
    throw new UsageError('usage', `${flagText('deleted')} needs ${flagText('rev')} or ${flagText('until')}`, {
      hint: `to find the revision: ${sh`etcdkit k8s deleted ${argument(path)}`}`,
    });
  assertAbsentOrEmpty(output);
  using staged = stageDirectory(context.disk, output);
  const selection = { ...options, withNamespace: kind === undefined };
  const result = await readObjects(path, selection, context, (objects) =>
    writeManifests(objects, staged, options, context),
  );
  if (result.fileCount > 0) staged.commit();
  return result;
}

async function writeManifests(
  objects: KubeObjects,
  staged: StagedDirectory,
  { output, applyReady: isApplyReady }: K8sExtractOptions,
  { signal, notice }: Context,
): Promise<K8sExtractResult> {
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
  const deletions = fileCount === 0 ? await objects.deletions() : null;
  const isPartial = state.firstDamage() !== undefined || unreadable.size > 0;
  return {
    verdict: isPartial ? 'partial' : fileCount > 0 ? 'complete' : 'empty',
    output,
    revision: objects.state.revision,
    fileCount,
    leftOut: [...leftOut.values()],
    unreadable: [...unreadable.values()],
    unknownFields: [...unknownFields],
    keptVolumes: claimed,
    deletions,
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
  const findClaim = (volume: JsonObject): string | undefined => {
    const { namespace, name } = membersOf(membersOf(volume['spec'])['claimRef']);
    return name === undefined ? undefined : JSON.stringify([namespace, name]);
  };
  for await (const stored of objects.ofKind('PersistentVolume')) {
    const { name } = stored.place;
    const value = objects.decode(stored);
    const last = later.get(name) ?? value.object;
    if (!last) volumes.unreadable.set(name, whyUnreadable(stored, value));
    else if (membersOf(last['spec'])['persistentVolumeReclaimPolicy'] === 'Retain') {
      const isTaken =
        value.object && findClaim(last) !== undefined && findClaim(last) !== findClaim(value.object);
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
    return { key, kind: provider === 'kms' ? 'kms' : 'encrypted', reason };
  }
  const isUnknownType = kind !== undefined && problem === undefined;
  const reason = isUnknownType ? `unknown type ${apiVersion} ${kind}` : 'it does not decode';
  return { key, kind: 'undecodable', reason };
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
    const value = this.#objects.decode(stored);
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
        kind: 'unknown-fields',
        reason: 'written without its unknown fields',
      });
  }

  leaveOut({ key }: StoredObject, reason: string): void {
    const { objectCount, firstKey } = this.leftOut.get(reason) ?? { objectCount: 0, firstKey: key };
    this.leftOut.set(reason, { reason, objectCount: objectCount + 1, firstKey });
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
