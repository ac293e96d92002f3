/** The meaning of an output's name. Every command follows the name or refuses it. */
import { statSync } from 'node:fs';
import { UsageError } from '../errors.ts';

/**
 * The names that an output accepts. `plain`: the path of a file or directory. `file`: also gzip and zstd. `stream`: also
 * standard output. `archive`: also other archives, whose suffix the command checks.
 */
export type OutputKind = 'plain' | 'file' | 'stream' | 'archive';

/** The form that a name asks for. `packed` is any archive, compression or encryption other than plain gzip or zstd. */
export type OutputForm = 'plain' | 'stdout' | 'gz' | 'zst' | 'packed';

const STDOUT_NAMES = ['-', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1'];
export const COMPRESSED_SUFFIX = /\.(gz|zst)$/i;
const PACKED_SUFFIX = /\.(?:tar\.(?:gz|zst)|tar|t[gx]z|tbz2?|zip|7z|xz|zstd|bz2|lz4|age|gpg)$/i;
/** Links to the open files of a process. A rename would replace the link. */
const DESCRIPTOR = /^\/dev\/(?:std(?:in|err)$|fd\/)|^\/proc\/[^/]+\/fd\//;

const ACCEPTED: Readonly<Record<OutputKind, readonly OutputForm[]>> = {
  plain: ['plain'],
  file: ['plain', 'gz', 'zst'],
  stream: ['plain', 'gz', 'zst', 'stdout'],
  archive: ['plain', 'gz', 'zst', 'stdout', 'packed'],
};

export function detectOutputForm(name: string): OutputForm {
  if (STDOUT_NAMES.includes(name)) return 'stdout';
  if (PACKED_SUFFIX.test(name)) return 'packed';
  return (COMPRESSED_SUFFIX.exec(name)?.[1]?.toLowerCase() as 'gz' | 'zst' | undefined) ?? 'plain';
}

/** Throws `usage.arguments` unless an output of this kind can be what its name means. `label` names the output. */
export function assertOutputName(name: string, kind: OutputKind, label: string): void {
  const refuse = (what: string, hint: string): never => {
    throw new UsageError('usage.arguments', `${label} cannot write ${what}`, { hint });
  };
  if (/^[a-z][a-z0-9]+:\//i.test(name))
    refuse('to this URL', 'pass a local path; only the command backup writes to s3://BUCKET/PREFIX');
  // A shell leaves the tilde after "=" and in quotes, and a unit or a CronJob has no shell.
  if (/^~[\w.-]*\/|^~$/.test(name))
    refuse(
      `to ${name}, because its ~ was not expanded`,
      'give the full path; for a folder with that name, begin it with ./',
    );
  const form = detectOutputForm(name);
  if (form === 'stdout') {
    if (!ACCEPTED[kind].includes(form)) refuse('to standard output', 'give a path');
  } else if (!ACCEPTED[kind].includes(form)) {
    const [suffix] = PACKED_SUFFIX.exec(name) ?? COMPRESSED_SUFFIX.exec(name)!;
    const hint =
      kind === 'plain'
        ? `choose a name without ${suffix}, and pack the result afterwards`
        : `end the name in .gz or .zst instead of ${suffix}${kind === 'file' ? '' : ', or pipe the output of - to another program'}`;
    refuse(`the format ${suffix} that the name ${name} asks for`, hint);
  } else if (DESCRIPTOR.test(name) || isSpecialFile(name)) {
    const hint = ACCEPTED[kind].includes('stdout')
      ? 'use - for standard output, and redirect that'
      : 'give another path';
    refuse(`to ${name}, which is a device, pipe or socket`, hint);
  }
}

/** Returns false on error; creating the output reports that error later. */
function isSpecialFile(path: string): boolean {
  try {
    const entry = statSync(path);
    return !entry.isFile() && !entry.isDirectory();
  } catch {
    return false;
  }
}
