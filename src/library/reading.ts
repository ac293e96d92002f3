/** The functions that look inside an input. A list is an async iterable, which holds the input open until its loop ends. */
import { Pacer } from '../bytes/work/pacer.ts';
import type { FindingSink } from '../errors.ts';
import type { JsonObject } from '../format/proto/json-ids.ts';
import * as diff from '../ops/inspect/diff/diff.ts';
import * as du from '../ops/inspect/du.ts';
import { findIncidents, type Incident } from '../ops/inspect/k8s/deleted.ts';
import * as extract from '../ops/inspect/k8s/extract.ts';
import { eachServedObject } from '../ops/inspect/k8s/get.ts';
import type { ObjectsOptions } from '../ops/inspect/k8s/objects.ts';
import * as events from '../ops/inspect/kv/events.ts';
import type { ShownKey } from '../ops/inspect/kv/shown-key.ts';
import * as report from '../ops/report/report.ts';
import { readState } from '../state/state.ts';
import { parseSince } from '../state/until-text.ts';
import { KeyDirectory } from '../store/mvcc/key-directory.ts';
import { iterate } from './iterate.ts';
import {
  type CallContext,
  contextOf,
  type DamageOptions,
  type CommonOptions,
  type MemberOptions,
  type Point,
  type PointOptions,
  required,
  scanRangeOfKey,
  untilOf,
  watchingDamage,
} from './options.ts';
import { assertCall, operandsOf } from './schemas.ts';

/** One version of a key. The buffers belong to the caller. */
export interface StoredKey {
  key: Buffer;
  value: Buffer;
  createRevision: number;
  modRevision: number;
  /** Number of writes since the key was created. */
  version: number;
  /** Id of its lease, or 0. */
  lease: bigint;
}

function storedKeyOf({
  key,
  value,
  createRevision,
  modRevision,
  version,
  lease,
}: Omit<ShownKey, 'valueSize'>): StoredKey {
  const parts = Array.from(value, (part) => Buffer.from(part));
  return {
    key: Buffer.from(key, 'latin1'),
    value: Buffer.concat(parts),
    createRevision,
    modRevision,
    version,
    lease,
  };
}

/** The flags of `kv get`. */
export interface GetKeysOptions extends MemberOptions, PointOptions, DamageOptions {
  /** Selects all keys that begin with the key. An empty key then selects all. */
  prefix?: boolean | undefined;
}

/** Yields the live keys in byte order. Throws `mvcc.compacted`, `mvcc.future`, `CorruptError` and `io.` errors. */
export function getKeys(
  input: string,
  key: string,
  options: GetKeysOptions = {},
  context: CallContext = {},
): AsyncIterable<StoredKey> {
  assertCall('getKeys', [input, key], options, context);
  return listing(options, (give, sink) => {
    const full = contextOf(options, context);
    const own = {
      walDir: options.walDir,
      revision: options.rev,
      until: untilOf(options, context),
      report: sink,
    };
    return readState(input, own, full, async (state) => {
      const pacer = new Pacer({ signal: full.signal });
      using directory = await KeyDirectory.read(state.rows, {
        disk: full.disk,
        pacer,
        report: state.report,
        range: scanRangeOfKey(key, options),
      });
      for (const entry of directory.live()) {
        if (!(await give(storedKeyOf({ ...entry, value: [state.valueOf(entry)] })))) return;
        if (pacer.isDue()) await pacer.yieldIfDue();
      }
    });
  });
}

function listing<T>(
  options: DamageOptions,
  produce: (give: (item: T) => Promise<boolean>, sink: FindingSink) => Promise<unknown>,
): AsyncIterable<T> {
  return iterate((give) => watchingDamage(options, (sink) => produce(give, sink)));
}

/** The flags of `kv events`. */
export interface EventsOptions extends MemberOptions, DamageOptions, Pick<GetKeysOptions, 'prefix'> {
  /** First revision. Defaults to the oldest that is retained. */
  fromRev?: number | undefined;
  /** Last revision. Defaults to the newest. */
  toRev?: number | undefined;
}

/** One change of a key. */
export interface KeyEvent {
  type: 'PUT' | 'DELETE';
  /** The new version. A deletion has only `key` and `modRevision`. */
  kv: StoredKey;
  /** Undefined if the key did not exist, or that version is compacted. */
  previous: StoredKey | undefined;
}

