/** `k8s extract`: writes objects to a new directory, one manifest file per object. */
import { latin1 } from '../../base/bytes/order.ts';
import { type StagedDirectory, stageDirectory } from '../../base/fs/staging.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import type { Context } from '../../context.ts';
import { UsageError } from '../../errors.ts';
import { assertAbsentOrEmpty } from '../../output/path.ts';
import { contradiction, flagText } from '../../ui/flags.ts';
import type { RevisionOptions } from '../../ui/state-options.ts';
import type { Warned } from '../../ui/options.ts';
import { type Deletions, findDeletions } from './absence.ts';
import { planApplySteps } from './apply-steps.ts';
import { readCatalog } from './catalog.ts';
import { type DeletedKey, findDeletedKeys } from './deleted-keys.ts';
import type { LostPart } from './differences.ts';
import { readObjects } from './input.ts';
import { type LeftOut, ManifestWriter } from './manifest-writer.ts';
import { type Comparison, type MissingOptions, readCompared } from './missing-keys.ts';
import type { KubeObjects, StoredObject } from '../../inspect/kube/objects.ts';
import { findReferrers } from './referrers.ts';
import { decodingFlags, formatFlags, Selection, type SelectionOptions } from './selection.ts';
import type { Unreadable } from '../../inspect/kube/unreadable.ts';
import { step } from '../../base/text/step.ts';
import { readLaterVolumes } from './volumes.ts';

/** The options of `k8sExtract`. */
export interface K8sExtractOptions extends SelectionOptions, RevisionOptions, MissingOptions {
  /** Directory for the manifests. It must be absent or empty. */
  output: string;
  /** Omits status, ids, addresses and generated objects, so that `kubectl apply` accepts the manifests. */
  applyReady?: boolean | undefined;
  /** Writes the objects that were deleted after `rev` or `until`, each as it last was. */
  deleted?: boolean | undefined;
}

/** The result of `k8sExtract`. */
export interface K8sExtractResult extends Warned {
  /**
   * `complete`: every needed object has a full manifest. `partial`: an object is unreadable, or the input is damaged.
   * `empty`: there was nothing to write.
   */
  verdict: 'complete' | 'partial' | 'empty';
  /** The directory. It is not created without a manifest. */
  output: string;
  /** Revision at which the input was read. */
  revision: number;
  /** Number of manifests, with the prerequisites. */
  fileCount: number;
  /** Number of manifests that are newer than `revision`, because the member in `missingFrom` had a later version. */
  laterVersionCount: number;
  /** Objects that were skipped on purpose, because they should not be applied. */
  leftOut: readonly LeftOut[];
  /** Objects that were needed but could not be read in full. */
  unreadable: readonly Unreadable[];
  /** Fields omitted from the manifests because this build does not know them. */
  unknownFields: readonly string[];
  /** Names of the custom resource definitions that were written, into the folder `definitions`. */
  definitions: readonly string[];
  /** Number of manifests in the folders `definitions` and `volumes`. They must be created, and never applied. */
  prerequisiteCount: number;
  /** Number of templates in the folder `managers`, whose patches put the stored `managedFields` back after the apply. */
  managersFileCount: number;
  /** The parts that do not come back if the object is created again. Set only with `applyReady`. */
  differences: readonly LostPart[];
  /** Number of manifests of objects that Helm manages. */
  helmObjectCount: number;
  /** Retained volumes that the extracted claims refer to. */
  keptVolumes: readonly string[];
  /** Cluster-wide objects that refer to the manifests but have none, such as `clusterroles.rbac.authorization.k8s.io/a`. */
  referrers: readonly string[];
  /** The command that extracts `referrers`. */
  referrersCommand: ShellText | null;
  /** Summary of the matching objects that were deleted. Set only if no object was selected. */
  deletions: Deletions | null;
  /** The commands that bring the objects back, in order. Set only with `applyReady`. */
  next: string[];
}

/** Extracts the selected objects with their prerequisites. Does not create the directory if there is nothing to write. */
export async function k8sExtract(
  path: string,
  options: K8sExtractOptions,
  context: Context,
): Promise<K8sExtractResult> {
  const selection = new Selection(options);
  if (options.deleted && options.missingFrom !== undefined) throw contradiction('deleted', 'missing-from');
  if (options.deleted && !options.rev && options.until === undefined)
    throw new UsageError('usage', `${flagText('deleted')} needs ${flagText('rev')} or ${flagText('until')}`, {
      hint: step('to find the revision', sh`etcdkit k8s deleted ${argument(path)}`),
    });
  assertAbsentOrEmpty(options.output);
  using staged = stageDirectory(context.disk, options.output);
  const { missingFrom } = options;
  const write = (objects: KubeObjects, newer?: Comparison): Promise<K8sExtractResult> =>
    writeManifests({ objects, newer, selection, staged, options }, context);
  const result = await (missingFrom === undefined
    ? readObjects(path, options, context, write)
    : readCompared(path, { ...options, missingFrom }, context, write));
  if (result.fileCount > 0) staged.commit();
  return result;
}

