/** Reads the global flags that are needed to reach an input. */
import { option, sh, type ShellText } from '../base/text/shell.ts';
import type { Context } from '../context.ts';
import { readIdentities } from '../input/identities.ts';

/** Returns the flags that a suggested command needs to read the same input, each with a leading space. */
export function identityFlags(paths: readonly string[]): ShellText {
  return paths.reduce<ShellText>((all, path) => sh`${all} ${option('identity', path)}`, sh``);
}

/** The flags that every command has for reaching its input. */
export interface AccessFlags {
  flags: { timeout: number; identity: readonly string[] };
  /** Unparsed values of the flags that were given, by name. */
  given: ReadonlyMap<string, string>;
}

/** Throws if an identity file is unreadable, or holds no secret key of age. */
export function readInputAccess({
  flags,
  given,
}: AccessFlags): Pick<Context, 'identities' | 'inputFlags' | 'networkTimeoutMs'> {
  return {
    identities: flags.identity.flatMap(readIdentities),
    inputFlags: identityFlags(flags.identity),
    // The default of the flag is meant for a lock, and is too short for a network.
    networkTimeoutMs: given.has('timeout') ? flags.timeout : undefined,
  };
}
