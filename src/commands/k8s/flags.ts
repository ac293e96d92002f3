/** Converts the flags that all `k8s` commands share into options. */
import type { FindingSink } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { ObjectsOptions } from './objects.ts';
import type { Flags, FlagValues } from '../../ui/flags.ts';
import type { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';

/** Arguments of the commands that are options in the library. */
export const OBJECT_OPERANDS = {
  kind: {
    kind: 'text',
    text: 'Select these kinds, as kubectl takes them: pods, or deploy,svc (default: all)',
  },
  name: { kind: 'text', text: 'Select the object with this name (default: all)' },
} as const satisfies Flags;

type ObjectFlags = Pick<
  typeof SHARED_FLAGS,
  'encryption-config' | 'registry-prefix' | 'wal-dir' | 'namespace'
>;

type OptionalFlags = Partial<
  FlagValues<Pick<typeof SHARED_FLAGS, 'rev' | 'until' | 'all-namespaces' | 'selector'>>
>;

export function objectsOptions(
  { flags }: { flags: FlagValues<ObjectFlags> & OptionalFlags },
  report: FindingSink,
  { notice }: Pick<Context, 'notice'>,
): ObjectsOptions {
  return {
    revision: flags.rev,
    until: readUntil({ until: undefined, ...flags }, notice),
    selector: flags.selector,
    encryptionConfig: flags['encryption-config'],
    registryPrefix: flags['registry-prefix'],
    walDir: flags['wal-dir'],
    namespace: flags['all-namespaces'] ? undefined : flags.namespace,
    report,
  };
}
