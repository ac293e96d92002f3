/** Runs each example of the help as a command and as a call of the library, and compares the JSON. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, rmSync, utimesSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { readCommandLine } from '../../src/cli/argv.ts';
import { loadCommands } from '../../src/cli/commands.ts';
import * as library from '../../src/index.ts';
import type { Command } from '../../src/ui/command.ts';
import { flagValues } from '../../src/ui/flags.ts';
import { optionName, selectOptionFlags } from '../../src/ui/options.ts';
import { fixture, unpacked } from '../support/fixtures.ts';
import { FOREIGN_FORMS, functionName, OPERAND_OPTIONS } from '../support/json-schema.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { copyMember } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';
import { runChecked } from './checked-run.ts';

/** The examples that are not compared, and the reasons. */
const EXCEPTIONS: ReadonlyArray<readonly [RegExp, string]> = [
  [/--endpoints|s3:\/\/|^backup /, 'needs a cluster or a bucket'],
  [/^(?:doctor|member (?!ls)|upgrade check --to)|--config-file/, 'needs the etcd of a host'],
  [/^check disk /, 'measures the disk of this machine'],
  [/^(?:k8s )?serve /, 'has no result'],
  [/--to-command|--etcd |--password/, 'needs another program, or standard input'],
  [/^k8s get .* -o /, 'prints the forms of kubectl'],
  [/^k8s deleted (?:yesterday|\/var\/backups)/, 'names an option by an operand'],
  [/^diff .* --by/, 'prints groups, which the library leaves to its caller'],
  [/-w prometheus/, 'prints metrics'],
];

