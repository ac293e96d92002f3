/**
 * Records which server flags exist in each etcd version. etcd exits on an unknown command-line flag, but silently
 * ignores an unknown key in a configuration file. Tested with etcd 3.5.37, 3.6.18 and 3.7.5.
 */
import type { Version } from '../../store/versions.ts';
import { OWN_FLAGS, SERVE_FLAG_NAMES, SERVE_FLAGS, type ServeFlag } from './flags.ts';

/** Flags of the v2 API and its proxy, which were removed in etcd 3.6. */
const UNTIL_3_5: readonly ServeFlag[] = [
  'enable-v2',
  'experimental-enable-v2v3',
  'proxy',
  'proxy-dial-timeout',
  'proxy-failure-wait',
  'proxy-read-timeout',
  'proxy-refresh-interval',
  'proxy-write-timeout',
];
/** Flags removed in etcd 3.7. That version also removed the old names of renamed flags, which are not listed here. */
const UNTIL_3_6: readonly ServeFlag[] = ['discovery', 'discovery-proxy'];
/** Flags added in etcd 3.6. That version also added the new names of renamed flags, which are not listed here. */
const SINCE_3_6: readonly ServeFlag[] = [
  'discovery-cacert',
  'discovery-cert',
  'discovery-dial-timeout',
  'discovery-endpoints',
  'discovery-insecure-skip-tls-verify',
  'discovery-insecure-transport',
  'discovery-keepalive-time',
  'discovery-keepalive-timeout',
  'discovery-key',
  'discovery-password',
  'discovery-request-timeout',
  'discovery-token',
  'discovery-user',
  'feature-gates',
  'log-format',
];
/** Flags that exist only in etcd 3.6, which added them together with their replacements. */
const ONLY_3_6: readonly ServeFlag[] = ['experimental-warning-unary-request-duration'];
/** Flags that no etcd release has. */
const IN_NONE: readonly ServeFlag[] = [
  'experimental-max-learners',
  'insecure-skip-auth',
  'ignore-cluster-id',
];

const GATES_SINCE_3_6 = [
  'AllAlpha',
  'AllBeta',
  'CompactHashCheck',
  'InitialCorruptCheck',
  'LeaseCheckpoint',
  'LeaseCheckpointPersist',
  'SetMemberLocalAddr',
  'StopGRPCServiceOnDefrag',
  'TxnModeWriteWithSharedBuffer',
];

interface FlagRules {
  /** Returns whether the version lacks a flag that other versions have. */
  lacks(name: ServeFlag): boolean;
  /** Flags that only other versions read from a configuration file. */
  flagsOnly: readonly ServeFlag[];
  /** Feature gates. etcd exits on any other gate. */
  gates: readonly string[];
  /** Whether old flag names log a warning, and `--v2-deprecation=not-yet` is rejected. */
  hasDeprecations: boolean;
  /** Whether an empty `auto-compaction-mode` is rejected. */
  requiresCompactionMode: boolean;
  /** Whether a revocation list may be PEM, and not only DER. */
  readsPemCrl: boolean;
  /** Whether `log-level` may be `warning` as well as `warn`. */
  hasWarningLevel: boolean;
  /** Whether it fails with a tiny `max-request-bytes`, or a negative `corrupt-check-time`. */
  hasLowerBounds: boolean;
  /** Whether an advertised URL may be the path of a socket. */
  advertisesSocketPaths: boolean;
}

export const FLAG_RULES: Record<Version, FlagRules> = {
  // The flags of 3.4 are not recorded.
  '3.4': {
    lacks: () => true,
    flagsOnly: [],
    gates: [],
    hasDeprecations: false,
    requiresCompactionMode: false,
    readsPemCrl: true,
    hasWarningLevel: false,
    hasLowerBounds: false,
    advertisesSocketPaths: false,
  },
  '3.5': {
    lacks: (name) => SINCE_3_6.includes(name) || ONLY_3_6.includes(name) || oldNameOf(name) !== undefined,
    flagsOnly: ['experimental-peer-skip-client-san-verification'],
    gates: [],
    hasDeprecations: false,
    requiresCompactionMode: false,
    readsPemCrl: true,
    hasWarningLevel: false,
    hasLowerBounds: false,
    advertisesSocketPaths: false,
  },
  '3.6': {
    lacks: (name) => UNTIL_3_5.includes(name),
    flagsOnly: ['discovery-fallback'],
    gates: GATES_SINCE_3_6,
    hasDeprecations: true,
    requiresCompactionMode: true,
    readsPemCrl: false,
    hasWarningLevel: false,
    hasLowerBounds: true,
    advertisesSocketPaths: false,
  },
  '3.7': {
    lacks: (name) => UNTIL_3_5.includes(name) || UNTIL_3_6.includes(name) || isOldName(name),
    flagsOnly: ['discovery-fallback'],
    gates: [...GATES_SINCE_3_6, 'FastLeaseKeepAlive', 'PriorityRequest'],
    hasDeprecations: true,
    requiresCompactionMode: true,
    readsPemCrl: false,
    hasWarningLevel: true,
    hasLowerBounds: true,
    advertisesSocketPaths: true,
  },
};

