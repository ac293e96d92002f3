/** Converts the flags that all `k8s` commands share into options. */
import type { FindingSink } from '../../../errors.ts';
import type { ObjectsOptions } from '../../../ops/inspect/k8s/objects.ts';
import type { CommandCall } from '../../command.ts';
import type { SHARED_FLAGS } from '../../../library/shared-flags.ts';
import { readUntil } from '../../until.ts';

type ObjectFlags = Pick<
  typeof SHARED_FLAGS,
  'encryption-config' | 'registry-prefix' | 'wal-dir' | 'namespace'
>;

type OptionalFlags = Partial<
  CommandCall<Pick<typeof SHARED_FLAGS, 'rev' | 'until' | 'all-namespaces' | 'selector'>>['flags']
>;

export function objectsOptions(
  { flags }: { flags: CommandCall<ObjectFlags>['flags'] & OptionalFlags },
  report: FindingSink,
): ObjectsOptions {
  return {
    revision: flags.rev,
    until: readUntil({ until: undefined, ...flags }),
    selector: flags.selector,
    encryptionConfig: flags['encryption-config'],
    registryPrefix: flags['registry-prefix'],
    walDir: flags['wal-dir'],
    namespace: flags['all-namespaces'] ? undefined : flags.namespace,
    report,
  };
}
