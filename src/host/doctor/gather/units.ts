/** Asks systemd for the state of the units that run etcd, and reads their errors from the journal. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Host } from '../../host.ts';
import { quoteLogLine, readJournal } from '../../log.ts';
import { startTimeOf } from '../../processes.ts';
import { readProgramOutput } from '../../program-output.ts';

const RUNTIMES = ['containerd', 'crio', 'cri-docker'];
/** A unit in a crash loop is active for a moment after each start. */
const SETTLE_MS = 3000;
/** The kubelet repeats the error of a pod about every 15 s. */
const POD_ERROR_AGE_MS_MAX = 60_000;

/** An error of the program itself, and one of systemd. */
const PROGRAM_ERROR = /^[EF]\d{4} |^Error: |level=fatal|^(?:containerd|crio): /;
const UNIT_ERROR = /\.service: (?:Failed at step|Failed to|Main process exited|Control process exited)/;
const POD_ERROR = /"Error syncing pod, skipping" err="(.*)" pod="kube-system\/etcd-/;
const IMAGE_ERROR = /ImagePull|ErrImage|InvalidImageName|sandbox image/;

export interface InactiveUnit {
  name: string;
  hasFailed: boolean;
  /** Its last error, if it has failed. */
  error: string | undefined;
}

/** Returns the properties of a unit. They are empty without systemd. */
async function showUnit(name: string): Promise<Record<string, string | undefined>> {
  const args = ['show', '--property=LoadState,ActiveState,SubState,NRestarts,MainPID', '--', name];
  const text = await readProgramOutput('systemctl', args);
  return Object.fromEntries(text.split('\n').map((line) => line.split('=')));
}

async function readState(name: string): Promise<'active' | 'stopped' | 'failed' | undefined> {
  let unit = await showUnit(name);
  const ageMs = Date.now() - startTimeOf(Number(unit['MainPID']));
  if (Number(unit['NRestarts']) > 0 && ageMs < SETTLE_MS) {
    await sleep(SETTLE_MS - ageMs);
    unit = await showUnit(name);
  }
  if (unit['LoadState'] !== 'loaded' && unit['LoadState'] !== 'masked') return undefined;
  if (unit['ActiveState'] === 'failed' || unit['SubState']?.startsWith('auto-restart')) return 'failed';
  return unit['ActiveState'] === 'inactive' ? 'stopped' : 'active';
}

async function readUnitError({ root }: Host, name: string): Promise<string | undefined> {
  const lines = (await readJournal(root, name)).split('\n');
  // The errors of earlier runs are not the reason for this failure.
  const exitAt = lines.findLastIndex((line) => UNIT_ERROR.test(line));
  const startAt = lines.slice(0, exitAt).findLastIndex((line) => /^Start(?:ed|ing) /.test(line));
  const error =
    lines.slice(startAt + 1, exitAt).findLast((line) => PROGRAM_ERROR.test(line)) ?? lines[exitAt];
  return error && quoteLogLine(error);
}

/** Returns the units that etcd needs and that do not run, each before those that need it. */
export async function readInactiveUnits(host: Host): Promise<InactiveUnit[]> {
  const control = host.service?.control;
  // systemd knows nothing about the files below another root.
  if (!control || control.kind === 'container' || host.root.path !== '/') return [];
  const needs = control.kind === 'pod' ? [RUNTIMES, ['kubelet']] : [[control.unit]];
  const inactive: InactiveUnit[] = [];
  for (const names of needs) {
    const states = await Promise.all(names.map((name) => readState(name)));
    const at = states.findIndex((state) => state !== undefined);
    if (at < 0 || states.includes('active')) continue;
    const [name, hasFailed] = [names[at]!, states[at] === 'failed'];
    inactive.push({
      name,
      hasFailed,
      error: hasFailed ? await readUnitError(host, name) : undefined,
    });
  }
  return inactive;
}

/** Returns the kubelet's last error about the pod of etcd, if it concerns an image. */
export async function readImageError({ root }: Host): Promise<string | undefined> {
  if (root.path !== '/') return undefined;
  const lines = (await readJournal(root, 'kubelet', POD_ERROR_AGE_MS_MAX)).split('\n');
  const error = lines.flatMap((line) => POD_ERROR.exec(line)?.[1] ?? []).at(-1) ?? '';
  return IMAGE_ERROR.test(error) ? quoteLogLine(error.replaceAll('\\', '')) : undefined;
}