interface Extraction {
  objects: KubeObjects;
  newer: Comparison | undefined;
  selection: Selection;
  staged: StagedDirectory;
  options: K8sExtractOptions;
}

type GoneKeys = ReadonlyMap<string, DeletedKey>;

async function writeManifests(job: Extraction, context: Context): Promise<K8sExtractResult> {
  const { objects, newer, selection, staged, options } = job;
  const { state } = objects;
  const { output, applyReady: isApplyReady = false } = options;
  selection.resolve(objects, await readCatalog(objects));
  await objects.checkFile();
  const gone = options.deleted ? await findDeletedKeys(state, objects.pacer) : newer?.keys;
  const laterVolumes = newer?.volumes ?? (await readLaterVolumes(objects));
  const writer = new ManifestWriter(objects, staged, {
    isApplyReady,
    gone,
    laterVolumes,
    notice: context.notice,
  });
  const selectedCount = await writeSelected(job, writer, gone, context);
  await writer.finish();
  const referrers = await findReferrers(objects, writer.written, gone);
  const { written, leftOut, unreadable, unknownFields, definitions, prerequisiteCount, keptVolumes } = writer;
  const manifests = {
    output,
    fileCount: written.size,
    definitions,
    prerequisiteCount,
    managersFileCount: writer.managersFileCount,
    keptVolumes: [...keptVolumes],
  };
  const isPartial = state.firstDamage() !== undefined || newer?.isDamaged || unreadable.size > 0;
  return {
    verdict: isPartial ? 'partial' : written.size > 0 ? 'complete' : 'empty',
    revision: state.revision,
    ...manifests,
    laterVersionCount: [...written.keys()].filter((key) => newer?.laterKeys.has(latin1(Buffer.from(key))))
      .length,
    differences: writer.differences,
    helmObjectCount: writer.helmObjectCount,
    leftOut: [...leftOut.values()],
    unreadable: [...unreadable.values()],
    unknownFields: [...unknownFields],
    referrers,
    referrersCommand: referrers.length > 0 ? extractReferrers(job, referrers) : null,
    deletions: selectedCount === 0 && !gone ? await findDeletions(objects, selection, options) : null,
    next: isApplyReady ? planApplySteps(manifests).flatMap(({ commands }) => commands) : [],
    warnings: [
      ...Array.from(unreadable.values(), ({ key, reason }) => `${key} is unreadable: ${reason}`),
      ...(unknownFields.size > 0
        ? [`the manifests lack fields of a newer Kubernetes: ${[...unknownFields].join(', ')}`]
        : []),
    ],
  };
}

/** Returns the number of selected objects. The labels of an unreadable object are unknown, so it counts as selected. */
async function writeSelected(
  { objects, selection, options }: Extraction,
  writer: ManifestWriter,
  gone: GoneKeys | undefined,
  { notice }: Context,
): Promise<number> {
  const repeated: string[] = [];
  let count = 0;
  using _ = objects.pacer.step('writing the manifests');
  for (const stored of gone ? listGone(objects, gone) : objects.live()) {
    if (objects.pacer.isDue()) await objects.pacer.yieldIfDue(count, 0, 'objects');
    if (!selection.matchesKey(stored.place)) continue;
    const value = objects.decode(stored, options.applyReady ? 'all' : 'served');
    if (value.object && !selection.matchesLabels(value.object)) continue;
    count++;
    await writer.add(stored, value);
    if (writer.written.has(stored.key) && gone?.get(stored.entry.key)?.isRepeated) repeated.push(stored.key);
  }
  if (repeated.length > 0)
    notice?.(
      `${repeated[0]}${repeated.length > 1 ? ` and ${repeated.length - 1} more` : ''}: deleted more than once, so the last version is written; without --deleted, it is that of revision ${objects.state.revision}`,
    );
  return count;
}

/** Yields the last intact version of each object that is gone. Versions from after the state come last. */
function* listGone(objects: KubeObjects, gone: GoneKeys): Generator<StoredObject, void> {
  for (const stored of objects.live()) {
    const deleted = gone.get(stored.entry.key);
    if (deleted && !deleted.later) yield stored;
  }
  for (const { later } of gone.values()) {
    const stored = later && objects.locate(later.entry);
    if (stored) yield { ...stored, bytes: later.bytes };
  }
}

function extractReferrers(
  { objects: { state }, newer, options }: Extraction,
  referrers: readonly string[],
): ShellText {
  const words = [
    sh`${argument(state.path)}${state.inputFlags}`,
    argument(referrers.join(',')),
    state.revision < state.newestRevision ? sh`--rev ${state.revision}` : [],
    newer?.laterKeys.size ? formatFlags({ 'missing-from': newer.path, 'wal-dir': options.walDir }) : [],
    decodingFlags(options),
    options.applyReady ? sh`--apply-ready` : [],
  ];
  return sh`etcdkit k8s extract ${words} -o ${argument(`${options.output.replace(/\/+$/, '')}-cluster`)}`;
}
