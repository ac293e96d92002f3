/** Parses the name of an object, which can be given as two words (`pod web`) or as one (`pod/web`). */
import { UsageError } from '../../errors.ts';

interface ObjectName {
  kind?: string | undefined;
  name?: string | undefined;
}

/** Throws `usage.arguments` if both forms are mixed. */
export function splitObjectName({ kind, name }: ObjectName): Required<ObjectName> {
  const slash = kind?.indexOf('/') ?? -1;
  if (kind === undefined || slash === -1) return { kind, name };
  if (name !== undefined)
    throw new UsageError('usage.arguments', 'give a kind and a name: pod web, or pod/web');
  return { kind: kind.slice(0, slash), name: kind.slice(slash + 1) };
}
