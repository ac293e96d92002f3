/** Maps a request of the Kubernetes API to its answer. Source: "Kubernetes API Concepts" in the Kubernetes documentation. */
import { UsageError } from '../../../errors.ts';
import { textAt } from '../../../format/kube/members.ts';
import { decodeKubeValue } from '../../../format/kube/value.ts';
import type { JsonInput } from '../../../format/proto/json-ids.ts';
import type { Catalog, StoredResource } from '../catalog.ts';
import type { KubeObjects } from '../../../inspect/kube/objects.ts';
import { buildDiscovery, READ_VERBS, versionPath } from './discovery.ts';
import { describeFlaw, readList, readOne } from './reads.ts';
import { type ApiResponse, failureResponse, jsonResponse } from './response.ts';

export interface ApiRequest {
  method: string;
  url: URL;
  /** The header `Accept`. */
  accept: string;
  /** Whether the client asks to act as another user or group, as `kubectl --as` does. */
  isImpersonating: boolean;
  /** Aborted when the client has gone. */
  signal: AbortSignal;
  readBody: () => Promise<Uint8Array>;
}

const ACCESS_REVIEW_PATH = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
/** The version, then optionally a namespace, then the resource, the name and a subresource. */
const OBJECT_PATH =
  /^(\/api\/v1|\/apis\/[^/]+\/[^/]+)(?:\/namespaces\/([^/]+)(?=\/(?!status$)))?\/([^/]+)(?:\/([^/]+)(?:\/(.+))?)?$/;

export class KubeApi {
  /** The first warning about an object that a client has received. */
  firstWarning: string | undefined;
  readonly #objects: KubeObjects;
  readonly #documents: ReadonlyMap<string, JsonInput>;
  /** By the path of their URL. */
  readonly #resources = new Map<string, StoredResource>();
  readonly #definitionWarnings: readonly string[];

  constructor(objects: KubeObjects, catalog: Catalog) {
    this.#objects = objects;
    this.#documents = buildDiscovery(objects, catalog);
    for (const resource of catalog.resources.values())
      if (resource.apiVersion)
        this.#resources.set(`${versionPath(resource.apiVersion)}/${resource.resource}`, resource);
    this.#definitionWarnings = [...catalog.unreadable]
      .slice(0, 1)
      .map(([key, value]) => describeFlaw(key, value)!);
  }

  /** Returns the answer, with a warning if the input is damaged. Throws `backup.changing` if the input has changed. */
  async answer(request: ApiRequest): Promise<ApiResponse> {
    const { state } = this.#objects;
    const response = await this.#route(request).catch((error: unknown) => {
      if (error instanceof UsageError || error instanceof URIError)
        return failureResponse('BadRequest', error.message);
      throw error;
    });
    state.settle();
    const warnings = [...(response.warnings ?? [])];
    this.firstWarning ??= warnings[0];
    const damage = state.firstDamage();
    if (damage)
      warnings.push(`${state.path} is damaged, so objects may be missing or wrong: ${damage.message}`);
    if (state.isPartial)
      warnings.push(`${state.path} comes from a partial recovery, so objects may be missing or old`);
    // An unreadable definition can be the reason why kubectl does not know a kind.
    if (request.url.pathname === '/apis') warnings.push(...this.#definitionWarnings);
    return { ...response, warnings };
  }

  async #route(request: ApiRequest): Promise<ApiResponse> {
    const { path, revision } = this.#objects.state;
    const pathname = request.url.pathname.replace(/\/$/, '');
    // kubectl hides the reason of a failed discovery, whose documents are the same for every user.
    const document = this.#documents.get(pathname);
    if (request.isImpersonating && !document)
      return failureResponse(
        'Forbidden',
        `impersonation is not supported: the roles in ${path} are not evaluated`,
      );
    if (request.method === 'POST' && pathname === ACCESS_REVIEW_PATH)
      return reviewAccess(await request.readBody());
    if (request.method !== 'GET')
      return failureResponse(
        'MethodNotAllowed',
        `this is not a cluster: it is ${path} at revision ${revision}, which etcdkit only reads`,
      );
    // An empty protobuf message is a document without schemas.
    if (pathname === '/openapi/v2') return { status: 200, contentType: 'application/octet-stream', body: [] };
    return document ? jsonResponse(document) : await this.#read(pathname, request);
  }

  async #read(pathname: string, { url, accept, signal }: ApiRequest): Promise<ApiResponse> {
    const parts = OBJECT_PATH.exec(pathname)?.map(
      (part: string | undefined) => part && decodeURIComponent(part),
    );
    const [, version, namespace, plural, name, subresource] = parts ?? [];
    const resource = this.#resources.get(`${version}/${plural}`);
    if (!resource || (namespace !== undefined && !resource.isNamespaced))
      return failureResponse('NotFound', `${pathname} is not in ${this.#objects.state.path}`);
    if (subresource !== undefined && subresource !== 'status')
      return failureResponse(
        'BadRequest',
        `${plural}/${subresource} needs a running cluster: etcd stores only the objects`,
      );
    const query = url.searchParams;
    if (['true', '1'].includes(query.get('watch') ?? '')) return startWatch(query);
    const read = { resource, namespace, query, signal, wantsTable: accept.includes('as=Table') };
    return name === undefined ? await readList(this.#objects, read) : readOne(this.#objects, read, name);
  }
}

/** Returns a watch without events, because the state never changes. */
function startWatch(query: URLSearchParams): ApiResponse {
  // After this refusal, client-go lists the objects before it watches.
  if (query.has('sendInitialEvents'))
    return failureResponse('BadRequest', 'sendInitialEvents is not supported');
  return { status: 200, body: [], openMs: Number(query.get('timeoutSeconds')) * 1000 || Infinity };
}

/** Answers `kubectl auth can-i`. k9s shows a resource only after this question. */
function reviewAccess(body: Uint8Array): ApiResponse {
  const { object } = decodeKubeValue(body);
  const verb =
    textAt(object, 'spec.resourceAttributes.verb') || textAt(object, 'spec.nonResourceAttributes.verb');
  const type = { kind: 'SelfSubjectAccessReview', apiVersion: 'authorization.k8s.io/v1' };
  return jsonResponse(
    { ...type, spec: object?.['spec'], status: { allowed: READ_VERBS.includes(verb) } },
    201,
  );
}
