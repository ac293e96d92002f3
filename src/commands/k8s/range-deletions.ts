/**
 * Finds the deletions that a client has made in etcd itself. An API server removes one object in a revision, so a revision
 * with several tombstones is not its work, unless a lease has ended.
 *
 * No controller has then cleaned up, and the other objects still refer to the old uids and addresses. So the stored values
 * are the way back, and not manifests.
 */
import { latin1, prefixEnd } from '../../base/bytes/order.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import type { KubeObjects } from '../../inspect/kube/objects.ts';
import type { CommandSource, DeletedObject } from './incidents.ts';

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

/** The keys that can bound a range in a command. */
const PLAIN_KEY = /^[!-}]+$/;

export class RangeDeletions {
  readonly #spans = new Map<number, Span>();
  #span: Span | undefined;

  /** Takes the tombstones in the order of their revisions. */
  add(revision: number, key: string, { isLasting }: { isLasting: boolean }): void {
    if (!PLAIN_KEY.test(key)) return;
    if (this.#span?.revision !== revision)
      this.#span = { revision, first: key, last: key, keyCount: 0, lastingCount: 0 };
    const span = this.#span;
    if (key < span.first) span.first = key;
    if (key > span.last) span.last = key;
    span.keyCount++;
    if (isLasting) span.lastingCount++;
    if (span.keyCount > 1 && span.lastingCount > 0) this.#spans.set(revision, span);
  }

  /** Returns the deletions of which a listed object is still missing, newest first. Only the first restore of a key counts. */
  plan(listed: readonly DeletedObject[], objects: KubeObjects, source: RangeSource): RangeDeletion[] {
    const missing = listed.filter(({ existsAgain }) => !existsAgain);
    const revisions = new Set(missing.map(({ endRevision }) => endRevision));
    return [...this.#spans.values()]
      .filter(({ revision }) => revisions.has(revision) && revision > source.compactRevision)
      .filter((span) => !hasSurvivor(span, objects))
      .map((span) => ({
        revision: span.revision,
        keyCount: span.keyCount,
        command: restoreCommand(span, source),
      }))
      .reverse();
  }
}

type RangeSource = Pick<CommandSource, 'input' | 'compactRevision'> & { hasEndpoints: boolean };

/** Returns whether the revision has spared a key between two deleted ones. It was then not one range. */
function hasSurvivor({ revision, first, last }: Span, objects: KubeObjects): boolean {
  return objects
    .live()
    .some(({ entry }) => entry.createRevision < revision && entry.key > first && entry.key < last);
}

function restoreCommand(span: Span, { input, hasEndpoints }: RangeSource): ShellText {
  const end = latin1(prefixEnd(Buffer.from(span.last)));
  const words = [
    input,
    [span.first, end].map(argument),
    sh`--rev ${span.revision - 1}`,
    span.lastingCount < span.keyCount ? sh`--leases recreate` : [],
    hasEndpoints ? [] : sh`--host`,
  ];
  return sh`etcdkit kv restore ${words}`;
}
