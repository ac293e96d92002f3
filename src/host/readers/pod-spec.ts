/** The fields of a pod that concern etcd, and the usual mistakes for which Kubernetes rejects a pod. */

interface SecurityContext {
  runAsUser?: number;
  runAsGroup?: number;
  supplementalGroups?: number[];
}

export interface PodContainer {
  name?: string;
  image?: string;
  command?: string[];
  args?: string[];
  imagePullPolicy?: string;
  resources?: Partial<Record<'requests' | 'limits', Record<string, string | number | null>>>;
  workingDir?: string;
  env?: Array<{ name: string; value?: string | number | boolean | null; valueFrom?: unknown }>;
  volumeMounts?: Array<{ name: string; mountPath: string; subPath?: string; readOnly?: boolean }>;
  securityContext?: SecurityContext;
}

export interface Pod {
  apiVersion?: string;
  kind?: string;
  metadata?: { name?: string };
  spec?: {
    containers?: PodContainer[];
    volumes?: Array<{ name: string; hostPath?: { path: string; type?: string } }>;
    securityContext?: SecurityContext;
  };
}

const PULL_POLICIES = ['Always', 'IfNotPresent', 'Never'];
const HOST_PATH_TYPES = [
  'DirectoryOrCreate',
  'Directory',
  'FileOrCreate',
  'File',
  'Socket',
  'CharDevice',
  'BlockDevice',
];
const DNS_LABEL = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/;
const QUANTITY = /^([+-]?[\d.]+(?:[eE][+-]?\d+)?)(?:([KMGTPE])i|([numkMGTPE]))?$/;
const DECIMAL_PREFIXES = ['n', 'u', 'm', '', 'k', 'M', 'G', 'T', 'P', 'E'];

/** Returns the value of a quantity such as `100m` or `2Gi`, or NaN. */
function parseQuantity(quantity: string | number | null): number {
  const [, digits, binary, decimal = ''] = QUANTITY.exec(String(quantity ?? 0).trim()) ?? [];
  const factor = binary
    ? 1024 ** ('KMGTPE'.indexOf(binary) + 1)
    : 1000 ** (DECIMAL_PREFIXES.indexOf(decimal) - DECIMAL_PREFIXES.indexOf(''));
  // Kubernetes rounds to thousandths too.
  return Number((Number(digits) * factor).toFixed(3));
}

const repeatedIn = (names: readonly string[]): string[] =>
  names.filter((name, at) => names.indexOf(name) < at);

function* checkContainer({
  image,
  imagePullPolicy,
  env,
  resources,
  volumeMounts,
}: PodContainer): Generator<string> {
  if (!image) yield 'a container has no image';
  if (imagePullPolicy && !PULL_POLICIES.includes(imagePullPolicy))
    yield `imagePullPolicy must be one of ${PULL_POLICIES.join(', ')}`;
  for (const { name, value } of env ?? [])
    if (typeof (value ?? '') !== 'string') yield `the value of ${name} needs quotes`;
  for (const part of ['requests', 'limits'] as const)
    for (const [name, quantity] of Object.entries(resources?.[part] ?? {}))
      if (!(parseQuantity(quantity) >= 0))
        yield `resources.${part}.${name} is not a quantity such as 100m or 2Gi`;
  for (const [name, limit] of Object.entries(resources?.limits ?? {}))
    if (parseQuantity(resources?.requests?.[name] ?? 0) > parseQuantity(limit))
      yield `resources.requests.${name} exceeds its limit`;
  for (const path of repeatedIn(volumeMounts?.map(({ mountPath }) => mountPath) ?? []))
    yield `two volumes are mounted at ${path}`;
}

/** Yields reasons for which the kubelet rejects a pod. They quote no argument and no value of a variable. */
export function* checkPod({ spec }: Pod): Generator<string> {
  const volumes = spec?.volumes ?? [];
  for (const name of repeatedIn(volumes.map((one) => one.name))) yield `two volumes have the name ${name}`;
  for (const { name, hostPath } of volumes) {
    if (!DNS_LABEL.test(name)) yield `the name of the volume ${name} may have only a-z, 0-9 and -`;
    if (hostPath?.type && !HOST_PATH_TYPES.includes(hostPath.type))
      yield `the hostPath of the volume ${name} has the unknown type ${hostPath.type}`;
  }
  for (const container of spec?.containers ?? []) yield* checkContainer(container);
}
