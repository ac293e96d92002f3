/** Definitions of server flags, and the ways in which the server treats a flag of etcd. */

type Kind = 'text' | 'boolean' | 'integer' | 'duration' | 'list';

/** Effect of setting a flag. */
export type Treatment =
  /** The flag takes effect. */
  | { kind: 'used' }
  /** The flag is accepted and logged, but has no effect on a single member. */
  | { kind: 'idle'; reason: string }
  /** The flag is rejected unless its value is one of `harmless`. */
  | { kind: 'refused'; reason: string; harmless: readonly string[] }
  /** The flag is an old name, from before etcd 3.6, for the flag `of`. */
  | { kind: 'alias'; of: string }
  /** The flag is a legacy switch for a feature gate. */
  | { kind: 'gate'; of: string };

/** A flag definition with its treatment. Defaults match etcd's. */
export interface ServeFlagRow {
  kind: Kind;
  text: string;
  words?: readonly string[];
  default?: string;
  min?: number;
  group: string;
  isHidden?: boolean;
  treatment: Treatment;
}

type Extra = Partial<Pick<ServeFlagRow, 'words' | 'default' | 'min'>>;

const HIDDEN = { group: '', isHidden: true } as const;

/** Defines a flag that takes effect. */
export function used(group: string, kind: Kind, text: string, extra: Extra = {}): ServeFlagRow {
  return { kind, text, group: `${group}:`, treatment: { kind: 'used' }, ...extra };
}

/** Defines a flag without effect. `reason` is logged when the flag is set. */
export function idle(kind: Kind, reason: string): ServeFlagRow {
  return { kind, text: reason, ...HIDDEN, treatment: { kind: 'idle', reason } };
}

/** Defines an unsupported flag. `harmless` lists the values that are accepted because they change nothing. */
export function refused(kind: Kind, reason: string, harmless: readonly string[] = []): ServeFlagRow {
  const nothing = kind === 'boolean' ? ['false'] : kind === 'text' || kind === 'list' ? [''] : ['0', '0s'];
  return {
    kind,
    text: reason,
    ...HIDDEN,
    treatment: { kind: 'refused', reason, harmless: harmless.length > 0 ? harmless : nothing },
  };
}

/** Defines an old name for another flag of the same kind. */
export function alias(kind: Kind, of: string): ServeFlagRow {
  return { kind, text: `Old name of --${of}`, ...HIDDEN, treatment: { kind: 'alias', of } };
}

/** Defines a legacy switch for a feature gate. */
export function gate(of: string): ServeFlagRow {
  return {
    kind: 'boolean',
    text: `Old way to set ${of} in --feature-gates`,
    ...HIDDEN,
    treatment: { kind: 'gate', of },
  };
}
