/** Builds manifest file names that sort in apply order and are valid on any file system. */
import { crc32c } from '../../base/hash/crc32c.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';

/**
 * Order in which resources are applied. Resources that others depend on come first. Resources that can block the
 * creation of others, such as webhooks, come last.
 */
const ORDER: ReadonlyArray<readonly string[]> = [
  ['namespaces'],
  ['customresourcedefinitions'],
  [
    'priorityclasses',
    'runtimeclasses',
    'storageclasses',
    'volumeattributesclasses',
    'ingressclasses',
    'deviceclasses',
  ],
  // A controller deletes the Secret with a token if its account is absent.
  ['networkpolicies', 'limitranges', 'serviceaccounts'],
  ['configmaps', 'secrets'],
  ['clusterroles', 'roles'],
  ['clusterrolebindings', 'rolebindings'],
  ['persistentvolumes'],
  ['persistentvolumeclaims'],
  ['services', 'endpoints'],
  [],
  ['resourcequotas', 'apiservices', 'mutatingwebhookconfigurations', 'validatingwebhookconfigurations'],
];
const OTHERS = ORDER.findIndex((resources) => resources.length === 0);

/** Maximum length of a file name without its suffix. File systems limit the whole name to 255 bytes. */
const STEM_MAX = 200;

/** Returns a unique file name, such as `04_configmaps_shop_app-config.yaml`. */
export function manifestName(
  { group = '', resource, kind, namespace, name }: RegistryKey,
  suffix = '.yaml',
): string {
  const place = kind === undefined ? -1 : ORDER.findIndex((resources) => resources.includes(resource));
  const order = String(place === -1 ? OTHERS : place).padStart(2, '0');
  const type = kind === undefined && group !== '' ? `${resource}.${group}` : resource;
  // The parts are joined with underscores, which never occur in a type or namespace. Characters such as colons and
  // capital letters are escaped, because some file systems reject colons or ignore case.
  const parts = [order, type, ...(namespace === undefined ? [] : [namespace]), name];
  const stem = parts.join('_').replaceAll(/[^a-z0-9._-]/g, escapeCharacter);
  if (stem.length <= STEM_MAX) return stem + suffix;
  const mark = crc32c(Buffer.from(stem)).toString(16).padStart(8, '0');
  return `${stem.slice(0, STEM_MAX)}~${mark}${suffix}`;
}

function escapeCharacter(character: string): string {
  return [...Buffer.from(character)]
    .map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`)
    .join('');
}