/** Yields the changes of keys in the order of their revisions. Throws like {@link getKeys}. */
export function listEvents(
  input: string,
  key: string,
  options: EventsOptions = {},
  context: CallContext = {},
): AsyncIterable<KeyEvent> {
  assertCall('listEvents', [input, key], options, context);
  return listing(options, (give, sink) => {
    const own = {
      range: scanRangeOfKey(key, options),
      from: options.fromRev,
      to: options.toRev,
      walDir: options.walDir,
      report: sink,
    };
    return events.listEvents(input, own, contextOf(options, context), ({ type, kv, previous }) =>
      give({ type, kv: storedKeyOf(kv), previous: previous && storedKeyOf(previous) }),
    );
  });
}

/** The flags of `diff`. */
export interface DiffOptions extends CommonOptions, DamageOptions {
  /** Compares only the keys with this prefix. */
  under?: string | undefined;
  /** Point at which the first input is read. */
  until?: Point | undefined;
  /** Treats keys that differ only in their lease as equal. */
  ignoreLease?: boolean | undefined;
}

/** A key that differs between two states. */
export interface KeyDifference {
  key: Buffer;
  change: diff.KeyDifference['change'];
}

/** Yields the keys that differ, in byte order. An input may be `FILE@REVISION`. Throws like {@link getKeys}. */
export function diffStates(
  before: string,
  after: string,
  options: DiffOptions = {},
  context: CallContext = {},
): AsyncIterable<KeyDifference> {
  assertCall('diffStates', [before, after], options, context);
  return listing(options, (give, sink) => {
    const sides = {
      before: { name: before, report: sink, until: untilOf(options, context) },
      after: { name: after, report: sink },
    };
    const own = {
      prefix: Buffer.from(options.under ?? ''),
      isLeaseIgnored: options.ignoreLease ?? false,
      hasValues: false,
      groupsMax: 0,
    };
    const add = ({ key, change }: diff.KeyDifference): Promise<boolean> =>
      give({ key: Buffer.from(key, 'latin1'), change });
    return diff.diffStates(
      { ...sides, ...own, grouping: { by: 'prefix', depth: 1, registryPrefix: undefined } },
      { begin() {}, add },
      contextOf(options, context),
    );
  });
}

/** The flags that all `k8s` commands have. */
export interface KubeOptions extends MemberOptions, DamageOptions {
  /** Kinds as `kubectl` takes them, such as `pods` or `deploy,svc`. Defaults to all. */
  kind?: string | undefined;
  /** Defaults to all namespaces. */
  namespace?: string | undefined;
  /** Path of the EncryptionConfiguration of the API server. */
  encryptionConfig?: string | undefined;
  /** The `--etcd-prefix` of the API server. By default it is found in the keys. */
  registryPrefix?: string | undefined;
}

/** The optional argument of `k8s get`. */
interface ObjectName {
  /** Name of the object. Defaults to all names. */
  name?: string | undefined;
}

/** The flags of `k8s get`. */
export interface ObjectOptions extends KubeOptions, PointOptions, ObjectName {
  /** Label selector, such as `app=web,tier!=cache`. */
  selector?: string | undefined;
}

/** A Kubernetes object as JSON. The other fields depend on its kind. */
export type KubeObject = JsonObject & {
  apiVersion?: string;
  kind?: string;
  metadata: JsonObject & {
    name?: string;
    namespace?: string;
    labels?: Record<string, string>;
    annotations?: Record<string, string>;
    /** The revision of the last change, in decimal. */
    resourceVersion: string;
  };
};

function objectsOf(options: ObjectOptions, context: CallContext, sink: FindingSink): ObjectsOptions {
  const {
    kind,
    name,
    namespace,
    encryptionConfig,
    registryPrefix,
    walDir,
    selector,
    rev: revision,
  } = options;
  return {
    kind,
    name,
    namespace,
    encryptionConfig,
    registryPrefix,
    walDir,
    selector,
    revision,
    until: untilOf(options, context),
    report: sink,
  };
}

/**
 * Yields Kubernetes objects as the API server served them, in key order. An object that cannot be decrypted or decoded
 * is a finding. Throws `kube.registry` without Kubernetes data, `kube.kind`, and like {@link getKeys}.
 */
export function getObjects(
  input: string,
  options: ObjectOptions = {},
  context: CallContext = {},
): AsyncIterable<KubeObject> {
  assertCall('getObjects', [input], options, context);
  return listing(options, (give, sink) =>
    eachServedObject(input, objectsOf(options, context, sink), contextOf(options, context), ({ object }) =>
      give(object as KubeObject),
    ),
  );
}

