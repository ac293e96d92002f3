/** Reads the global flags that are needed to reach an input. */
import { option, sh, type ShellText } from '../base/text/shell.ts';
import type { Context } from '../context.ts';
import { readIdentities } from '../input/identities.ts';
import type { FlagCall, Flags } from './flags.ts';

/** Returns the flags that a suggested command needs to read the same input, each with a leading space. */
export function identityFlags(paths: readonly string[]): ShellText {
  return paths.reduce<ShellText>((all, path) => sh`${all} ${option('identity', path)}`, sh``);
}

/** Throws if an identity file is unreadable, or holds no secret key of age. */
export function readInputAccess({
  flags,
  given,
}: Pick<FlagCall<{}>, 'flags' | 'given'>): Pick<Context, 'identities' | 'inputFlags' | 'networkTimeoutMs'> {
  return {
    identities: flags.identity.flatMap(readIdentities),
    inputFlags: identityFlags(flags.identity),
    // The default of the flag is meant for a lock, and is too short for a network.
    networkTimeoutMs: given.has('timeout') ? flags.timeout : undefined,
  };
}

/** Returns the WAL directory of the input. In `restore`, `--wal-dir` names an output. */
export function namedWalDir(flags: Flags, given: ReadonlyMap<string, string>): string | undefined {
  return given.get('source-wal-dir' in flags ? 'source-wal-dir' : 'wal-dir');
}
