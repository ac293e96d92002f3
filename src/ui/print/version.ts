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
  /** Version of the Node.js that runs etcdkit. The binary contains its own. */
  nodeVersion: string;
}

export async function printVersion({ style, flags }: Pick<CommandCall, 'style' | 'flags'>): Promise<void> {
  const version = style.compat ? TRAITS[style.compat].release : VERSION;
  const result: VersionResult = { version, apiVersion: style.shapes, nodeVersion: process.versions.node };
  const lines = `${style.program} version: ${version}\nAPI version: ${result.apiVersion}\n`;
  if (style.compat) writeOut(lines);
  else if (flags['write-out'] === 'json') writeOut(`${JSON.stringify(result)}\n`);
  else writeOut(`${lines}Node.js version: ${result.nodeVersion}\n`);
}
