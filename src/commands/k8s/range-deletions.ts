/**
 * Finds the deletions that a client has made in etcd itself. An API server removes one object in a revision, so a revision
 * with several tombstones is not its work, unless a lease has ended.
 *
 * The other objects then still refer to the old uids and addresses. So the stored values are the way back, and not manifests.
 */
import { isUtf8 } from 'node:buffer';
import { fromLatin1 } from '../../base/bytes/order.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import type { Context } from '../../context.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import type { KubeObjects } from '../../inspect/kube/objects.ts';
import type { DeletedObject } from './incidents.ts';

/** One deletion of a range of keys in etcd itself, as by `etcdctl del --prefix`. */
export interface RangeDeletion {
  /** Its revision, which is the `endRevision` of its objects. */
  revision: number;
  /** Number of the deleted keys, also of those that the selection hides. */
  keyCount: number;
  /** The command that writes the missing keys back into the cluster. The API servers then need a restart. */
  command: ShellText;
}

/** The tombstones of one revision. The keys are `latin1`. */
interface Span {
  revision: number;
  first: string;
  last: string;
  keyCount: number;
  /** Number of the objects that the cluster does not attach to a lease. */
  lastingCount: number;
}

/** The cluster deletes these all the time. */
const EXPIRING = ['events', 'leases.coordination.k8s.io', 'masterleases'];

export const isExpiring = (place: RegistryKey): boolean => EXPIRING.includes(qualifiedName(place));

/** Follows the last key in the end of a range. It needs no quotes, and sorts before the characters of a DNS name. */
const END_MARK = '+';

export class RangeDeletions {
  readonly #objects: KubeObjects;
  readonly #spans = new Map<number, Span>();
  #span: Span | undefined;

  constructor(objects: KubeObjects) {
    this.#objects = objects;
  }

  /** Takes only the newest record of each key, which needs no further pass. */
  static ofDeletedKeys(objects: KubeObjects): RangeDeletions {
    const ranges = new RangeDeletions(objects);
    const deleted = objects.entries().filter(({ entry }) => entry.isDeleted);
    for (const { entry, place } of deleted
      .toArray()
      .sort((a, b) => a.entry.modRevision - b.entry.modRevision))
      ranges.add(entry.modRevision, entry.key, place);
    return ranges;
  }

  /** Takes the tombstones in the order of their revisions. `place` is set for an object that may be listed. */
  add(revision: number, key: string, place: RegistryKey | undefined): void {
    // A command cannot name any other key, and no object has one.
    if (!isUtf8(fromLatin1(key))) return;
    if (this.#span?.revision !== revision)
      this.#span = { revision, first: key, last: key, keyCount: 0, lastingCount: 0 };
    const span = this.#span;
    if (key < span.first) span.first = key;
    if (key > span.last) span.last = key;
    span.keyCount++;
    if (place && !isExpiring(place)) span.lastingCount++;
    if (span.keyCount > 1 && span.lastingCount > 0) this.#spans.set(revision, span);
  }

  /** Returns whether a client has deleted several objects in this revision. */
  has(revision: number | null): boolean {
    return revision !== null && this.#spans.has(revision);
  }

  /** Returns the deletions of which a listed object is still missing, newest first. Only the first restore of a key counts. */
  plan(listed: readonly DeletedObject[], { environment }: Context): RangeDeletion[] {
    const missing = listed.filter(({ existsAgain }) => !existsAgain);
    const revisions = new Set(missing.map(({ endRevision }) => endRevision));
    const { path, inputFlags, compactRevision } = this.#objects.state;
    const toDeletion = ({ revision, first, last, keyCount, lastingCount }: Span): RangeDeletion => {
      const words = [
        [first, last + END_MARK].map((key) => argument(fromLatin1(key).toString())),
        sh`--rev ${revision - 1}`,
        lastingCount < keyCount ? sh`--leases recreate` : [],
        environment['ETCDCTL_ENDPOINTS'] ? [] : sh`--host`,
      ];
      return { revision, keyCount, command: sh`etcdkit kv restore ${argument(path)}${inputFlags} ${words}` };
    };
    return [...this.#spans.values()]
      .filter(
        (span) => revisions.has(span.revision) && span.revision > compactRevision && !this.#hasSurvivor(span),
      )
      .map(toDeletion)
      .reverse();
  }

  /** Returns whether the revision has spared a key between two deleted ones. It was then not one range. */
  #hasSurvivor({ revision, first, last }: Span): boolean {
    return this.#objects
      .live()
      .some(({ entry }) => entry.createRevision < revision && entry.key > first && entry.key < last);
  }
}
