/** Answers the requests for one object and for a list, as objects or as a `Table`. */
import { latin1 } from '../../../base/bytes/order.ts';
import { plural } from '../../../base/text/humanize.ts';
import { chooseColumns } from '../../../format/kube/columns/columns.ts';
import { parseFieldSelector } from '../../../format/kube/field-selector.ts';
import { qualifiedName } from '../../../format/kube/resources.ts';
import { parseSelector } from '../../../format/kube/selector.ts';
import type { KubeValue } from '../../../format/kube/value.ts';
import { type JsonInput, type JsonObject, stringifyJson } from '../../../format/proto/json-ids.ts';
import type { StoredResource } from '../catalog.ts';
import type { KubeObjects, StoredObject } from '../../../inspect/kube/objects.ts';
import { servedObject } from '../served.ts';
import { explainUnreadable, UNREADABLE_HINTS } from '../../../inspect/kube/unreadable.ts';
import { type ApiResponse, failureResponse, jsonResponse } from './response.ts';

export interface ReadRequest {
  resource: StoredResource;
  /** Undefined for all namespaces, and for a cluster-wide resource. */
  namespace: string | undefined;
  query: URLSearchParams;
  wantsTable: boolean;
  /** Aborted when the client has gone. */
  signal: AbortSignal;
}

/** Number of objects that the warnings of one response name. */
const WARNINGS_MAX = 10;
/** Length of the encoded items that the first pass keeps. It holds a page of kubectl. */
const KEPT_LENGTH_MAX = 16 << 20;
/** Least length of a chunk of the response. */
const CHUNK_LENGTH = 64 << 10;

export function readOne(objects: KubeObjects, request: ReadRequest, name: string): ApiResponse {
  const { resource, wantsTable } = request;
  const folder = findFolder(request);
  const stored = folder === undefined ? undefined : objects.find(folder + toLatin1(name));
  if (!stored) {
    const details = { name, group: resource.group, kind: resource.resource };
    return failureResponse(
      'NotFound',
      `${qualifiedName(resource)} ${JSON.stringify(name)} not found`,
      details,
    );
  }
  const value = objects.decode(stored);
  const warning = describeFlaw(stored.key, value, resource.apiVersion);
  if (!value.object) return failureResponse('InternalError', warning!);
  const warnings = warning === undefined ? [] : [warning];
  if (wantsTable)
    return { status: 200, warnings, body: encodeList(objects, tableForm(request), { items: [stored] }) };
  return { ...jsonResponse(serve(stored, value.object)), warnings };
}

/**
 * Returns a page of a list. Warnings are headers, so a first pass selects the objects and finds the unreadable ones. The
 * second pass sends them, and decodes those again that the first could not keep.
 * Throws `usage` for an invalid selector, and the reason of the signal.
 */
export async function readList(objects: KubeObjects, request: ReadRequest): Promise<ApiResponse> {
  const { resource, query } = request;
  const matchesLabels = parseSelector(query.get('labelSelector') ?? '');
  const owner = { resource: qualifiedName(resource), customFields: resource.selectableFields };
  const matchesFields = parseFieldSelector(query.get('fieldSelector') ?? '', owner);
  const limit = Number(query.get('limit')) || Infinity;
  const folder = findFolder(request);
  const from = Buffer.from(query.get('continue') ?? '', 'base64url').toString('latin1');
  const page: Page = { items: [] };
  const warnings: string[] = [];
  let warningCount = 0;
  const form = request.wantsTable ? tableForm(request) : objectsForm(request);
  let keptLength = 0;
  for (const stored of folder === undefined ? [] : objects.live(folder, folder + from)) {
    if (page.items.length >= limit) {
      page.next = Buffer.from(objects.path(stored).slice(folder!.length), 'latin1').toString('base64url');
      break;
    }
    await objects.pacer.yieldIfDue();
    request.signal.throwIfAborted();
    const value = objects.decode(stored);
    if (value.object && !(matchesLabels(value.object) && matchesFields(value.object))) continue;
    if (value.object) {
      const text = keptLength < KEPT_LENGTH_MAX ? encodeItem(form, stored, value.object) : undefined;
      keptLength += text?.length ?? 0;
      page.items.push(text ?? stored);
    }
    const warning = describeFlaw(stored.key, value, resource.apiVersion);
    if (warning !== undefined && ++warningCount <= WARNINGS_MAX) warnings.push(warning);
  }
  if (warningCount > WARNINGS_MAX)
    warnings.push(`there are such warnings for ${plural(warningCount - WARNINGS_MAX, 'more object')}`);
  return { status: 200, warnings, body: encodeList(objects, form, page) };
}

