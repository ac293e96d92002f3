/** Reads the end of etcd's log, and splits it into the runs of the process. */
import { statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isFile } from '../base/fs/directory.ts';
import { openFile, readAt } from '../base/fs/source.ts';
import { ToolError } from '../errors.ts';
import { readContainerLog } from './docker.ts';
import { type Host, localPathIn, mountOf } from './host.ts';
import { readProgramOutput } from './program-output.ts';
import type { Root } from './root.ts';
import { settingList } from './settings/launch.ts';

const TAIL_BYTES = 4 << 20;
const JOURNAL_LINES = 5000;
const RUNS_READ = 3;
const ERROR_LENGTH_MAX = 400;

/** One start of etcd. */
export interface LoggedRun {
  /** Time of the start in milliseconds since 1970, or NaN if the log lacks it. */
  startedMs: number;
  /** Time from the start to the signal that stopped it. Undefined if the log lacks either, or has a fatal error. */
  stoppedAfterMs: number | undefined;
  /** The last fatal line, or else the last other one with an error. Secrets are removed. */
  lastError: string | undefined;
  /** Whether `lastError` has ended the run. */
  isFatal: boolean;
  /** Number of earlier starts of the pod's container. The kubelet keeps only the last logs. */
  restartCount?: number | undefined;
}

const START = /"msg":"Running: "|(?:^|etcdmain: )etcd Version: /;
const SIGNAL = /received signal; shutting down|received \w+ signal, shutting down/;
const FATAL =
  /"level":"(?:fatal|panic)"|level=fatal|failed to verify flags|result 'oom-kill'|code=killed, status=9\/KILL|^(?:panic:|fatal error:|flag provided|invalid (?:boolean )?value)| C \| /;
/** The server stops itself with this warning, as after a removal. All later errors follow from it. */
const SERVER_ERROR = /"msg":"server error"/;
/** Go repeats the message of this line, but not its error. */
const LOGGED_PANIC = /"level":"panic".*"error":"/;
/** The lines of systemd: a failure before etcd runs, any failed exit, a start that takes too long, and the end of a run. */
const UNIT_FAILURE =
  /^\S+\.service: (?:Failed at step|Failed to load|Control process exited|.* Refusing\.$)|^Dependency failed|unmet condition check/;
const UNIT_EXIT = /^\S+\.service: Main process exited/;
const UNIT_TIMEOUT = /^\S+\.service: start operation timed out/i;
const UNIT_END = /^\S+\.service: (?:Failed with result|Deactivated successfully|Succeeded)/;
const UNIT_LINE = /^(?:\S+\.service:|Starting|Started|Stopping|Stopped|Failed to start) /;
/** A sound etcd also warns of the mode of its directory, and of its storage version. */
const ERROR =
  /"level":"(?:error|warn)"(?!.*(?:check file permission|failed to update storage version|Failed to detect schema version)).*"error":"|db file is flocked|level=error| E \| /;

/** Returns the last runs, oldest first. The list is empty if there is no log. */
export async function readRuns(host: Host): Promise<LoggedRun[]> {
  try {
    const texts = await textsOf(host);
    const runs = texts.flatMap(({ text, restartCount }) =>
      splitRuns(text.split('\n').filter((line) => line !== '')).map((lines) => ({ lines, restartCount })),
    );
    return runs.slice(-RUNS_READ).map(({ lines, restartCount }) => ({ ...summaryOf(lines), restartCount }));
  } catch (error) {
    if (error instanceof ToolError) return [];
    throw error;
  }
}

