/** The surface of the program: commands, flags, variables, exit codes, and the ids of findings and causes. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandTree, loadCommands } from '../../../src/cli/commands.ts';
import { CTL_EXIT } from '../../../src/commands/ctl/exit.ts';
import { CTL_FLAGS, ctlVariable, OWN_CTL_FLAGS } from '../../../src/commands/ctl/global-flags.ts';
import { CTL_COMMANDS } from '../../../src/commands/ctl/table.ts';
import { CODES } from '../../../src/errors.ts';
import { CAUSE_IDS } from '../../../src/host/doctor/causes.ts';
import { OWN_FLAGS, SERVE_FLAG_NAMES, SERVE_FLAGS, variableOf } from '../../../src/host/settings/flags.ts';
import type { Command } from '../../../src/ui/command.ts';
import { COMPARISON_EXIT_CODES, EXIT_CODES } from '../../../src/ui/exit.ts';
import { type Flag, type Flags, flagText } from '../../../src/ui/flags.ts';
import { GLOBAL_FLAGS } from '../../../src/ui/shared-flags.ts';
import { projectRoot } from '../../support/project.ts';
import { entry, type Entry, REQUIRED } from './entry.ts';

/** The numbers of operands that are recorded. The last one stands for all greater numbers. */
const OPERAND_COUNTS = [0, 1, 2, 3];

function describeFlag(owner: string, name: string, flag: Flag): Entry[] {
  const traits = [
    flag.kind,
    ...(flag.short ? [`-${flag.short}`] : []),
    ...(flag.alias ? [flagText(flag.alias)] : []),
    ...(flag.bare === undefined ? [] : ['without a value']),
    ...(flag.isRequired ? [REQUIRED] : []),
  ];
  const text = `${owner} ${flagText(name)}`;
  return [
    entry('flag', text, ...traits),
    ...(flag.words ?? []).map((word) => entry('flag', `${text}=${word}`)),
  ];
}

function describeFlags(owner: string, flags: Flags): Entry[] {
  return Object.entries(flags)
    .filter(([, flag]) => !flag.isHidden)
    .flatMap(([name, flag]) => describeFlag(owner, name, flag));
}

function describeCommand(
  parent: string,
  { name, operands, flags, required = [] }: Pick<Command, 'name' | 'operands' | 'flags' | 'required'>,
): Entry[] {
  const owner = `${parent} ${name}`;
  const counts = OPERAND_COUNTS.filter((count) => count >= operands.min && count <= operands.max);
  return [
    entry('command', owner, ...counts.map((count) => `operands=${count}`)),
    ...(operands.words ?? []).map((word) => entry('command', `${owner} ${word}`)),
    ...describeFlags(owner, flags),
    ...required.map((flag) => entry('flag', `${owner} ${flagText(flag)}`, REQUIRED)),
  ];
}

function describeShortForms(): Entry[] {
  return commandTree('etcdkit')
    .filter(({ word, name }) => word !== name)
    .map(({ word, name }) => entry('command', `etcdkit ${word}`, name));
}

/** Lists the hidden flags too, because docs/reference/serve-flags.md has them. */
function describeServeFlags(): Entry[] {
  return SERVE_FLAG_NAMES.flatMap((name) => {
    const flag = SERVE_FLAGS[name];
    const traits = [
      ...(OWN_FLAGS.includes(name) ? [] : [`$${variableOf(name)}`]),
      ...(flag.treatment.kind === 'refused' ? [] : ['accepted']),
      ...(flag.treatment.kind === 'used' ? ['supported'] : []),
    ];
    const owner = 'etcdkit serve';
    return [...describeFlag(owner, name, flag), entry('flag', `${owner} ${flagText(name)}`, ...traits)];
  });
}

function describeCtlVariables(): Entry[] {
  return Object.keys(CTL_FLAGS)
    .filter((name) => !OWN_CTL_FLAGS.includes(name))
    .map((name) => entry('flag', `etcdkit ctl ${flagText(name)}`, `$${ctlVariable(name)}`));
}

function readFolder(folder: string, extension: string): string {
  const path = join(projectRoot(), folder);
  return readdirSync(path, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(extension))
    .map((name) => readFileSync(join(path, name), 'utf8'))
    .join('\n');
}

/** Lists the variables that have no table: the reference names them, and the source has them as a string or a key. */
function describeOtherVariables(): Entry[] {
  const documented = new Set(readFolder('docs/reference', '.md').match(/\b[A-Z][A-Z_]+\b/g));
  const uses = /(?<=(?:\benv|environment)\[')\w+|(?<=_VARIABLE = ')\w+|\b(?:ETCD|KUBE)[A-Z_]+(?=: )/g;
  const used = readFolder('src', '.ts').match(uses) ?? [];
  return used.filter((name) => documented.has(name)).map((name) => entry('variable', name));
}

function describeExitCodes(owner: string, codes: Readonly<Record<string, number>>): Entry[] {
  return Object.entries(codes).map(([outcome, code]) => entry('exit', `${owner} exit ${code}`, outcome));
}

export async function describeCommandLine(): Promise<Entry[]> {
  const commands = await loadCommands();
  const comparisons = commands.filter(({ isComparison }) => isComparison);
  return [
    ...commands.flatMap((command) => describeCommand('etcdkit', command)),
    ...CTL_COMMANDS.flatMap((command) => describeCommand('etcdkit ctl', command)),
    ...describeShortForms(),
    ...describeFlags('etcdkit', GLOBAL_FLAGS),
    ...describeFlags('etcdkit ctl', CTL_FLAGS),
    ...describeServeFlags(),
    ...describeCtlVariables(),
    ...describeOtherVariables(),
    ...describeExitCodes('etcdkit', EXIT_CODES),
    ...describeExitCodes('etcdkit ctl', CTL_EXIT),
    ...comparisons.flatMap(({ name }) => describeExitCodes(`etcdkit ${name}`, COMPARISON_EXIT_CODES)),
    ...Object.keys(CODES).map((code) => entry('code', `ErrorCode=${code}`)),
    ...CAUSE_IDS.map((id) => entry('cause', `CauseId=${id}`)),
  ];
}