/** Returns whether an etcd version, 3.5 or later, has the flag. */
export function isKnownTo(version: Version, name: ServeFlag): boolean {
  return !OWN_FLAGS.includes(name) && !IN_NONE.includes(name) && !FLAG_RULES[version].lacks(name);
}

/** Returns whether an etcd version reads the setting from a configuration file. */
export function isKeyIn(version: Version, name: ServeFlag): boolean {
  return isKnownTo(version, name) && !FLAG_RULES[version].flagsOnly.includes(name);
}

/** Returns the feature gates of an etcd version. */
export function gatesOf(version: Version): readonly string[] {
  return FLAG_RULES[version].gates;
}

/** Returns the flags that `from` has and `to` lacks. */
function flagsLost(from: Version, to: Version): ServeFlag[] {
  return SERVE_FLAG_NAMES.filter((name) => isKnownTo(from, name) && !isKnownTo(to, name));
}

const NAMES_SHOWN = 5;

/** Summarizes removed flags as `--discovery, --discovery-proxy and every --experimental…`, or returns undefined. */
export function describeLostFlags(from: Version, to: Version): string | undefined {
  const lost = flagsLost(from, to);
  const familyOf = (name: ServeFlag): string => {
    const word = name.split('-')[0]!;
    const family = SERVE_FLAG_NAMES.filter((other) => other.split('-')[0] === word && isKnownTo(from, other));
    const isWhole = family.length > 1 && family.every((other) => lost.includes(other));
    return isWhole ? `every --${word}…` : `--${name}`;
  };
  const families = [...new Set(lost.map(familyOf))];
  const shown = families.slice(0, NAMES_SHOWN);
  if (families.length > shown.length) shown.push(`${families.length - shown.length} more`);
  const last = shown.pop();
  return shown.length === 0 ? last : `${shown.join(', ')} and ${last}`;
}

/**
 * Returns the equivalent setting in another version, such as `corrupt-check-time` or `feature-gates:
 * CompactHashCheck=true`. Returns undefined if there is none.
 */
export function settingIn(version: Version, name: ServeFlag, text: string): string | undefined {
  if (name === 'feature-gates') return switchesFor(text);
  const { treatment } = SERVE_FLAGS[name];
  if (treatment.kind === 'gate') return `feature-gates: ${treatment.of}=${text}`;
  const other = treatment.kind === 'alias' ? (treatment.of as ServeFlag) : oldNameOf(name);
  return other !== undefined && isKnownTo(version, other) ? other : undefined;
}

/** Converts feature gates to the switches of etcd 3.5. */
function switchesFor(gates: string): string | undefined {
  const switches = gates.split(',').flatMap((gate) => {
    const [name, value] = gate.split('=').map((part) => part.trim());
    const flag = SERVE_FLAG_NAMES.find((one) => {
      const { treatment } = SERVE_FLAGS[one];
      return treatment.kind === 'gate' && treatment.of === name;
    });
    return flag === undefined ? [] : [`${flag}: ${value}`];
  });
  return switches.length === 0 ? undefined : switches.join(', ');
}

function isOldName(name: ServeFlag): boolean {
  const { kind } = SERVE_FLAGS[name].treatment;
  return kind === 'alias' || kind === 'gate';
}

function oldNameOf(name: ServeFlag): ServeFlag | undefined {
  return SERVE_FLAG_NAMES.find((old) => {
    const { treatment } = SERVE_FLAGS[old];
    return treatment.kind === 'alias' && treatment.of === name;
  });
}

/** Returns the names in a value of `feature-gates`. */
export function gateNamesIn(text: string): string[] {
  return text
    .split(',')
    .map((part) => part.split('=')[0]!.trim())
    .filter((name) => name !== '');
}