/** Returns the existing files in `log-outputs`. */
function logFilesOf({ settings, view }: Host): string[] {
  return settingList(settings, 'log-outputs')
    .filter((output) => output.includes('/') && !/^(?:\/dev|\/proc|systemd|file:)\//.test(output))
    .filter((output) => view.mounts.length === 0 || mountOf(view, output))
    .map((output) => localPathIn(view, output))
    .filter(isFile);
}

/** Returns the end of a unit's journal, or an empty text. With `ageMs`, only the lines since then. */
export function readJournal(root: Root, unit: string, ageMs?: number): Promise<string> {
  const args = ['-u', unit, '-o', 'cat', '-n', `${JOURNAL_LINES}`, '--no-pager'];
  if (ageMs !== undefined) args.push(`--since=-${ageMs}ms`);
  if (root.path !== '/') args.push(`--root=${root.path}`);
  return readProgramOutput('journalctl', args, { maxBuffer: 16 * TAIL_BYTES });
}

async function textsOf(host: Host): Promise<Array<{ text: string; restartCount?: number }>> {
  const { log, root } = host;
  const [file] = logFilesOf(host);
  const tail = file && tailOf(file);
  if (tail) return [{ text: tail }];
  if (!log) return [];
  if ('containerId' in log) return [{ text: readContainerLog(log.engine, log.containerId, JOURNAL_LINES) }];
  if ('unit' in log) return [{ text: await readJournal(root, log.unit) }];
  const pods = root.list(log.podDirectory).filter((name) => name.startsWith('kube-system_etcd-'));
  const folders = pods.map((name) => join(log.podDirectory, name, 'etcd'));
  const logsIn = (folder: string): string[] =>
    root
      .list(folder)
      .filter((name) => /^\d+\.log$/.test(name))
      .sort((a, b) => Number.parseInt(a) - Number.parseInt(b))
      .map((name) => root.resolve(join(folder, name)))
      .filter(isFile);
  // A changed manifest gets a new directory.
  const timeOf = (paths: readonly string[]): number =>
    paths.length === 0 ? 0 : statSync(paths.at(-1)!).mtimeMs;
  const newest =
    folders
      .map(logsIn)
      .sort((a, b) => timeOf(a) - timeOf(b))
      .at(-1) ?? [];
  // Each line is `TIME STREAM F TEXT`. With P in place of F, the next line continues it.
  return newest.slice(-RUNS_READ).map((path) => ({
    restartCount: Number.parseInt(basename(path)),
    text: tailOf(path).replaceAll(/^\S+ std(?:out|err) (?:F |P (.*)\n)/gm, '$1'),
  }));
}

function tailOf(path: string): string {
  using source = openFile(path);
  const size = Math.min(source.size, TAIL_BYTES);
  return Buffer.from(readAt(source, source.size - size, size)).toString();
}

/** A run that fails early has no start line, and the start of a long one has left the end of the log. */
function splitRuns(lines: readonly string[]): string[][] {
  const starts = lines.flatMap((line, at) =>
    at === 0 || START.test(line) || UNIT_END.test(lines[at - 1]!) ? at : [],
  );
  const parts = starts.map((at, i) => lines.slice(at, starts[i + 1]));
  const hasStart = lines.some((line) => START.test(line));
  const signs = [START, FATAL, UNIT_FAILURE, UNIT_EXIT, ...(hasStart ? [] : [ERROR])];
  return parts.filter((part, at) =>
    at === 0 ? !hasStart || START.test(part[0]!) : part.some((line) => signs.some((sign) => sign.test(line))),
  );
}

function summaryOf(lines: readonly string[]): LoggedRun {
  const lastOf = (pattern: RegExp): string | undefined => lines.findLast((line) => pattern.test(line));
  const fatal = lastOf(SERVER_ERROR) ?? lastOf(LOGGED_PANIC) ?? lastOf(FATAL) ?? lastOf(UNIT_FAILURE);
  const timeout = lastOf(UNIT_TIMEOUT);
  const signalAt = lines.findIndex((line) => SIGNAL.test(line));
  const isStopped = START.test(lines[0]!) && signalAt >= 0 && fatal === undefined;
  // A shutdown logs errors of its own.
  const error =
    fatal ??
    timeout ??
    findLastWords(lines) ??
    lines
      .slice(0, signalAt < 0 ? undefined : signalAt + 1)
      .findLast((line) => ERROR.test(line) || SIGNAL.test(line)) ??
    lastOf(UNIT_EXIT);
  return {
    startedMs: START.test(lines[0]!) ? timeOfLine(lines[0]!) : Number.NaN,
    stoppedAfterMs: isStopped ? timeOfLine(lines[signalAt]!) - timeOfLine(lines[0]!) : undefined,
    lastError: error && quoteLogLine(error),
    isFatal: fatal !== undefined,
  };
}

/** Returns etcd's last line before an exit with an error. In the journal, the lines of etcd 3.4 have no level. */
function findLastWords(lines: readonly string[]): string | undefined {
  const exitAt = lines.findLastIndex((line) => UNIT_EXIT.test(line) && line.includes('code=exited'));
  const line = lines[exitAt - 1];
  return line === undefined || UNIT_LINE.test(line) ? undefined : line;
}

const timeOfLine = (line: string): number =>
  Date.parse(/\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z|[+-]\d\d:?\d\d)?/.exec(line)?.[0] ?? '');

/** Returns the message of a line, shortened and without secrets. */
export const quoteLogLine = (line: string): string =>
  withoutSecrets(messageOf(line)).slice(0, ERROR_LENGTH_MAX);

function messageOf(line: string): string {
  try {
    const { msg, error } = JSON.parse(line) as Record<string, string | undefined>;
    return [msg, error].filter(Boolean).join(': ');
  } catch {
    return line;
  }
}

function withoutSecrets(text: string): string {
  return text
    .replaceAll(/-----BEGIN.*|K10[\da-f]+::\S+/gs, '***')
    .replaceAll(/((?:token|password|secret)[\w-]*"?(?:=|":\s*))\S+/gi, '$1***')
    .replaceAll(/(invalid (?:boolean )?value )".*?"/g, '$1"***"')
    .replaceAll(/\/\/[^\s/]+@/g, '//***@')
    .replaceAll(/(https?:\/\/[^\s/"]+)\/[^\s"]{20,}/g, '$1/***');
}
