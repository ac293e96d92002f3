/** Prints the version, for `version` and for `serve --version`. */
import { TRAITS } from '../../store/versions.ts';
import { VERSION } from '../../version.ts';
import type { CommandCall } from '../command.ts';
import { writeOut } from '../output.ts';

/** The JSON of `version`. */
export interface VersionResult {
  /** Version of etcdkit. */
  version: string;
  /** Version of the etcd API, such as `3.6`. */
  apiVersion: string;
}

export async function printVersion({ style, flags }: Pick<CommandCall, 'style' | 'flags'>): Promise<void> {
  const own = style.compat ? TRAITS[style.compat].release : VERSION;
  if (!style.compat && flags['write-out'] === 'json')
    writeOut(`${JSON.stringify({ version: own, apiVersion: style.shapes } satisfies VersionResult)}\n`);
  else writeOut(`${style.program} version: ${own}\nAPI version: ${style.shapes}\n`);
}
