/** The steps that the scenarios with a restore share. */
import assert from 'node:assert/strict';
import { shellQuote } from '../../../src/base/text/shell.ts';
import type { Cluster } from '../cluster.ts';
import type { Host } from '../host.ts';
import type { Operator } from '../operator.ts';
import { expectSuccess } from './replace.ts';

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

/** Runs a restore for Compose, and returns the chain that it prints, with these flags for each install. */
export async function printChain(
  operator: Operator,
  host: Host,
  restoreCommand: string,
  flags = '',
): Promise<string> {
  const { status, stdout } = await operator.enter(host, `rm -rf out; ${restoreCommand}`);
  assert.equal(status, 0);
  const [chain, ...others] = stdout.match(/(?<=^ {7})\S.*/gm) ?? [];
  assert.deepEqual(others, []);
  return chain!
    .split(' && ')
    .map((command) => `${command} --yes${command.includes('member install') ? flags : ''}`)
    .join(' && ');
}

export async function restoreAsPrinted(
  operator: Operator,
  host: Host,
  restoreCommand: string,
  flags = '',
): Promise<void> {
  await expectSuccess(operator, host, await printChain(operator, host, restoreCommand, flags));
}

/** Stops each member, and returns the receipts. */
export async function stopForReceipts(operator: Operator, ...hosts: Host[]): Promise<string[]> {
  const receipts: string[] = [];
  for (const host of hosts) {
    const { status, stdout } = await operator.enter(host, STOP);
    assert.equal(status, 0);
    receipts.push(/^ *receipt +(\S+)$/m.exec(stdout)![1]!);
  }
  return receipts;
}

export const restoreWords = (words: string, receipts: readonly string[]): string =>
  ['restore', words, ...receipts.map((receipt) => `--stopped ${receipt}`)].filter(Boolean).join(' ');

/** Returns each printed join with its host. */
export async function restoreFirst(cluster: Cluster, operator: Operator, first: Host, words: string) {
  const { status, stdout } = await operator.enter(first, `etcdkit member ${words} --yes`);
  assert.equal(status, 0);
  assert.doesNotMatch(stdout, /\b(?:ssh|scp)\b/);
  return Array.from(stdout.matchAll(/host of (\w+):\n +(etcdkit .*)/g), ([, name, command]) => ({
    host: cluster.hosts.find((host) => host.name === name)!,
    command: `${command} --yes`,
  }));
}

export async function restoreAndJoin(
  cluster: Cluster,
  operator: Operator,
  first: Host,
  words: string,
): Promise<void> {
  for (const { host, command } of await restoreFirst(cluster, operator, first, words))
    await expectSuccess(operator, host, command);
}

/** Restores all members from h1, by the route of the installation. `input` is a backup, or empty for a rescue. */
export async function restoreCluster(cluster: Cluster, operator: Operator, input: string): Promise<void> {
  const { h1, h2, h3 } = cluster;
  if (cluster.installation === 'compose') return await restoreAsPrinted(operator, h1, restoreOf(input));
  await restoreAndJoin(cluster, operator, h1, restoreWords(input, await stopForReceipts(operator, h2, h3)));
}

/** Lets hosts join that the restore has left out. */
export async function rejoin(operator: Operator, first: Host, ...hosts: Host[]): Promise<void> {
  for (const host of hosts)
    await expectSuccess(operator, host, `etcdkit member replace --copy-from ${first.name} --yes`);
}

/** Returns `NAME=URL` for each member, in the order of the names. */
export async function listMembers({ h1 }: Cluster): Promise<string[]> {
  const listing = await h1.run(`ctl member list -w simple | awk -F ', ' '{ print $3 "=" $4 }' | sort`);
  return listing.trim().split('\n');
}