/** The flags of `k8s deleted`. */
export interface DeletionsOptions extends KubeOptions {
  /** Earliest time: a `Date`, or a text such as `1h` or `2026-03-02 09:00`. */
  since?: string | Date | undefined;
}

/** Yields the deletions since the last compaction, grouped into incidents, oldest first. Throws like {@link getObjects}. */
export function listDeletions(
  input: string,
  options: DeletionsOptions = {},
  context: CallContext = {},
): AsyncIterable<Incident> {
  assertCall('listDeletions', [input], options, context);
  return listing(options, async (give, sink) => {
    const { since } = options;
    const sinceMs = typeof since === 'string' ? parseSince(since, context.notice) : since?.getTime();
    const { incidents, earlier, compactRevision } = await findIncidents(
      input,
      { ...objectsOf(options, context, sink), sinceMs },
      contextOf(options, context),
    );
    if (earlier)
      context.notice?.(`deletions up to the compaction at revision ${compactRevision} are not listed`);
    for (const incident of incidents) if (!(await give(incident))) return;
  });
}

/** The flags of `k8s extract`. */
export interface ExtractOptions extends ObjectOptions {
  /** Directory for the manifests, which must be absent or empty. */
  output: string;
  /** Omits status, ids and generated objects, for `kubectl apply`. */
  applyReady?: boolean | undefined;
  /** Writes only the objects that were deleted after `rev` or `until`, each as it was just before its deletion. */
  deleted?: boolean | undefined;
}

/** Writes objects as manifests. The result is incomplete if `unreadable` is not empty. Throws `restore.target-exists`, and like {@link getObjects}. */
export async function extractObjects(
  input: string,
  options: ExtractOptions,
  context: CallContext = {},
): Promise<extract.ExtractReport> {
  assertCall('extractObjects', [input], options, context);
  return await watchingDamage(options, (sink) => {
    const own = {
      directory: required('output', options.output),
      isApplyReady: options.applyReady ?? false,
      isOnlyDeleted: options.deleted,
    };
    return extract.extractObjects(
      input,
      { ...objectsOf(options, context, sink), ...own },
      contextOf(options, context),
    );
  });
}

/** The flags of `du`. */
export interface SpaceOptions extends CommonOptions, DamageOptions, Pick<KubeOptions, 'registryPrefix'> {
  /** Grouping of the keys. Defaults to `prefix`. */
  by?: 'prefix' | 'kind' | 'namespace' | 'revisions' | undefined;
  /** Number of path segments in a prefix, or 0 for all. Defaults to 2. */
  depth?: number | undefined;
  /** Lists this many single keys instead of groups, largest first. */
  top?: number | undefined;
  /** Revision of the compaction in the forecast. Defaults to the newest. */
  compactRev?: number | undefined;
}

const GROUPS_MAX = 10_000;

/** Measures what uses the space of a database, in bytes, and what a defragmentation would leave. Throws like {@link getKeys}. */
export async function measureSpace(
  input: string,
  options: SpaceOptions = {},
  context: CallContext = {},
): Promise<du.SpaceReport> {
  assertCall('measureSpace', [input], options, context);
  const { by = 'prefix', depth = 2, registryPrefix, top, compactRev: compactRevision } = options;
  const own = { grouping: { by, depth, registryPrefix }, rowsMax: top ?? GROUPS_MAX, compactRevision };
  return await watchingDamage(options, (sink) =>
    du.measureSpace(
      input,
      { ...own, top: top === undefined ? undefined : { by: 'size' }, report: sink },
      contextOf(options, context),
    ),
  );
}

/** The flags of `report`. */
export interface ReportOptions extends MemberOptions, Pick<SpaceOptions, 'depth' | 'registryPrefix'> {
  /** Path of the new HTML file. */
  output: string;
  /** Replaces the names of keys with numbers. */
  hideKeys?: boolean | undefined;
}

/** Writes an HTML report on one input, or on two with their differences. Damage is shown in it. Throws `restore.target-exists` and `io.` errors. */
export async function writeHtmlReport(
  inputs: string | readonly [string, string],
  options: ReportOptions,
  context: CallContext = {},
): Promise<report.HtmlReport> {
  assertCall('writeHtmlReport', operandsOf(inputs), options, context);
  const [input, other] = typeof inputs === 'string' ? [inputs] : inputs;
  const { depth, registryPrefix, walDir, hideKeys: hidesKeys } = options;
  const own = { output: required('output', options.output), other, depth, registryPrefix, walDir, hidesKeys };
  return await report.writeHtmlReport(input, own, contextOf(options, context));
}
