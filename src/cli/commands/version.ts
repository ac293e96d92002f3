/** The `version` command. */
import { TRAITS } from '../../store/versions.ts';
import { type CommandCall, defineCommand } from '../command.ts';
import { writeOut } from '../output.ts';
import { VERSION } from '../version.ts';

export const version = defineCommand({
  name: 'version',
  summary: 'Print the version',
  operands: { usage: '', min: 0, max: 0, upstream: 'ignore' },
  flags: {},
  examples: [['version', 'print the versions of etcdkit and of the etcd API']],
  run: printVersion,
});

export async function printVersion({ style }: Pick<CommandCall, 'style'>): Promise<void> {
  const own = style.compat ? TRAITS[style.compat].release : VERSION;
  writeOut(`${style.program} version: ${own}\nAPI version: ${style.shapes}\n`);
}
