/**
 * The built-in Kubernetes resources: their kubectl names and storage folders. Source: the API discovery documents of
 * Kubernetes 1.28 to 1.37, and `SpecialDefaultResourcePrefixes` in `pkg/kubeapiserver`.
 */

export interface Resource {
  /** Empty for the core group. */
  group: string;
  /** Plural name, as used in URLs and roles. */
  resource: string;
  kind: string;
  shortNames: readonly string[];
  /** kubectl categories that include the resource, such as `all`. */
  categories: readonly string[];
}

export interface BuiltInResource extends Resource {
  /** The version that every current cluster serves, such as `apps/v1`. Undefined for an alpha, beta or removed resource. */
  apiVersion: string | undefined;
  isNamespaced: boolean;
}

const CATEGORIES = new Set(['all', 'api-extensions']);
const CLUSTER_WIDE = '*';

/** By group and stable version: kind, plural, short names and categories. A star marks a cluster-wide resource. */
const BUILT_IN: Readonly<Record<string, readonly string[]>> = {
  '/v1': [
    'ConfigMap configmaps cm',
    'Endpoints endpoints ep',
    'Event events ev',
    'LimitRange limitranges limits',
    'Namespace namespaces ns *',
    'Node nodes no *',
    'PersistentVolume persistentvolumes pv *',
    'PersistentVolumeClaim persistentvolumeclaims pvc',
    'Pod pods po all',
    'PodTemplate podtemplates',
    'ReplicationController replicationcontrollers rc all',
    'ResourceQuota resourcequotas quota',
    'Secret secrets',
    'Service services svc all',
    'ServiceAccount serviceaccounts sa',
  ],
  'apps/v1': [
    'ControllerRevision controllerrevisions',
    'DaemonSet daemonsets ds all',
    'Deployment deployments deploy all',
    'ReplicaSet replicasets rs all',
    'StatefulSet statefulsets sts all',
  ],
  'autoscaling/v2': ['HorizontalPodAutoscaler horizontalpodautoscalers hpa all'],
  'batch/v1': ['CronJob cronjobs cj all', 'Job jobs all'],
  'admissionregistration.k8s.io/v1': [
    'MutatingWebhookConfiguration mutatingwebhookconfigurations api-extensions *',
    'ValidatingAdmissionPolicy validatingadmissionpolicies api-extensions *',
    'ValidatingAdmissionPolicyBinding validatingadmissionpolicybindings api-extensions *',
    'ValidatingWebhookConfiguration validatingwebhookconfigurations api-extensions *',
  ],
  'admissionregistration.k8s.io': [
    'MutatingAdmissionPolicy mutatingadmissionpolicies api-extensions *',
    'MutatingAdmissionPolicyBinding mutatingadmissionpolicybindings api-extensions *',
  ],
  'apiextensions.k8s.io/v1': ['CustomResourceDefinition customresourcedefinitions crd crds api-extensions *'],
  'apiregistration.k8s.io/v1': ['APIService apiservices api-extensions *'],
  'certificates.k8s.io/v1': ['CertificateSigningRequest certificatesigningrequests csr *'],
  'certificates.k8s.io': [
    'ClusterTrustBundle clustertrustbundles *',
    'PodCertificateRequest podcertificaterequests',
  ],
  'coordination.k8s.io/v1': ['Lease leases'],
  'coordination.k8s.io': ['LeaseCandidate leasecandidates'],
  'discovery.k8s.io/v1': ['EndpointSlice endpointslices'],
  'flowcontrol.apiserver.k8s.io/v1': [
    'FlowSchema flowschemas *',
    'PriorityLevelConfiguration prioritylevelconfigurations *',
  ],
  'internal.apiserver.k8s.io': ['StorageVersion storageversions *'],
  'lifecycle.k8s.io': ['Eviction evictions', 'EvictionRequest evictionrequests'],
  'networking.k8s.io/v1': [
    'Ingress ingresses ing',
    'IngressClass ingressclasses *',
    'IPAddress ipaddresses ip *',
    'NetworkPolicy networkpolicies netpol',
    'ServiceCIDR servicecidrs *',
  ],
  'networking.k8s.io': ['ClusterCIDR clustercidrs cc *'],
  'node.k8s.io/v1': ['RuntimeClass runtimeclasses *'],
  'policy/v1': ['PodDisruptionBudget poddisruptionbudgets pdb'],
  policy: ['PodSecurityPolicy podsecuritypolicies psp *'],
  'rbac.authorization.k8s.io/v1': [
    'ClusterRole clusterroles *',
    'ClusterRoleBinding clusterrolebindings *',
    'Role roles',
    'RoleBinding rolebindings',
  ],
  'resource.k8s.io/v1': [
    'DeviceClass deviceclasses *',
    'ResourceClaim resourceclaims',
    'ResourceClaimTemplate resourceclaimtemplates',
    'ResourceSlice resourceslices *',
  ],
  'resource.k8s.io': [
    'DeviceTaintRule devicetaintrules *',
    'PodSchedulingContext podschedulingcontexts',
    'ResourceClaimParameters resourceclaimparameters',
    'ResourceClass resourceclasses *',
    'ResourceClassParameters resourceclassparameters',
    'ResourcePoolStatusRequest resourcepoolstatusrequests *',
  ],
  'scheduling.k8s.io/v1': ['PriorityClass priorityclasses pc *'],
  'scheduling.k8s.io': ['CompositePodGroup compositepodgroups', 'PodGroup podgroups', 'Workload workloads'],
  'storage.k8s.io/v1': [
    'CSIDriver csidrivers *',
    'CSINode csinodes *',
    'CSIStorageCapacity csistoragecapacities',
    'StorageClass storageclasses sc *',
    'VolumeAttachment volumeattachments *',
    'VolumeAttributesClass volumeattributesclasses vac *',
  ],
  'storagemigration.k8s.io': ['StorageVersionMigration storageversionmigrations *'],
};

export const RESOURCES: readonly BuiltInResource[] = Object.entries(BUILT_IN).flatMap(([heading, rows]) =>
  rows.map((row) => {
    const [group = '', version] = heading.split('/');
    const [kind = '', resource = '', ...words] = row.split(' ');
    return {
      group,
      resource,
      kind,
      shortNames: words.filter((word) => !CATEGORIES.has(word) && word !== CLUSTER_WIDE),
      categories: words.filter((word) => CATEGORIES.has(word)),
      apiVersion: version && (group === '' ? version : heading),
      isNamespaced: !words.includes(CLUSTER_WIDE),
    };
  }),
);

/** Returns the name that identifies a resource for kubectl, such as `pods` or `deployments.apps`. */
export function qualifiedName({ group, resource }: { group?: string; resource: string }): string {
  return group ? `${resource}.${group}` : resource;
}

/** Returns the group of `apps/v1`. It is empty for `v1`. */
export const apiGroup = (apiVersion: string): string => apiVersion.split('/').at(-2) ?? '';

/** Maps a storage folder to its resource. Lists only folders whose name differs from the resource name. */
export const FOLDERS: Readonly<Record<string, string>> = {
  controllers: 'replicationcontrollers',
  ingress: 'ingresses',
  minions: 'nodes',
  podsecuritypolicy: 'podsecuritypolicies',
  'services/endpoints': 'endpoints',
  'services/specs': 'services',
};
