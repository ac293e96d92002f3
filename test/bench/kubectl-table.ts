/** The table `kubectl`: the first answer of `k8s serve` beside `verify`, and then lists of Pods. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { parse as parseYaml } from 'yaml';
import { itemsAt, textAt } from '../../src/format/kube/members.ts';
import type { JsonObject } from '../../src/format/proto/json-ids.ts';
import { makeKubernetesBackup } from '../oracle/bench-database.ts';
import { cacheFolder } from '../oracle/cache.ts';
import { projectRoot } from '../support/project.ts';
import { measure, type Measurement, median } from './measure.ts';
import { cpuSeconds, memory } from './server-process.ts';

const PROGRAM = join(projectRoot(), 'bin', 'etcdkit.js');
const AS_TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io';
/** kubectl's default `--chunk-size`. */
const PAGE_LENGTH = 500;
const NAMESPACE = 'namespace-7';

const TABLE_HEAD = `| job | wall, s | target | CPU, s | peak so far, MB |
|---|--:|---|--:|--:|`;

interface Step extends Measurement {
  name: string;
  target: string;
}

/** Sends a GET request. Throws on a failure or a warning, which would mean that objects were skipped. */
type Read = (path: string) => Promise<JsonObject>;

/** Returns the backup, which real etcd creates once in the oracle's cache. */
export async function kubernetesBackup(megabytes: number): Promise<string> {
  const path = join(cacheFolder(), `bench-kubernetes-${megabytes}.db`);
  if (!existsSync(path)) await makeKubernetesBackup(path, { sizeBytes: megabytes * 1e6 });
  return path;
}

/** Runs `verify` and `k8s serve` alternately. Returns the median times and the highest peaks as a table. */
export async function kubectlTable(
  backup: string,
  { runs, setCache }: { runs: number; setCache: (path: string) => void },
): Promise<string> {
  const steps: Step[] = [];
  for (let run = 0; run < runs; run++) {
    setCache(backup);
    const verify = measure({ label: 'verify', file: process.execPath, args: [PROGRAM, 'verify', backup] });
    setCache(backup);
    steps.push({ name: 'verify', target: '', ...verify }, ...(await measureServer(backup)));
  }
  const names = new Set(steps.map(({ name }) => name));
  const rows = [...names].map((name) => formatRow(steps.filter((step) => step.name === name)));
  return [TABLE_HEAD, ...rows].join('\n');
}

function formatRow(runs: readonly Step[]): string {
  const { name, target } = runs[0]!;
  const wall = median(runs.map((run) => run.wallSeconds)).toFixed(2);
  const cpu = median(runs.map((run) => run.cpuSeconds)).toFixed(2);
  const peak = (Math.max(...runs.map((run) => run.peakBytes ?? Number.NaN)) / 1e6).toFixed(0);
  return `| ${[name, wall, target, cpu, peak].join(' | ')} |`;
}

/** Measures the steps of one server. Each begins where the previous one ends, and counts only the server's CPU time. */
async function measureServer(backup: string): Promise<Step[]> {
  let before = { timeMs: performance.now(), cpuSeconds: 0 };
  const child = spawn(process.execPath, [PROGRAM, 'k8s', 'serve', backup], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const exited = once(child, 'exit');
  const endStep = (name: string, target = ''): Step => {
    const now = { timeMs: performance.now(), cpuSeconds: cpuSeconds(child.pid!) };
    const wallSeconds = (now.timeMs - before.timeMs) / 1000;
    const used = { wallSeconds, cpuSeconds: now.cpuSeconds - before.cpuSeconds };
    before = now;
    return { name, target, ...used, peakBytes: memory(child.pid!).peakBytes };
  };
  try {
    const read = connect(await readKubeconfigPath(child.stdout));
    await read('/api/v1');
    const first = endStep('k8s serve, from its start to the first answer', '≤ verify');
    const someCount = await countRows(read, `/api/v1/namespaces/${NAMESPACE}/pods`);
    const some = endStep(`then the ${someCount} Pods of a namespace`, '< 1');
    const allCount = await countRows(read, '/api/v1/pods');
    return [first, some, endStep(`then all ${allCount} Pods`)];
  } finally {
    child.kill();
    await exited;
  }
}

async function readKubeconfigPath(stdout: Readable): Promise<string> {
  for await (const line of createInterface(stdout)) return line.replace(/^export KUBECONFIG='?|'$/g, '');
  throw new TypeError('k8s serve ended before it printed a kubeconfig; run it by hand to see the error');
}

function connect(kubeconfigPath: string): Read {
  const kubeconfig = parseYaml(readFileSync(kubeconfigPath, 'utf8')) as JsonObject;
  const [cluster] = itemsAt(kubeconfig, 'clusters');
  const [user] = itemsAt(kubeconfig, 'users');
  const options = {
    ca: Buffer.from(textAt(cluster, 'cluster.certificate-authority-data'), 'base64'),
    headers: { authorization: `Bearer ${textAt(user, 'user.token')}`, accept: AS_TABLE },
  };
  return async (path) => {
    const request = get(textAt(cluster, 'cluster.server') + path, options);
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const { statusCode, headers } = response;
    if (statusCode !== 200 || headers.warning !== undefined)
      throw new TypeError(`${path} was answered with ${statusCode} ${headers.warning ?? ''}`);
    return (await json(response)) as JsonObject;
  };
}

/** Reads a list as a Table, in pages as kubectl does. */
async function countRows(read: Read, path: string): Promise<number> {
  let [count, next] = [0, ''];
  do {
    const page = await read(`${path}?limit=${PAGE_LENGTH}&continue=${next}`);
    count += itemsAt(page, 'rows').length;
    next = textAt(page, 'metadata.continue');
  } while (next !== '');
  return count;
}
