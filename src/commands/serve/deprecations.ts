/**
 * Warnings about deprecated flags. Scripts search logs for them, so the texts are those of etcd v3.6
 * (server/etcdmain/config.go), including their irregularities.
 */
import { flagText } from '../../ui/flags.ts';
import { SERVE_FLAGS, type ServeFlag } from '../../host/settings/flags.ts';

/** Returns the warning for a flag that is set to `text`, or undefined if the flag is not deprecated. */
export function describeDeprecation(name: ServeFlag, text: string): string | undefined {
  const rest = describeAdvice(name, text);
  return rest === undefined ? undefined : `${flagText(name)} is deprecated${rest}`;
}

function describeAdvice(name: ServeFlag, text: string): string | undefined {
  if (name === 'max-snapshots') return ' in 3.6 and will be decommissioned in 3.8.';
  if (name === 'v2-deprecation')
    return ' and scheduled for removal in v3.8. The default value is enforced, ignoring user input.';
  const { treatment } = SERVE_FLAGS[name];
  if (treatment.kind !== 'alias' && treatment.kind !== 'gate') return undefined;
  const { kind, of } = treatment;
  const instead = kind === 'alias' ? flagText(of) : `${flagText('feature-gates')}=${of}=${text}`;
  const since = (v: string): string => ` in ${v}3.6 and will be decommissioned in ${v}3.7.`;
  if (of === 'warning-unary-request-duration')
    return `, and will be decommissioned in v3.7. Use ${instead} instead.`;
  if (name.includes('distributed-tracing')) return `${since('')} Use ${instead} instead.`;
  const quoted = of === 'compaction-sleep-interval' ? of : instead;
  return `${since(name.includes('compact-hash-check') ? '' : 'v')} Use '${quoted}' instead.`;
}
