/**
 * Compares two values of a key. Structured values (Kubernetes, JSON, YAML) are compared by path, text by line, and
 * anything else by size and first differing byte.
 */
import { decodeKubeValue } from '../../format/kube/value.ts';
import { type JsonValue, parseJson } from '../../format/proto/json-ids.ts';
import { parseYamlValue } from '../../format/yaml.ts';
import { firstDifference, type StoredValue, readWhole } from './stored.ts';
import { diffTrees, type TreeChange } from './trees.ts';

/** A difference between values that are unstructured or too large to parse. */
export type BytesChange = {
  beforeSize: number;
  afterSize: number;
  /** Offset of the first differing byte. */
  firstDifference: number;
};

export type ValueChange = TreeChange | BytesChange;

/**
 * Maximum size of a value that is parsed. Larger values are compared as byte streams. The limit is higher than etcd's
 * default request size limit.
 */
const STRUCTURED_MAX = 4 << 20;
/** Maximum size of a value that is parsed as YAML. This limit is lower because YAML parsing is slow. */
const YAML_MAX = 1 << 20;
/** Path of the Kubernetes field ownership data. This data changes as a side effect of changes to other fields. */
const MANAGED_FIELDS = 'metadata.managedFields';

/** Returns the differences in the order of `before`. The result is empty if the values are byte-identical. */
export function diffValues(before: StoredValue, after: StoredValue): ValueChange[] {
  const sizes = { beforeSize: before.size, afterSize: after.size };
  if (Math.max(before.size, after.size) > STRUCTURED_MAX) {
    const at = firstDifference(before.parts, after.parts);
    return at === undefined ? [] : [{ ...sizes, firstDifference: at }];
  }
  const [old, now] = [readWhole(before), readWhole(after)];
  const at = firstDifference([old], [now]);
  return at === undefined
    ? []
    : (diffContents(readContent(old), readContent(now)) ?? [{ ...sizes, firstDifference: at }]);
}

/**
 * Compares two values as trees and, if that finds no difference, as lines of text. Returns undefined if neither
 * comparison finds a difference.
 */
function diffContents(before: Content, after: Content): TreeChange[] | undefined {
  for (const form of ['tree', 'text'] as const) {
    if (before[form] === undefined || after[form] === undefined) continue;
    const changes = diffTrees(before[form], after[form]);
    if (changes.length > 0) return withoutManagedFields(changes);
  }
  return undefined;
}

/** Drops the changes to `managedFields` unless they are the only ones. */
function withoutManagedFields(changes: TreeChange[]): TreeChange[] {
  const rest = changes.filter(({ path }) => !path.startsWith(MANAGED_FIELDS));
  return rest.length > 0 ? rest : changes;
}

interface Content {
  tree?: JsonValue | undefined;
  text?: string | undefined;
}

/** Decodes a value as a tree and as text, where possible. */
function readContent(value: Uint8Array): Content {
  const { encoding, object, fields, text, problem } = decodeKubeValue(value);
  if (problem !== undefined) return {};
  if (encoding === 'json') return { tree: object, text: Buffer.from(value).toString() };
  if (encoding !== 'text' || text === undefined) return { tree: object ?? fields };
  return { tree: readTree(text), text };
}

/** Matches a line that looks like a YAML list item or mapping. */
const TREE_LINE = /^[ \t]*(?:- |[^\s#].*?:(?:\s|$))/m;

function readTree(text: string): JsonValue | undefined {
  try {
    if (text.startsWith('[')) return parseJson(text);
    if (text.length > YAML_MAX || !TREE_LINE.test(text)) return undefined;
    const tree = parseYamlValue(text, plainInteger) as JsonValue;
    return typeof tree === 'object' && tree !== null ? tree : undefined;
  } catch {
    // A value that does not parse is compared as text.
    return undefined;
  }
}

/** Converts a bigint to a number if no precision is lost, so that YAML and JSON values have the same types. */
function plainInteger(value: unknown): unknown {
  return typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value;
}
