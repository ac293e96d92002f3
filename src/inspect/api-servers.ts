/** Finds the `--etcd-prefix` of the Kubernetes API server that wrote a state. */
import { fromLatin1, prefixEnd } from '../base/bytes/order.ts';
import { joinWithAnd } from '../base/text/humanize.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { UsageError } from '../errors.ts';
import { knownPrefixOf, type RegistryKey, registryRoot, splitAtPrefix } from '../format/kube/registry.ts';
import { apiGroup } from '../format/kube/resources.ts';
import { decodeKubeHead } from '../format/kube/value.ts';
import type { KeyDirectory, KeyEntry } from '../store/mvcc/key-directory.ts';
import type { State } from '../state/state.ts';

const PREFIXES_SHOWN = 5;

type ValueSource = Pick<State, 'path' | 'readValue'>;

/**
 * Returns the prefix below which built-in objects are stored, or undefined if there is none. A prefix whose objects are
 * all deleted counts only if no other has live ones. Throws `usage` if there are several.
 */
export async function findRegistryPrefix(
  state: ValueSource,
  directory: KeyDirectory,
  pacer: Pacer,
): Promise<string | undefined> {
  const live: string[] = [];
  const deleted = new Set<string>();
  let entries = directory.entries();
  for (let entry = entries.next().value; entry; entry = entries.next().value) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const found = splitAtPrefix(entry.key);
    if (!found) continue;
    if (entry.isDeleted) deleted.add(found.prefix);
    else if (holdsObject(state, entry, found.place)) {
      live.push(found.prefix);
      entries = directory.entries({ from: prefixEnd(fromLatin1(registryRoot(found.prefix))) });
    }
  }
  const prefixes = (live.length > 0 ? live : [...deleted]).map((prefix) => fromLatin1(prefix).toString());
  if (prefixes.length <= 1) return prefixes[0];
  const shown =
    prefixes.length > PREFIXES_SHOWN ? [...prefixes.slice(0, PREFIXES_SHOWN), 'others'] : prefixes;
  throw new UsageError(
    'usage',
    `${state.path} has the objects of several API servers, under ${joinWithAnd(shown)}`,
    {
      hint: 'choose one with --registry-prefix',
    },
  );
}

/** Other programs, such as Calico, also have folders named `nodes`. The value decides, unless the prefix is well known. */
function holdsObject(state: ValueSource, entry: KeyEntry, { kind, group }: RegistryKey): boolean {
  if (knownPrefixOf(entry.key) !== undefined) return true;
  const head = decodeKubeHead(state.readValue(entry));
  return head.encoding === 'encrypted' || (head.kind === kind && apiGroup(head.apiVersion ?? '') === group);
}
