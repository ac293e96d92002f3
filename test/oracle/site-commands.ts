/** Runs commands in this process for the hosts of a site with the layout of kubeadm. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { DoctorResult, RestoreResult } from '../../src/index.ts';
import { type Node, Site } from './host-site.ts';
import { type CommandResult, runCommand } from '../support/command.ts';

export const KUBELET_POLL_MS = 50;

/** Runs a command for a host, beside a stand-in for its kubelet. */
async function runOn(node: Node, ...words: string[]): Promise<CommandResult> {
  const kubelet = setInterval(() => void node.syncPod(), KUBELET_POLL_MS);
  const result = await runCommand([...words, '--root', node.root], { directory: node.site.folder });
  clearInterval(kubelet);
  await node.syncPod();
  return result;
}

export const member = (node: Node, ...[verb = '', ...words]: string[]): Promise<CommandResult> =>
  runOn(node, 'member', verb, '--timeout=15s', '--yes', ...words);

export const diagnose = async (node: Node): Promise<DoctorResult> =>
  JSON.parse((await runOn(node, 'doctor', '--timeout=15s', '--json')).stdout);

export async function restore(
  node: Node,
  ...words: string[]
): Promise<RestoreResult & { commands: string[] }> {
  rmSync(join(node.site.folder, 'out'), { recursive: true, force: true });
  const { exitCode, stdout } = await runOn(node, 'restore', ...words, '--all-members=out', '--json');
  assert.equal(exitCode, 0, stdout);
  const result = JSON.parse(stdout) as RestoreResult;
  return { ...result, commands: result.steps.flatMap(({ commands }) => commands) };
}

export const assertDone = ({ exitCode, stderr }: CommandResult): void => assert.equal(exitCode, 0, stderr);

/** Starts a cluster. An install restarts the kubelet, which its stand-in does not need. */
export async function startSite(t: TestContext, flags?: Record<string, string>): Promise<Site> {
  const site = await Site.start(t, 'kubeadm', '3.6', flags);
  const { PATH } = process.env;
  writeFileSync(join(site.folder, 'systemctl'), '#!/bin/sh\n', { mode: 0o755 });
  process.env['PATH'] = `${site.folder}:${PATH}`;
  t.after(() => void (process.env['PATH'] = PATH));
  return site;
}
