/** Ends a child process together with the processes that it has started. */
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Time between SIGTERM and SIGKILL. */
const STOP_MS = 2000;
const POLL_MS = 10;

/** Sends SIGTERM to the child and its descendants, and later SIGKILL to those that are left. Waits for the child. */
export async function stopProcessTree(child: ChildProcess): Promise<void> {
  const { pid, exitCode, signalCode } = child;
  // Do not signal a process that has exited, because its pid may have been reused.
  if (pid === undefined || exitCode !== null || signalCode !== null) return;
  const exited = new Promise((resolve) => child.once('exit', resolve));
  let pids = [...haltTree(pid)];
  for (const target of pids) for (const signal of ['SIGTERM', 'SIGCONT'] as const) kill(target, signal);
  const deadline = performance.now() + STOP_MS;
  while (pids.length > 0 && performance.now() < deadline) {
    await sleep(POLL_MS);
    pids = pids.filter((target) => kill(target, 0));
  }
  for (const left of pids) for (const target of haltTree(left)) kill(target, 'SIGKILL');
  await exited;
}

/** Returns false if the process has exited, or may not be signalled. */
function kill(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}

/** Sends SIGSTOP to a process and its descendants, so that they cannot fork, and returns their pids. */
function haltTree(root: number): Set<number> {
  const halted = new Set<number>();
  const waiting = [root];
  for (let pid = waiting.pop(); pid !== undefined; pid = waiting.pop()) {
    if (halted.has(pid)) continue;
    kill(pid, 'SIGSTOP');
    halted.add(pid);
    waiting.push(...listChildPids(pid));
  }
  return halted;
}

/** Returns the pids of the children of a process. Returns an empty list on systems other than Linux. */
function listChildPids(pid: number): number[] {
  try {
    const text = readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').trim();
    return text === '' ? [] : text.split(' ').map(Number);
  } catch {
    return [];
  }
}
