/** `member ls`: lists the members that a database knows. */
import type { Context } from '../../context.ts';
import { formatId } from '../../format/ids.ts';
import type { WithItems } from '../../ui/operation.ts';
import { readSchema } from '../../inspect/schema.ts';
import type { SchemaOptions } from '../../ui/state-options.ts';

/** A member of the cluster. */
export interface MemberLsItem {
  /** Id of the member. */
  id: string;
  /** `unstarted`: the member was added, but has never run. `removed`: only its id is stored. */
  status: 'started' | 'unstarted' | 'removed';
  /** Name of a started member. */
  name: string | null;
  /** URLs for the other members. */
  peerUrls: string[];
  /** URLs for clients. */
  clientUrls: string[];
  /** Whether the member does not vote. */
  learner: boolean;
}

export async function memberLs(
  path: string,
  options: WithItems<SchemaOptions, MemberLsItem>,
  context: Context,
): Promise<void> {
  const { state } = await readSchema(path, options, context);
  for (const { id, name, peerUrls, clientUrls, isLearner } of state.members) {
    const status = name === '' ? 'unstarted' : 'started';
    const stored = { name: name || null, peerUrls: [...peerUrls], clientUrls: [...clientUrls] };
    if (!(await options.onItem({ id: formatId(id), status, ...stored, learner: isLearner }))) return;
  }
  for (const id of state.removedMembers) {
    const unknown = { name: null, peerUrls: [], clientUrls: [], learner: false };
    if (!(await options.onItem({ id: formatId(id), status: 'removed', ...unknown }))) return;
  }
}
