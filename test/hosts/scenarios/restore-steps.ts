/** The steps that the scenarios with a restore share. */
import assert from 'node:assert/strict';
import { shellQuote } from '../../../src/base/text/shell.ts';
import type { Cluster } from '../cluster.ts';
import type { Host } from '../host.ts';
import type { Operator } from '../operator.ts';
import { expectSuccess } from './replace.ts';

const COMMANDS_MAX = 10;
export const STOP = 'etcdkit member stop --yes';
export const installOf = (host: Host, folder: string): string => `install ${folder}/${host.name}.etcd`;

/** Restores the backup on h1, and copies the result to the other hosts. */
export async function restore({ h1, h2, h3 }: Cluster, folder: string, flags = ''): Promise<void> {
  await h1.run(`rm -rf ${folder}; etcdkit restore backup.db --all-members ${folder} ${flags}`);
  const archive = await h1.run(`tar -cSz ${folder} | base64`);
  for (const host of [h2, h3].filter(({ machine }) => machine !== h1.machine))
    await host.run(`rm -rf ${folder}; base64 -d | tar -xz`, archive);
}

export async function saveBackup({ h1 }: Cluster): Promise<void> {
  await h1.run('rm -f backup.db; ctl snapshot save backup.db');
}

export async function install(operator: Operator, host: Host, folder: string): Promise<void> {
  await expectSuccess(operator, host, `etcdkit member ${installOf(host, folder)} --yes`);
}

/** Stops members one after another, because the containers of Compose share a host. */
export async function stop(operator: Operator, ...hosts: Host[]): Promise<void> {
  for (const host of hosts) await expectSuccess(operator, host, STOP);
}

export const restoreOf = (words: string): string => `etcdkit restore ${words} --all-members out`;

/** Runs a command on a terminal, and confirms its question. */
export function confirm(operator: Operator, host: Host, command: string): Promise<void> {
  return expectSuccess(
    operator,
    host,
    `script --quiet --return --command ${shellQuote(command)} /dev/null`,
    'y\n',
  );
}

/** Runs a restore, and returns the commands that it prints. */
export async function printSteps(operator: Operator, host: Host, restoreCommand: string): Promise<string[]> {
  const { status, stdout } = await operator.enter(host, `rm -rf out; ${restoreCommand}`);
  assert.equal(status, 0);
  const commands = stdout.match(/(?<=^ {7})\S.*/gm) ?? [];
  // The restore is a command too.
  assert.ok(commands.length > 0 && commands.length + 1 <= COMMANDS_MAX);
  return commands;
}

/** Runs a restore, and then each printed command on a terminal. Each install names the `gone` hosts. */
export async function restoreAsPrinted(
  operator: Operator,
  host: Host,
  restoreCommand: string,
  gone: readonly Host[] = [],
): Promise<string[]> {
  const commands = await printSteps(operator, host, restoreCommand);
  const flags = gone.map(({ name }) => ` --gone ${name}`).join('');
  for (const command of commands)
    await confirm(operator, host, command.includes('member install') ? command + flags : command);
  return commands;
}

/** Returns `NAME=URL` for each member, in the order of the names. */
export async function listMembers({ h1 }: Cluster): Promise<string[]> {
  const listing = await h1.run(`ctl member list -w simple | awk -F ', ' '{ print $3 "=" $4 }' | sort`);
  return listing.trim().split('\n');
}
