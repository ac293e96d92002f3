/**
 * Decides whether a setting changes the behaviour of etcd. It does not if it has its default value, or if it tunes a
 * feature that is off. Source: etcd v3.6 server/embed/config.go, v3.5 server/etcdmain/config.go.
 */
import { parseDuration } from '../../base/text/duration.ts';
import type { Setting } from './config-file.ts';
import { SERVE_FLAGS, type ServeFlag } from './flags.ts';
import { parseGoInteger } from './launch-errors.ts';
import { parseGoBoolean } from './launch.ts';

/** Values that equal the default, besides the default in the definition of the flag. etcd replaces some zeros. */
const DEFAULTS: Partial<Record<ServeFlag, readonly string[]>> = {
  'compact-hash-check-time': ['1m'],
  'compaction-batch-limit': ['0', '1000'],
  'compaction-sleep-interval': ['0', '10ms'],
  'corrupt-check-time': ['0'],
  'downgrade-check-time': ['5s'],
  'experimental-txn-mode-write-with-shared-buffer': ['true'],
  'max-learners': ['1'],
  'snapshot-catchup-entries': ['5000'],
  'watch-progress-notify-interval': ['0'],
};

/** Settings that tune a feature, and the settings that turn the feature on. The first matching row applies. */
const FEATURES: ReadonlyArray<{ tuning: RegExp; switches: readonly ServeFlag[] }> = [
  { tuning: /^proxy-/, switches: ['proxy'] },
  { tuning: /^experimental-enable-v2v3$/, switches: ['enable-v2'] },
  { tuning: /^discovery-proxy$/, switches: ['discovery'] },
  { tuning: /^discovery-(?!endpoints|srv|fallback)/, switches: ['discovery-endpoints'] },
  { tuning: /^distributed-tracing-/, switches: ['enable-distributed-tracing'] },
  {
    tuning: /^compact-hash-check-time$/,
    switches: ['experimental-compact-hash-check-enabled', 'feature-gates'],
  },
];

/** Returns whether the server would behave differently without the setting `name`. */
export function hasEffect(name: ServeFlag, settings: ReadonlyMap<ServeFlag, Setting>): boolean {
  const changed = [...settings]
    .filter(([other, { text }]) => !isDefault(newNameOf(other), text))
    .map(([other]) => other);
  if (!changed.includes(name)) return false;
  const feature = FEATURES.find(({ tuning }) => tuning.test(newNameOf(name)));
  return !feature || changed.some((other) => feature.switches.includes(newNameOf(other)));
}

function newNameOf(name: ServeFlag): ServeFlag {
  const { treatment } = SERVE_FLAGS[name];
  return treatment.kind === 'alias' ? (treatment.of as ServeFlag) : name;
}

function isDefault(name: ServeFlag, text: string): boolean {
  const value = valueOf(name, text);
  return text === '' || defaultsOf(name).some((one) => valueOf(name, one) === value);
}

function defaultsOf(name: ServeFlag): readonly string[] {
  const { treatment, kind, default: own } = SERVE_FLAGS[name];
  if (treatment.kind === 'refused') return treatment.harmless;
  const defaults = [...(DEFAULTS[name] ?? []), ...(own === undefined ? [] : [own])];
  return defaults.length === 0 && kind === 'boolean' ? ['false'] : defaults;
}

const PARSERS = {
  boolean: parseGoBoolean,
  duration: parseDuration,
  integer: parseGoInteger,
  list: String,
  text: String,
};

/** Returns a value that is identical for all spellings, such as `1m` and `60000000000ns`. */
function valueOf(name: ServeFlag, text: string): unknown {
  return PARSERS[SERVE_FLAGS[name].kind](text);
}
