/** Writes the manifests of objects and of their prerequisites, and keeps the account of what has none. */
import type { StagedDirectory } from '../../base/fs/staging.ts';
import type { Context } from '../../context.ts';
import { servedDefinition } from '../../format/kube/definition.ts';
import { toIndentedJson } from '../../format/kube/json.ts';
import { itemsOf, membersOf, textAt } from '../../format/kube/members.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import { parseSelector } from '../../format/kube/selector.ts';
import type { KubeValue } from '../../format/kube/value.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { toYaml } from '../../format/yaml.ts';
import { applyReady, reasonToLeaveOut } from './apply-ready.ts';
import { MANAGERS_FOLDER, MANAGERS_SUFFIX, PREREQUISITE_FOLDERS } from './apply-steps.ts';
import { DEFINITIONS_FOLDER } from './catalog.ts';
import type { DeletedKey } from './deleted-keys.ts';
import { type LostPart, listDifferences } from './differences.ts';
import { createExtractTemplate } from './managers-template.ts';
import { manifestName } from './manifest-name.ts';
import { NAMESPACES_FOLDER, VOLUMES_FOLDER } from './missing-keys.ts';
import type { KubeObjects, StoredObject } from '../../inspect/kube/objects.ts';
import { servedObject } from './served.ts';
import { explainUnreadable, type Unreadable } from '../../inspect/kube/unreadable.ts';
import { judgeVolume, type LaterVolumes } from './volumes.ts';

/** The objects that were skipped for one reason. */
export interface LeftOut {
  /** The reason in words. */
  reason: string;
  /** Number of objects. */
  objectCount: number;
  /** Key of the first of them. */
  firstKey: string;
}

/** Number of manifests that are synced together. */
const BATCH_LENGTH = 128;

const VOLUME_LOSSES = {
  taken: 'is now bound to another claim',
  deleted: 'does not have the reclaim policy Retain',
};

interface WriterOptions {
  isApplyReady: boolean;
  /** The keys that are known to be deleted since, if only those are extracted. */
  gone: ReadonlyMap<string, DeletedKey> | undefined;
  laterVolumes: LaterVolumes;
  notice: Context['notice'];
}

const isManagedByHelm = parseSelector('app.kubernetes.io/managed-by=Helm');

export class ManifestWriter {
  /** The objects that have a manifest, by key. */
  readonly written = new Map<string, RegistryKey>();
  readonly leftOut = new Map<string, LeftOut>();
  readonly unreadable = new Map<string, Unreadable>();
  readonly unknownFields = new Set<string>();
  readonly definitions: string[] = [];
  readonly keptVolumes = new Set<string>();
  readonly differences: LostPart[] = [];
  prerequisiteCount = 0;
  managersFileCount = 0;
  helmObjectCount = 0;
  readonly #objects: KubeObjects;
  readonly #staged: StagedDirectory;
  readonly #options: WriterOptions;
  /** Paths of the objects that the manifests need. */
  readonly #needed = new Set<string>();
  readonly #unwritten: Array<{ name: string; content: Uint8Array }> = [];

  constructor(objects: KubeObjects, staged: StagedDirectory, options: WriterOptions) {
    this.#objects = objects;
    this.#staged = staged;
    this.#options = options;
  }

  /** Writes the manifest of a selected object, unless it should not be applied. */
  async add(stored: StoredObject, value: KubeValue): Promise<void> {
    const { key, place, entry } = stored;
    const { gone, isApplyReady } = this.#options;
    if (gone?.get(entry.key)?.existsAgain) return this.#leaveOut(key, 'it exists again');
    // For some objects, such as Events, the key alone shows that they are not needed.
    const known = value.object ?? { metadata: { name: place.name } };
    const reason = isApplyReady
      ? reasonToLeaveOut(known, place, { isDeleted: gone !== undefined })
      : undefined;
    if (reason === undefined) this.#write(stored, value);
    else this.#leaveOut(key, reason);
    await this.#flush(BATCH_LENGTH);
  }

