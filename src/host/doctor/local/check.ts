/** The form of a local check. It sees no model of the cluster, and never starts or stops etcd. */
import type { LocalFault } from '../facts.ts';
import type { Observation } from '../gather/observation.ts';

/** The evidence of a fault. Its `level` overrides that in the table of checks. */
export type Evidence = Pick<LocalFault, 'proof' | 'fix' | 'usage'> & {
  level?: LocalFault['level'] | undefined;
};

/** There is no fault if the result is undefined, or has no proof. */
export type LocalCheck = (seen: Observation) => Evidence | undefined;

/** Returns the level `warning` if the condition holds, and otherwise leaves the level to the table. */
export const warningIf = (condition: boolean): Evidence['level'] => (condition ? 'warning' : undefined);
