/**
 * Selects the output style: native, or compatible with an etcdutl version. `--compat` takes precedence over
 * `ETCDKIT_COMPAT`, which takes precedence over the name of the executable.
 */
import { UsageError } from '../errors.ts';
import { flagText } from './flags.ts';
import { GLOBAL_FLAGS } from './shared-flags.ts';

export type Compat = '3.5' | '3.6' | '3.7';

export interface Style {
  /** etcdutl version whose output, messages and exit codes are matched. */
  compat?: Compat;
  /** etcdutl version whose columns and table borders are used. The native style uses those of 3.6. */
  shapes: Compat;
  /** Program name in usage lines and etcdutl's messages. */
  program: 'etcdkit' | 'etcdutl';
  /** Whether the program is named `etcd`, which stands for `etcdkit serve`. */
  isEtcd?: true;
}

/** The environment variable for scripts that cannot add a flag. */
export const COMPAT_VARIABLE = 'ETCDKIT_COMPAT';

/** Full etcdutl versions, as `version` prints them under --compat. */
export const UPSTREAM_VERSIONS: Record<Compat, string> = { '3.5': '3.5.35', '3.6': '3.6.16', '3.7': '3.7.3' };

export interface Surroundings {
  /** Path of the executable. A link named `etcdutl` enables compatibility. */
  programPath: string;
  /** Value of {@link COMPAT_VARIABLE}. */
  variable?: string | undefined;
  /** Value of `--compat`. */
  flag?: string | undefined;
}

export function styleOf(compat: Compat | undefined): Style {
  if (compat === undefined) return { shapes: '3.6', program: 'etcdkit' };
  return { compat, shapes: compat, program: 'etcdutl' };
}

/** Returns the style. Throws `usage` for an unknown etcdutl version. */
export function chooseStyle({ programPath, variable, flag }: Surroundings): Style {
  if (isNamedEtcd(programPath)) return { ...styleOf(undefined), isEtcd: true };
  if (flag !== undefined) return styleOf(readCompat(flag, flagText('compat')));
  if (variable !== undefined && variable !== '') return styleOf(readCompat(variable, COMPAT_VARIABLE));
  const name = programPath.slice(Math.max(programPath.lastIndexOf('/'), programPath.lastIndexOf('\\')) + 1);
  return styleOf(/^etcdutl(\.[cm]?js)?$/.test(name) ? '3.6' : undefined);
}

/** Returns whether the executable, or the link to it, is named `etcd`. */
export function isNamedEtcd(programPath: string): boolean {
  return /(^|[/\\])etcd(\.[cm]?js)?$/.test(programPath);
}

function readCompat(value: string, from: string): Compat | undefined {
  if (value === 'off') return undefined;
  const versions: readonly string[] = GLOBAL_FLAGS.compat.words;
  if (!versions.includes(value)) {
    throw new UsageError('usage', `${from} takes ${versions.join(', ')}, not ${JSON.stringify(value)}`);
  }
  return value as Compat;
}
