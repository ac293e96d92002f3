/** Writes the patches of `k8s diff --revert`, and plans the commands that use them. No command deletes an object. */
import { join } from 'node:path';
import type { StagedDirectory } from '../../base/fs/staging.ts';
import { argument, sh, type ShellText, withOperands } from '../../base/text/shell.ts';
import { step, type Step } from '../../base/text/step.ts';
import { textAt } from '../../format/kube/members.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';
import { apiGroup, qualifiedName } from '../../format/kube/resources.ts';
import { stringifyJson } from '../../format/proto/json-ids.ts';
import type { Side } from '../../inspect/diff/sides.ts';
import { reasonToLeaveOut } from './apply-ready.ts';
import { MANAGERS_FOLDER, PREREQUISITE_FOLDERS } from './apply-steps.ts';
import type { KubeOptions } from './input.ts';
import { manifestName } from './manifest-name.ts';
import type { LeftOut } from './manifest-writer.ts';
import { describeChange, type ObjectPair, type ShownOptions } from './object-change.ts';
import { REVERT_MANAGER } from './managers-template.ts';
import { createRevertPatches } from './revert-patch.ts';
import { decodingFlags, namespaceFlag } from './selection.ts';

/** Number of files that are synced together. */
const BATCH_LENGTH = 128;
/** Number of objects that one command names. Linux limits an argument to 128 kB. */
const NAMES_MAX = 200;

export class RevertWriter {
  readonly leftOut = new Map<string, LeftOut>();
  /** For each patched object, the listed changes that stay. */
  readonly keptFields: string[] = [];
  readonly #shown: ShownOptions;
  readonly #staged: StagedDirectory;
  readonly #output: string;
  readonly #commands: ShellText[] = [];
  /** The removed objects as `RESOURCE/NAME`, by namespace. The cluster-wide ones come first, since others need them. */
  readonly #removed = new Map<string | undefined, string[]>([[undefined, []]]);
  readonly #unwritten: Array<{ name: string; content: Uint8Array }> = [];

  constructor(staged: StagedDirectory, output: string, shown: ShownOptions) {
    this.#shown = shown;
    this.#staged = staged;
    this.#output = output.replace(/(?<=.)\/+$/, '');
  }

  get patchCount(): number {
    return this.#commands.length;
  }

  /** Takes a listed object. */
  async add(pair: ObjectPair): Promise<void> {
    const reason = pair.change === 'removed' ? this.addRemoved(pair) : this.#writePatches(pair);
    if (reason !== undefined) {
      const { objectCount, firstKey } = this.leftOut.get(reason) ?? { objectCount: 0, firstKey: pair.key };
      this.leftOut.set(reason, { reason, objectCount: objectCount + 1, firstKey });
    }
    if (this.#unwritten.length >= BATCH_LENGTH) await this.#staged.add(this.#unwritten.splice(0));
  }

  /** Notes a removed object for `k8s extract`. Returns the reason if it should not come back. */
  addRemoved({ place, before }: ObjectPair): string | undefined {
    const reason = reasonToLeaveOut(before ?? { metadata: { name: place.name } }, place, { isDeleted: true });
    if (reason !== undefined) return reason;
    const names = this.#removed.getOrInsert(place.namespace, []);
    names.push(`${qualifiedName(place)}/${place.name}`);
    return undefined;
  }

  /** Writes the last files. The directory does not appear without a patch. */
  async commit(): Promise<void> {
    if (this.#unwritten.length > 0) await this.#staged.add(this.#unwritten.splice(0));
    if (this.patchCount > 0) this.#staged.commit();
  }

  /** Returns the steps that patch the changed objects, and extract the removed ones from `before`. */
  planSteps({ state, revision }: Side, options: KubeOptions): Step[] {
    const source = sh`${argument(state.path)}${state.inputFlags}`;
    const extracts: ShellText[] = [];
    for (const [namespace, names] of this.#removed)
      for (let start = 0; start < names.length; start += NAMES_MAX) {
        const objects = argument(names.slice(start, start + NAMES_MAX).join(','));
        const words = [
          source,
          objects,
          namespaceFlag(namespace),
          sh`--rev ${revision}`,
          decodingFlags(options),
        ];
        const output = argument(`${this.#output}-removed-${extracts.length + 1}`);
        extracts.push(sh`etcdkit k8s extract ${words} --apply-ready -o ${output}`);
      }
    const steps = [
      step('To bring back the removed objects', extracts),
      step('To undo the changes, and give the fields back to their managers', this.#commands),
    ];
    return steps.filter(({ commands }) => commands.length > 0);
  }

  /** Returns the reason if the object gets no patch. */
  #writePatches(pair: ObjectPair): string | undefined {
    const { change, place, before, after } = pair;
    if (change === 'added') return 'it was added, and nothing is deleted';
    if (!before || !after) return 'it is unreadable';
    const reason = reasonToLeaveOut(before, place) ?? reasonToLeaveOut(after, place);
    if (reason !== undefined) return reason;
    if (PREREQUISITE_FOLDERS.has(place.kind)) return 'an old CRD or PersistentVolume can lose data';
    const apiVersion = textAt(after, 'apiVersion');
    if (textAt(before, 'apiVersion') !== apiVersion) return 'it is stored in another API version now';
    const patches = createRevertPatches({ before, after }, place);
    const kept = describeChange({ ...pair, after: patches?.target ?? after }, this.#shown)?.values ?? [];
    if (kept.length > 0)
      this.keptFields.push(
        `${pair.key}: ${patches ? 'the patch does not revert' : 'no patch reverts'} ${kept.map(({ field }) => field).join(', ')}`,
      );
    if (!patches) return 'the cluster sets the fields that differ';
    const lines = patches.fields.map((operation) => `  ${stringifyJson(operation)}`);
    const fields = this.#addFile(manifestName(place, '.json'), `[\n${lines.join(',\n')}\n]\n`);
    const kubectl = (verb: ShellText, flags: ShellText): ShellText =>
      sh`kubectl ${verb} ${withOperands(nameObject(place, apiVersion), [namespaceFlag(place.namespace), flags])}`;
    const commands = [
      kubectl(
        sh`patch`,
        sh`--field-manager ${argument(REVERT_MANAGER)} --type json --patch-file ${argument(fields)}`,
      ),
    ];
    if (patches.managers !== undefined) {
      const template = this.#addFile(`${MANAGERS_FOLDER}/${manifestName(place, '.tmpl')}`, patches.managers);
      const get = kubectl(sh`get`, sh`-o ${argument(`go-template-file=${template}`)}`);
      commands.push(sh`&& ${get} | ${kubectl(sh`patch`, sh`--type json --patch-file /dev/stdin`)}`);
    }
    this.#commands.push(sh`${commands}`);
    return undefined;
  }

  /** Returns the path that the file will have. */
  #addFile(name: string, text: string): string {
    this.#unwritten.push({ name, content: Buffer.from(text) });
    return join(this.#output, name);
  }
}

/** The paths of a patch hold for one version of the API, so the command names it. The core group is empty. */
function nameObject({ resource, name }: RegistryKey, apiVersion: string): string[] {
  return [[resource, apiVersion.split('/').at(-1), apiGroup(apiVersion)].join('.'), name];
}
