/** `k8s diff`: shows the changes that `diff` finds as Kubernetes objects, and writes the patches that undo them. */
import { fromLatin1 } from '../../base/bytes/order.ts';
import { stageDirectory } from '../../base/fs/staging.ts';
import { withSteps } from '../../base/text/step.ts';
import type { Context } from '../../context.ts';
import { UsageError } from '../../errors.ts';
import { parseRegistryKey } from '../../format/kube/registry.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import { decodeKubeValue } from '../../format/kube/value.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { parseSide } from '../../inspect/diff/side-name.ts';
import type { Side } from '../../inspect/diff/sides.ts';
import { diffStates, type KeyDifference } from '../../inspect/diff/states.ts';
import { listKubeObjects } from '../../inspect/kube/objects.ts';
import { unreadableFinding } from '../../inspect/kube/unreadable.ts';
import { assertAbsentOrEmpty } from '../../output/path.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import { flagText } from '../../ui/flags.ts';
import type { Warned } from '../../ui/options.ts';
import { Keyring } from '../../format/kube/encryption.ts';
import { type RevisionOptions, toStateOptions } from '../../ui/state-options.ts';
import { assertPointFor } from '../../ui/until.ts';
import { type Catalog, readCatalog } from './catalog.ts';
import type { LeftOut } from './manifest-writer.ts';
import {
  describeChange,
  isGeneratedResource,
  isOwned,
  type ObjectChange,
  type ObjectPair,
  type ShownOptions,
  splitByUid,
} from './object-change.ts';
import { RevertWriter } from './revert-writer.ts';
import { Selection, type SelectionOptions } from './selection.ts';
import { servedObject } from './served.ts';

/** The options of `k8sDiff`. `until` applies to the first input. */
export interface K8sDiffOptions
  extends Omit<SelectionOptions, 'walDir'>, Omit<RevisionOptions, 'rev'>, ShownOptions {
  /** Also lists Events, leases and the objects that a controller owns. Naming their kind does the same. */
  showGenerated?: boolean | undefined;
  /** Writes the patches that undo the changes. It needs `output`, and a kind, a namespace or labels. */
  revert?: boolean | undefined;
  /** Directory for the patches. It must be absent or empty. */
  output?: string | undefined;
}

/** The result of `k8sDiff`. */
export interface K8sDiffResult extends Warned {
  /** The first state. */
  before: K8sDiffSide;
  /** The second state. */
  after: K8sDiffSide;
  /** The selected objects that differ, in key order. */
  items: ObjectChange[];
  /** Number of selected objects that are not listed, because they are generated or differ only in their status. */
  hiddenCount: number;
  /** The directory with the patches. Null if none was written. */
  output: string | null;
  /** Number of objects that have a patch. */
  patchCount: number;
  /** The listed objects that `revert` does not undo. */
  leftOut: readonly LeftOut[];
  /** The commands that undo the changes. Set only with `revert`. */
  next: string[];
}

/** One of the states that `k8sDiff` has compared. */
export interface K8sDiffSide {
  /** The input, without its `@REVISION`. */
  path: string;
  /** Revision at which it was read. */
  revision: number;
}

/** Compares the selected objects. Memory grows with the number of listed changes. */
export async function k8sDiff(
  before: string,
  after: string,
  options: K8sDiffOptions,
  context: Context,
): Promise<K8sDiffResult> {
  const selection = new Selection(options);
  assertPointFor({ ...options, rev: parseSide(before).revision || parseSide(after).revision });
  const output = chooseOutput(options, selection);
  using staged = output === undefined ? undefined : stageDirectory(context.disk, output);
  const writer = staged && new RevertWriter(staged, output!, options);
  const state = { ...toStateOptions(options, context), includedKeys: new Keyring() };
  const sides = { before: { ...state, name: before }, after: { ...state, name: after, until: undefined } };
  const view = new ObjectView(selection, options, writer);
  await diffStates(
    sides,
    {
      ignoreLease: true,
      skipsAuth: true,
      onOpen: (old, now) => view.open(old, now, context),
      onItem: (item) => view.add(item),
    },
    context,
  );
  await writer?.commit();
  const steps = writer?.planSteps(view.before, options) ?? [];
  const describe = ({ state: { path }, revision }: Side): K8sDiffSide => ({ path, revision });
  const unknownFields = [...view.unknownFields].join(', ');
  return {
    before: describe(view.before),
    after: describe(view.after),
    items: view.changes,
    hiddenCount: view.hiddenCount,
    output: writer?.patchCount ? output! : null,
    patchCount: writer?.patchCount ?? 0,
    leftOut: [...(writer?.leftOut.values() ?? [])],
    next: withSteps(
      steps.flatMap(({ commands }) => commands),
      steps,
    ),
    warnings: [
      ...(unknownFields ? [`fields of a newer Kubernetes are not compared: ${unknownFields}`] : []),
      ...(writer?.keptFields ?? []),
    ],
  };
}

