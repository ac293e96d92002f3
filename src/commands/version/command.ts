/** The `version` command. */
import { VERSION } from '../../version.ts';
import { TRAITS } from '../../store/versions.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { writeOut } from '../../ui/output.ts';

/** The JSON of `version`. */
export interface VersionResult {
  /** Version of etcdkit. */
  version: string;
  /** Version of the etcd API, such as `3.6`. */
  apiVersion: string;
}

export const version = defineCommand({
  name: 'version',
  summary: 'Print the version',
  operands: { usage: '', min: 0, max: 0, upstream: 'ignore' },
  flags: {},
  examples: [['version', 'print the versions of etcdkit and of the etcd API']],
  run: printVersion,
});

export async function printVersion({ style, flags }: Pick<CommandCall, 'style' | 'flags'>): Promise<void> {
  const own = style.compat ? TRAITS[style.compat].release : VERSION;
  if (!style.compat && flags['write-out'] === 'json')
    writeOut(`${JSON.stringify({ version: own, apiVersion: style.shapes } satisfies VersionResult)}\n`);
  else writeOut(`${style.program} version: ${own}\nAPI version: ${style.shapes}\n`);
}
