/**
 * Selects the output style: native, or compatible with an etcdutl version. `--compat` takes precedence over
 * `ETCDKIT_COMPAT`, which takes precedence over the name of the executable.
 */
import { UsageError } from '../errors.ts';
import { SUPPORTED_VERSIONS, type SupportedVersion } from '../store/versions.ts';
import { flagText } from './flags.ts';

export interface Style {
  /** etcdutl version whose output, messages and exit codes are matched. */
  compat?: SupportedVersion;
  /** etcdutl version whose columns and table borders are used. The native style uses those of 3.6. */
  shapes: SupportedVersion;
  /** Program name in usage lines and etcdutl's messages. */
  program: 'etcdkit' | 'etcdutl';
  /** Whether the program is named `etcd`, which stands for `etcdkit serve`. */
  isEtcd?: true;
}

/** The environment variable for scripts that cannot add a flag. */
export const COMPAT_VARIABLE = 'ETCDKIT_COMPAT';

/** Version of etcdctl that `ctl` matches, and of etcdutl if none is chosen. Scripts depend on its output. */
export const TOOLS_VERSION: SupportedVersion = '3.6';

export interface Surroundings {
  /** Path of the executable. A link named `etcdutl` enables compatibility. */
  programPath: string;
  /** Value of {@link COMPAT_VARIABLE}. */
  variable?: string | undefined;
  /** Value of `--compat`. */
  flag?: string | undefined;
}

export function createStyle(compat: SupportedVersion | undefined): Style {
  if (compat === undefined) return { shapes: TOOLS_VERSION, program: 'etcdkit' };
  return { compat, shapes: compat, program: 'etcdutl' };
}

/** Returns the style. Throws `usage` for an unknown etcdutl version. */
export function chooseStyle({ programPath, variable, flag }: Surroundings): Style {
  if (isNamedEtcd(programPath)) return { ...createStyle(undefined), isEtcd: true };
  if (flag !== undefined) return createStyle(readCompat(flag, flagText('compat')));
  if (variable !== undefined && variable !== '') return createStyle(readCompat(variable, COMPAT_VARIABLE));
  const name = programPath.slice(Math.max(programPath.lastIndexOf('/'), programPath.lastIndexOf('\\')) + 1);
  return createStyle(/^etcdutl(\.[cm]?js)?$/.test(name) ? TOOLS_VERSION : undefined);
}

/** Returns whether the executable, or the link to it, is named `etcd`. */
export function isNamedEtcd(programPath: string): boolean {
  return /(^|[/\\])etcd(\.[cm]?js)?$/.test(programPath);
}

export function isNamedEtcdctl(programPath: string): boolean {
  return /(^|[/\\])etcdctl(\.[cm]?js)?$/.test(programPath);
}

function readCompat(value: string, from: string): SupportedVersion | undefined {
  if (value === 'off') return undefined;
  const version = SUPPORTED_VERSIONS.find((known) => known === value);
  if (version) return version;
  throw new UsageError(
    'usage',
    `${from} takes ${SUPPORTED_VERSIONS.join(', ')}, not ${JSON.stringify(value)}`,
  );
}