/** The placeholders of the examples, and values that fit the fixtures. */
const VALUES: ReadonlyArray<readonly [RegExp, string]> = [
  [/\/var\/lib\/etcd-level/g, 'level.etcd'],
  [/\/var\/lib\/etcd --wal-dir \/wal/g, 'member.etcd --wal-dir member.etcd/member/wal'],
  [/-o \/var\/lib\/etcd/g, '-o new.etcd'],
  [/\/var\/lib\/etcd/g, 'member.etcd'],
  [/ \/wal\b/g, ' member.etcd/member/wal'],
  [/\/backups\/\*\.db/g, 'backups/a.db backups/b.db'],
  [/\/backups/g, 'backups'],
  [/\b1200\b/g, '312'],
  [/\b1(?:210|300)\b/g, '340'],
  [/"\$CLUSTER"/g, 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380'],
  [/(?<=^k8s (?:get|extract) )backup\.db/, 'yesterday.db'],
  [/"\$NEW"/g, 'token'],
  [/ -w \w+| --json| > \S+/g, ''],
  [/^snapshot restore (?!.*-token).*/, '$& --initial-cluster-token token'],
];

/** Fields that differ between two runs. */
const UNSTEADY = /^(?:\w*(?:Ms|At)|diskFreeBytes|freeBytes)$/;

/** Creates the files that the examples name. */
const INPUTS: ReadonlyArray<readonly [RegExp, (name: string) => unknown]> = [
  [/^(?:backup|b|today|last-night)\.db/, (name) => copyFile(kubernetesDatabase('k8s-small-after'), name)],
  [/^(?:a|yesterday)\.db/, (name) => copyFile(kubernetesDatabase('k8s-small'), name)],
  [/^backups/, () => ['a', 'b'].map((name) => copyFile(fixture('snap/snap-3.6.db'), `backups/${name}.db`))],
  [/\.snap$/, (name) => copyFile(fixture(`datadir/snap-3.6-${name}`), name)],
  [/^(?:member|[abc])\.etcd/, (name) => copyMember('.', memberWithKubernetes(), name.split('/')[0])],
  [/^level\.etcd/, (name) => library.convert(dirname(memberWithKubernetes()), { to: 'level', output: name })],
];

const memberWithKubernetes = (): string =>
  unpacked('kubernetes/k8s-small-datadir-3.6.tar.gz', 'k8s-small.etcd/member');

function copyFile(from: string, to: string): void {
  const today = new Date().setUTCMinutes(0, 0, 0) / 1000;
  mkdirSync(dirname(to), { recursive: true });
  copyFileSync(from, to);
  utimesSync(to, today, today);
}

/** Runs `act` in a new folder with the inputs of a command line. The folder has the same path in each call. */
async function withInputs<T>(folder: string, argv: readonly string[], act: () => Promise<T>): Promise<T> {
  const home = process.cwd();
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  process.chdir(folder);
  try {
    for (const word of argv.filter((_, at) => argv[at - 1] !== '-o'))
      await INPUTS.find(([pattern]) => pattern.test(word))?.[1](word.split('@')[0]!);
    return await act();
  } finally {
    process.chdir(home);
  }
}

/** Returns the arguments of the function that stand for a command line, by the rules of docs/reference/library.md. */
async function toParameters(command: Command, argv: readonly string[]): Promise<unknown[]> {
  const line = await readCommandLine(argv, 'etcdkit');
  const flags = selectOptionFlags(command.flags);
  const values = flagValues(flags, line.flags);
  const named = [...line.given.keys()].filter((name) => name in flags);
  const options: Record<string, unknown> = Object.fromEntries(
    named.map((name) => [optionName(name), values[name]]),
  );
  // The command continues after an object that it cannot decrypt.
  if ('skipsDamage' in command) options['onFinding'] = () => {};
  const [first, ...others] = line.operands;
  if (command.name === 'snapshot save') return [{ ...options, dataDir: first }];
  if (command.name === 'wal dump') return [first, options];
  if (command.name === 'db page') return [first, others.length > 0 ? others : 'all', options];
  if (command.operands.areInputs && command.operands.max > 2) return [line.operands, options];
  const operation = await (command as Command & { load(): Promise<Function> }).load();
  const inputCount = operation.length - 2;
  if (line.operands.length > inputCount && !(command.name in OPERAND_OPTIONS))
    return [line.operands, options];
  for (const [at, operand] of line.operands.slice(inputCount).entries())
    options[OPERAND_OPTIONS[command.name]![at]!] = operand;
  return [...line.operands.slice(0, inputCount), options];
}

async function callLibrary(command: Command, argv: readonly string[]): Promise<unknown> {
  const call = Reflect.get(library, functionName(command)) as (...parameters: unknown[]) => object;
  const returned = call(...(await toParameters(command, argv)));
  if (!(Symbol.asyncIterator in returned)) return returned;
  const items: unknown[] = [];
  for await (const item of returned as AsyncIterable<unknown>) items.push(item);
  return items;
}

function parseSteady({ name }: Command, json: string): { items?: unknown } {
  // A bundle holds the time of its creation.
  const isUnsteady = (field: string): boolean =>
    UNSTEADY.test(field) || (name === 'bundle create' && ['sha256', 'sizeBytes'].includes(field));
  // The library gives an integer of a Kubernetes object as a string, if a number would round it.
  const exact = name === 'k8s get' ? json.replaceAll(/(?<=":)\d{16,}\b/g, '"$&"') : json;
  return JSON.parse(exact, (field, value: unknown) => (isUnsteady(field) ? 0 : value)) as object;
}

for (const command of (await loadCommands()).filter((defined) => functionName(defined) in library)) {
  for (const [example] of command.examples) {
    if (EXCEPTIONS.some(([pattern]) => pattern.test(example))) continue;
    test(`${functionName(command)} returns the JSON of ${example}`, async (t) => {
      const line = VALUES.reduce((text, [pattern, value]) => text.replace(pattern, value), example);
      const argv = line.split(' ').map((word) => (word === "''" ? '' : word));
      const folder = join(scratch(t), 'work');
      // A restore takes its revision from the clock.
      if (command.name === 'snapshot restore') t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
      const returned = await withInputs(folder, argv, () => callLibrary(command, argv));
      // The library has its own form of these, so only the call is checked.
      if (command.name in FOREIGN_FORMS) return;
      const { raw } = await withInputs(folder, argv, () => runChecked([...argv, '--json']));
      const printed = parseSteady(command, raw.stdout.toString());
      const expected = Array.isArray(returned) ? (printed.items ?? printed) : printed;
      assert.deepEqual(parseSteady(command, JSON.stringify(returned)), expected);
    });
  }
}
