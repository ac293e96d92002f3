/** The JSON of `diff`. */
import type { KeyDifference } from '../../inspect/diff/states.ts';
import type { KeyEntry } from '../../store/mvcc/key-entry.ts';
import { type KeyJson, keyJson } from '../../base/text/key-text.ts';
import { toLeaseId } from '../../inspect/keys/stored-key.ts';
import { type ValueChangeJson, valueChangesJson } from '../../ui/value-change-json.ts';
import type { Warned } from '../../ui/options.ts';
import type { DiffAuthChange } from '../../inspect/diff/auth.ts';

/** A key that exists in only one state, or whose value or lease differs. */
export interface DiffItem extends KeyJson {
  /** Whether only the second state has the key, only the first, or both. */
  change: 'added' | 'removed' | 'changed';
  /** The attributes that differ, for a changed key. */
  differs: Array<'value' | 'lease'>;
  /** The key in the first state. */
  before: DiffVersion | null;
  /** The key in the second state. */
  after: DiffVersion | null;
  /** Differences within the value, if they were requested and the value has changed. */
  values: ValueChangeJson[] | null;
}

/** A key in one of the compared states. */
export interface DiffVersion {
  /** Revision at which the key was created. */
  createRevision: number;
  /** Revision of its last change. */
  modRevision: number;
  /** Number of writes since the key was created. */
  version: number;
  /** Id of the lease that the key is attached to. */
  leaseId: string | null;
  /** Size of the value. */
  sizeBytes: number;
}

/** The document that the command `diff` prints. The function yields its `items`. */
export interface DiffResult extends Warned {
  /** The keys that differ, in byte order. Null if they are counted by group. */
  items: DiffItem[] | null;
  /** The groups with the most changes, if a grouping was requested. A last group holds the rest. */
  groups: DiffGroup[] | null;
  /** The first state. */
  before: DiffSide;
  /** The second state. */
  after: DiffSide;
  /** Number of keys that only the second state has. */
  addedCount: number;
  /** Number of keys that only the first state has. */
  removedCount: number;
  /** Number of keys whose value or lease differs. */
  changedCount: number;
  /** Number of keys that do not differ. */
  sameCount: number;
  /** Number of keys that do not differ, but were written again. */
  rewrittenCount: number;
  /** The users and roles that differ. Null with `--under` or `--namespace`, and for an earlier revision. */
  authChanges: DiffAuthChange[] | null;
}

/** One of the compared states. */
export interface DiffSide {
  /** The input, without its `@REVISION`. */
  path: string;
  /** Revision at which it was read. */
  revision: number;
  /** Number of compared keys in it. */
  keyCount: number;
}

/** The changes under one prefix, of one kind, or in one namespace. */
export interface DiffGroup {
  /** The prefix, kind or namespace. A placeholder stands in parentheses. */
  name: string;
  /** Number of keys that only the second state has. */
  addedCount: number;
  /** Number of keys that only the first state has. */
  removedCount: number;
  /** Number of keys whose value or lease differs. */
  changedCount: number;
}

export function toDiffItem({ key, change, differs, before, after, values }: KeyDifference): DiffItem {
  const versions = { before: describeVersion(before), after: describeVersion(after) };
  return { change, ...keyJson(key), differs, ...versions, values: valueChangesJson(values) };
}

function describeVersion(entry: KeyEntry | undefined): DiffVersion | null {
  if (!entry) return null;
  const { createRevision, modRevision, version, lease, valueSize } = entry;
  return { createRevision, modRevision, version, leaseId: toLeaseId(lease), sizeBytes: valueSize };
}