const toLatin1 = (text: string): string => latin1(Buffer.from(text));

/** Returns the start of the requested paths, or undefined if the resource has no keys. */
function findFolder({ resource: { folder }, namespace }: ReadRequest): string | undefined {
  return folder === undefined || namespace === undefined ? folder : `${folder}${toLatin1(namespace)}/`;
}

/** Returns a warning if the client does not get the object as an API server would send it. */
export function describeFlaw(key: string, value: KubeValue, apiVersion?: string): string | undefined {
  if (!value.object) {
    const { kind, reason } = explainUnreadable(key, value);
    return `cannot show ${key}: ${reason}; for etcdkit, ${UNREADABLE_HINTS[kind]}`;
  }
  if (value.unknownFields) return `${key} is shown without unknown fields: ${value.unknownFields.join(', ')}`;
  const isConverted = value.kind === 'CustomResourceDefinition';
  return isConverted || value.apiVersion === apiVersion
    ? undefined
    : `${key} is shown in its stored version ${value.apiVersion}`;
}

function serve({ entry }: StoredObject, object: JsonObject): JsonObject {
  return servedObject(object, { modRevision: entry.modRevision, showManagedFields: true });
}

interface Page {
  /** Each is already encoded, or must be read again. */
  items: Array<string | StoredObject>;
  /** The token that continues the list. */
  next?: string;
}

/** The fields of a list besides its metadata and its items. */
interface ListForm {
  head: Readonly<Record<string, JsonInput | undefined>>;
  itemsField: 'items' | 'rows';
  toItem: (object: JsonObject) => JsonInput;
}

function encodeItem({ toItem }: ListForm, stored: StoredObject, object: JsonObject): string {
  return stringifyJson(toItem(serve(stored, object)));
}

async function* encodeList(objects: KubeObjects, form: ListForm, page: Page): AsyncGenerator<string, void> {
  const metadata = { resourceVersion: String(objects.state.revision), continue: page.next };
  let chunk = `${stringifyJson({ ...form.head, metadata }).slice(0, -1)},"${form.itemsField}":[`;
  for (const [index, item] of page.items.entries()) {
    await objects.pacer.yieldIfDue();
    if (index > 0) chunk += ',';
    chunk += typeof item === 'string' ? item : encodeItem(form, item, objects.decode(item).object ?? {});
    if (chunk.length < CHUNK_LENGTH) continue;
    yield chunk;
    chunk = '';
  }
  yield chunk;
  // If the input has changed meanwhile, the document stays incomplete, and no client accepts it.
  objects.state.settle();
  yield ']}';
}

function objectsForm({ resource: { kind, apiVersion } }: ReadRequest): ListForm {
  return { head: { kind: `${kind}List`, apiVersion }, itemsField: 'items', toItem: (object) => object };
}

function tableForm({ resource, query }: ReadRequest): ListForm {
  const columns = chooseColumns(qualifiedName(resource), resource.printerColumns);
  const columnDefinitions = columns.map(({ name, type, isName, isWide }) => ({
    name,
    type,
    format: isName ? 'name' : '',
    description: '',
    priority: isWide ? 1 : 0,
  }));
  const apiVersion = 'meta.k8s.io/v1';
  const included = query.get('includeObject');
  const nowMs = Date.now();
  const toItem = (object: JsonObject): JsonInput => {
    const cells = columns.map(({ read }) => read(object, nowMs));
    if (included === 'None') return { cells };
    const partial = { kind: 'PartialObjectMetadata', apiVersion, metadata: object['metadata'] };
    return { cells, object: included === 'Object' ? object : partial };
  };
  return { head: { kind: 'Table', apiVersion, columnDefinitions }, itemsField: 'rows', toItem };
}