/** Returns the directory for the patches. Throws `usage`, and `restore.target-exists`. */
function chooseOutput({ revert, output, kind }: K8sDiffOptions, selection: Selection): string | undefined {
  if (!revert && output === undefined) return undefined;
  if (!revert) throw new UsageError('usage', `${flagText('output')} needs ${flagText('revert')}`);
  if (output === undefined)
    throw new UsageError('usage', `${flagText('revert')} needs ${flagText('output')}`);
  const hasSelector = kind !== undefined || selection.namespace !== undefined || selection.isNarrowed;
  if (!hasSelector)
    throw new UsageError('usage', `${flagText('revert')} needs a selector`, {
      hint: `name a kind or an object, or pass ${flagText('namespace')} or ${flagText('selector')}`,
    });
  assertAbsentOrEmpty(output);
  return output;
}

/** Turns the keys that differ into the changes of objects. */
class ObjectView {
  readonly changes: ObjectChange[] = [];
  readonly unknownFields = new Set<string>();
  hiddenCount = 0;
  before!: Side;
  after!: Side;
  readonly #selection: Selection;
  readonly #options: K8sDiffOptions;
  readonly #writer: RevertWriter | undefined;
  #registryPrefix: string | undefined;

  constructor(selection: Selection, options: K8sDiffOptions, writer: RevertWriter | undefined) {
    this.#selection = selection;
    this.#options = options;
    this.#writer = writer;
    this.#registryPrefix = options.registryPrefix;
  }

  /** Finds the prefix, and resolves the kinds. A definition can be in only one of the states. */
  async open(before: Side, after: Side, context: Context): Promise<void> {
    this.before = before;
    this.after = after;
    const catalogs: Catalog[] = [];
    for (const state of new Set([before.state, after.state]))
      await listKubeObjects(state, { registryPrefix: this.#registryPrefix }, context, async (objects) => {
        this.#registryPrefix = objects.registryPrefix;
        if (this.#options.kind !== undefined) catalogs.push(await readCatalog(objects));
      });
    const resources = catalogs.flatMap((catalog) => [...catalog.resources.values()]);
    this.#selection.resolve(after, {
      resources: new Map(
        resources.map((resource) => [`${qualifiedName(resource)} ${resource.kind}`, resource]),
      ),
      unreadable: new Map(catalogs.flatMap(({ unreadable }) => [...unreadable])),
    });
  }

  async add(difference: KeyDifference): Promise<true> {
    const { change } = difference;
    const key = fromLatin1(difference.key).toString();
    const place = parseRegistryKey(key, this.#registryPrefix);
    if (!place || !this.#selection.matchesKey(place)) return true;
    const isAsked = this.#options.showGenerated || this.#selection.namesResource(qualifiedName(place));
    if (!isAsked && isGeneratedResource(place)) {
      if (!this.#selection.hasLabels) this.hiddenCount++;
      return true;
    }
    const isNeeded = change === 'changed' || this.#selection.hasLabels;
    const before = this.#read(this.before, difference.before, { key, isNeeded });
    const after = this.#read(this.after, difference.after, { key, isNeeded });
    for (const pair of splitByUid({ change, key, place, before, after }))
      if (this.#matchesLabels(pair)) await this.#list(pair, isAsked);
    return true;
  }

  async #list(pair: ObjectPair, isAsked: boolean): Promise<void> {
    const described = isAsked || !isOwned(pair) ? describeChange(pair, this.#options) : undefined;
    if (described) {
      this.changes.push(described);
      return await this.#writer?.add(pair);
    }
    this.hiddenCount++;
    // An owner does not bring back the data of its Secret or its claim.
    if (pair.change === 'removed') this.#writer?.addRemoved(pair);
  }

  /** A change of the labels selects an object by either version. */
  #matchesLabels({ before, after }: ObjectPair): boolean {
    const selection = this.#selection;
    return (
      !selection.hasLabels || [before, after].some((object) => object && selection.matchesLabels(object))
    );
  }

  /** An unreadable object is a finding if its content is needed. */
  #read(
    { state }: Side,
    entry: KeyEntry | undefined,
    { key, isNeeded }: { key: string; isNeeded: boolean },
  ): JsonObject | undefined {
    if (!entry) return undefined;
    const value = decodeKubeValue(state.readValue(entry));
    if (!value.object && isNeeded) state.report(unreadableFinding(state.path, key, value));
    if (isNeeded) for (const field of value.unknownFields ?? []) this.unknownFields.add(field);
    return (
      value.object && servedObject(value.object, { modRevision: entry.modRevision, showManagedFields: true })
    );
  }
}
