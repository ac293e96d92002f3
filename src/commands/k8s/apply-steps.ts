/**
 * The commands that bring extracted objects back.
 *
 * Definitions and volumes are only created, and only if they are absent. An old definition in place of a live one would
 * drop fields of live objects. They lie in subfolders, which `kubectl apply -f` does not read. The other objects are
 * applied by the server, because kubectl would copy each into an annotation, which is limited to 256 kB.
 *
 * The apply then owns every field, and the next upgrade of Helm would conflict with it. So a patch gives a created object
 * its stored `managedFields`, and leaves any other with the managers that it had. To apply under Helm's name is no way out: Helm would then reset each field that its chart lacks.
 */
import { argument, sh } from '../../base/text/shell.ts';
import { step, type Step } from '../../base/text/step.ts';
import { EXTRACT_MANAGER } from './managers-template.ts';

/** The subfolder for each kind that is created and never applied. */
export const PREREQUISITE_FOLDERS: ReadonlyMap<string | undefined, string> = new Map([
  ['CustomResourceDefinition', 'definitions'],
  ['PersistentVolume', 'volumes'],
]);

/** The subfolder with a template of `managers-template.ts` for each applied or reverted object. */
export const MANAGERS_FOLDER = 'managers';
/** The suffix of the merge patch with the `managedFields` of a definition or a volume. kubectl skips it in a folder. */
export const MANAGERS_SUFFIX = '.managers';

interface Manifests {
  output: string;
  fileCount: number;
  prerequisiteCount: number;
  definitions: readonly string[];
  keptVolumes: readonly string[];
}

/** Returns the steps in order. Each can be repeated. */
export function planApplySteps({
  output,
  fileCount,
  prerequisiteCount,
  definitions,
  keptVolumes,
}: Manifests): Step[] {
  const directory = argument(output.replace(/(?<=.)\/+$/, ''));
  const steps: Step[] = [];
  if (prerequisiteCount > 0)
    steps.push(
      step(
        'Create the CRDs and PersistentVolumes that the cluster lacks',
        sh`for f in ${directory}/*/*.yaml; do kubectl get -f "$f" -o name 2>/dev/null || { ${CREATE}; }; done`,
      ),
    );
  if (definitions.length > 0)
    steps.push(
      step(
        'Wait until the CRDs are established',
        sh`kubectl wait --for condition=Established -f ${directory}/definitions`,
      ),
    );
  if (keptVolumes.length > 0)
    steps.push(
      step(
        'Let the released PersistentVolumes bind their PersistentVolumeClaims again',
        sh`for v in ${keptVolumes.map(argument)}; do ${IS_NOT_RELEASED} || ${FORGET_CLAIM}; done`,
      ),
    );
  if (fileCount === prerequisiteCount) return steps;
  const template = sh`go-template-file=${directory}/${argument(MANAGERS_FOLDER)}/"\${f##*/}".tmpl`;
  return [
    ...steps,
    step('Apply the objects', sh`kubectl apply --server-side ${AS_EXTRACT} -f ${directory}`),
    step(
      'Then give their fields back to the previous field managers, such as Helm',
      sh`for f in ${directory}/*.yaml; do kubectl get -f "$f" -o ${template} | ${PATCH_MANAGERS}; done`,
    ),
  ];
}

const CREATE = sh`kubectl create -f "$f" && kubectl patch -f "$f" --type merge --patch-file "$f"${argument(MANAGERS_SUFFIX)}`;
const PATCH_MANAGERS = sh`kubectl patch -f "$f" --type json --patch-file /dev/stdin`;
export const AS_EXTRACT = sh`--field-manager ${argument(EXTRACT_MANAGER)}`;
const IS_NOT_RELEASED = sh`[ "$(kubectl get pv "$v" -o 'jsonpath={.status.phase}')" != Released ]`;
/** A released volume holds the uid of its deleted claim. Without that, it binds a new claim of the same name. */
const FORGET_CLAIM = sh`kubectl patch pv "$v" -p '{"spec":{"claimRef":{"uid":null}}}'`;