  /** Writes the definitions, the retained volumes and the deleted namespaces that the manifests need, and the last batch. */
  async finish(): Promise<void> {
    for (const path of this.#needed) {
      await this.#objects.pacer.yieldIfDue();
      const stored = this.#objects.find(path);
      if (stored && !this.written.has(stored.key)) this.#write(stored, this.#objects.decode(stored));
      if (!stored && path.startsWith(DEFINITIONS_FOLDER))
        this.#options.notice?.(
          `the input lacks the CRD ${path.slice(DEFINITIONS_FOLDER.length)}; the cluster needs it`,
        );
      await this.#flush(BATCH_LENGTH);
    }
    await this.#flush(1);
  }

  async #flush(lengthMin: number): Promise<void> {
    if (this.#unwritten.length >= lengthMin) await this.#staged.add(this.#unwritten.splice(0));
  }

  #leaveOut(key: string, reason: string): void {
    const { objectCount, firstKey } = this.leftOut.get(reason) ?? { objectCount: 0, firstKey: key };
    this.leftOut.set(reason, { reason, objectCount: objectCount + 1, firstKey });
  }

  #write({ key, place, entry }: StoredObject, value: KubeValue): void {
    const { object, unknownFields = [] } = value;
    if (!object) return void this.unreadable.set(key, explainUnreadable(key, value));
    this.#notePrerequisites(place);
    const keepsVolume = place.kind === 'PersistentVolumeClaim' && this.#claimVolume(object);
    // A volume can have been retained after the revision. With its old policy, it would be deleted with its claim.
    const isKept = place.kind === 'PersistentVolume' && this.keptVolumes.has(place.name);
    const manifest = this.#options.isApplyReady
      ? applyReady(servedDefinition(object), place, { keepsVolume: keepsVolume || isKept })
      : servedObject(object, entry);
    const folder = PREREQUISITE_FOLDERS.get(place.kind);
    this.#unwritten.push({
      name: `${folder ?? '.'}/${manifestName(place)}`,
      content: Buffer.from(toYaml(manifest)),
    });
    if (this.#options.isApplyReady) {
      this.#writeManagers(servedDefinition(object), place);
      this.differences.push(...listDifferences(object, { key, place }));
    }
    this.written.set(key, place);
    if (folder !== undefined) this.prerequisiteCount++;
    if (isManagedByHelm(object)) this.helmObjectCount++;
    if (place.kind === 'CustomResourceDefinition') this.definitions.push(place.name);
    for (const field of unknownFields) this.unknownFields.add(field);
    if (unknownFields.length > 0)
      this.unreadable.set(key, { key, kind: 'unknown-fields', reason: 'written without its unknown fields' });
  }

  /** Writes the file with the stored `managedFields`. */
  #writeManagers({ metadata }: JsonObject, place: RegistryKey): void {
    const { managedFields } = membersOf(metadata);
    const folder = PREREQUISITE_FOLDERS.get(place.kind);
    const [name, text] =
      folder === undefined
        ? [`${MANAGERS_FOLDER}/${manifestName(place)}.tmpl`, createExtractTemplate(itemsOf(managedFields))]
        : [
            `${folder}/${manifestName(place)}${MANAGERS_SUFFIX}`,
            toIndentedJson({ metadata: { managedFields } }),
          ];
    this.#unwritten.push({ name, content: Buffer.from(text) });
    if (folder === undefined) this.managersFileCount++;
  }

  #notePrerequisites(place: RegistryKey): void {
    if (place.kind === undefined && place.group) this.#needed.add(DEFINITIONS_FOLDER + qualifiedName(place));
    const namespace = NAMESPACES_FOLDER + place.namespace;
    const isNamespaceGone = this.#options.gone?.get(this.#objects.toKey(namespace))?.existsAgain === false;
    if (place.namespace !== undefined && isNamespaceGone) this.#needed.add(namespace);
  }

  /** Returns whether the claim can have its volume back. */
  #claimVolume(claim: JsonObject): boolean {
    const name = textAt(claim, 'spec.volumeName');
    const stored = this.#objects.find(VOLUMES_FOLDER + name);
    if (!stored) return false;
    const value = this.#objects.decode(stored);
    // The claim loses the name of a volume that may still hold its data.
    if (!value.object) this.unreadable.set(stored.key, explainUnreadable(stored.key, value));
    const fate = value.object && judgeVolume(value.object, this.#options.laterVolumes.get(name));
    if (this.#options.isApplyReady && fate && fate !== 'kept')
      this.#options.notice?.(
        `the PersistentVolumeClaim ${textAt(claim, 'metadata.name')} gets an empty volume, because ${name} ${VOLUME_LOSSES[fate]}`,
      );
    if (fate !== 'kept') return false;
    this.keptVolumes.add(name);
    this.#needed.add(VOLUMES_FOLDER + name);
    return true;
  }
}
