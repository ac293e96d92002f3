/** Checks of addresses, ports, locks, and the services that run etcd. */
import { statSync } from 'node:fs';
import { dataDirOf } from '../../host.ts';
import type { LoggedRun } from '../../log.ts';
import { isSuspended } from '../../processes.ts';
import { type LocalCheck, warningIf } from './check.ts';

/** A run that a signal ends after a longer time was probably stopped on purpose. */
const SHORT_RUN_MS = 10 * 60_000;
/** The kubelet and systemd start etcd again within minutes, so an older run does not explain why it is down now. */
const RECENT_RUN_MS = 30 * 60_000;

export const checkAddresses: LocalCheck = ({ machine }) => {
  if (!machine?.unboundUrls.length) return undefined;
  const addresses = machine.addresses.filter((one) => !one.startsWith('fe80'));
  const lines = machine.unboundUrls.map((url) => `the address of ${url} is on no interface`);
  return { proof: [...lines, `this host has ${addresses.join(', ')}`] };
};

export const checkLock: LocalCheck = ({ machine, host, own }) => {
  const holders = own.peerAnswer?.members ? [] : (machine?.lockHolders ?? []);
  return {
    proof: holders.map(({ description }) => `${description} has locked member/snap/db in ${dataDirOf(host)}`),
  };
};

export const checkPorts: LocalCheck = ({ machine }) => {
  const visible = machine?.portHolders.filter(({ pid }) => pid !== undefined) ?? [];
  return { proof: visible.map(({ url, description }) => `${description} has the port of ${url}`) };
};

export const checkSuspension: LocalCheck = ({ machine, own }) =>
  machine?.pid !== undefined && !own.status && isSuspended(machine.pid)
    ? { proof: [`a signal such as SIGSTOP has stopped process ${machine.pid}, and it does not answer`] }
    : undefined;

/** The failure of etcd's own unit only follows from another cause. So does that of a kubelet without its runtime. */
export const checkFailedUnit: LocalCheck = ({ host, inactiveUnits: [unit] }) =>
  host.kind === 'kubeadm' && unit?.hasFailed
    ? { proof: [`the unit ${unit.name} has failed`, unit.error ?? 'its journal has no error'] }
    : undefined;

/** A container outlasts the kubelet. The decision table starts the units of an etcd that is down. */
export const checkStoppedUnit: LocalCheck = ({ host, isRunning, inactiveUnits: [unit] }) => {
  if (!isRunning || !unit || (unit.hasFailed && host.kind === 'kubeadm')) return undefined;
  const line = host.kind === 'systemd' ? `, so it has not started this etcd` : '';
  return { proof: [`the unit ${unit.name} is inactive${line}`] };
};

export const checkImage: LocalCheck = ({ imageError, inactiveUnits }) =>
  imageError === undefined || inactiveUnits.length > 0
    ? undefined
    : { proof: [`the kubelet logs: ${imageError}`] };

export const checkKills: LocalCheck = ({ runs, isRunning, host, nowMs, inactiveUnits }) => {
  // A unit that runs again, or that stays stopped, was probably restarted by an operator.
  const isPod = host.kind === 'kubeadm';
  if ((isRunning && !isPod) || inactiveUnits.some(({ hasFailed }) => !hasFailed)) return undefined;
  // The kubelet keeps only two logs, and stops etcd whenever the manifest is edited or moved.
  const count = isPod ? 2 : 3;
  const sinceMs = Math.max(nowMs - RECENT_RUN_MS, isPod ? statSync(host.source).ctimeMs : 0);
  const isKilled = ({ startedMs, stoppedAfterMs = Infinity }: LoggedRun): boolean =>
    startedMs > sinceMs && stoppedAfterMs < SHORT_RUN_MS;
  const last = (isRunning ? runs.slice(0, -1) : runs).slice(-count);
  const hasRepeated = last.length === count || (last[0]?.restartCount ?? 0) >= count;
  if (!hasRepeated || !last.every(isKilled)) return undefined;
  const times = last.map(({ stoppedAfterMs }) => `${Math.round(stoppedAfterMs! / 1000)} s`).join(', ');
  return {
    proof: [`in its log, the last runs end with a signal and no error, after ${times}`],
    level: warningIf(isRunning),
  };
};
