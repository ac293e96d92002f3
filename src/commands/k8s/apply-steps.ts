/**
 * The commands that bring extracted objects back.
 *
 * Definitions and volumes are only created, and only if they are absent. An old definition in place of a live one would
 * drop fields of live objects. They lie in subfolders, which `kubectl apply -f` does not read. The other objects are
 * applied by the server, because kubectl would copy each into an annotation, which is limited to 256 kB.
 */
import { argument, sh } from '../../base/text/shell.ts';
import { step, type Step } from '../../base/text/step.ts';

/** The subfolder for each kind that is created and never applied. */
export const PREREQUISITE_FOLDERS: ReadonlyMap<string | undefined, string> = new Map([
  ['CustomResourceDefinition', 'definitions'],
  ['PersistentVolume', 'volumes'],
]);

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
        'Create the definitions and volumes that are absent, and leave the others as they are',
        sh`for f in ${directory}/*/*.yaml; do kubectl get -f "$f" -o name 2>/dev/null || kubectl create -f "$f"; done`,
      ),
    );
  if (definitions.length > 0)
    steps.push(
      step(
        'Wait until the definitions are established',
        sh`kubectl wait --for condition=Established -f ${directory}/definitions`,
      ),
    );
  if (keptVolumes.length > 0)
    steps.push(
      step(
        'Let the released volumes accept their claims again',
        sh`for v in ${keptVolumes.map(argument)}; do ${IS_NOT_RELEASED} || ${FORGET_CLAIM}; done`,
      ),
    );
  if (fileCount > prerequisiteCount)
    steps.push(step('Apply the objects', sh`kubectl apply --server-side -f ${directory}`));
  return steps;
}

const IS_NOT_RELEASED = sh`[ "$(kubectl get pv "$v" -o 'jsonpath={.status.phase}')" != Released ]`;
/** A released volume holds the uid of its deleted claim. Without that, it binds a new claim of the same name. */
const FORGET_CLAIM = sh`kubectl patch pv "$v" -p '{"spec":{"claimRef":{"uid":null}}}'`;
