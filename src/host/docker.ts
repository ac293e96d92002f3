/** Asks the Docker engine of this machine, through its own command. */
import { spawnSync } from 'node:child_process';
import { listPids, readProcessFile } from './processes.ts';

const TIMEOUT_MS = 20_000;
const OUTPUT_BYTES_MAX = 256 << 20;

/** The fields of `docker inspect` that concern etcd. */
export interface DockerContainer {
  Id: string;
  Name: string;
  /** The program, and its arguments. */
  Path: string;
  Args: string[] | null;
  HostsPath: string;
  State: { Status: string; Pid: number; ExitCode: number };
  Config: {
    Image: string;
    Hostname: string;
    User: string;
    WorkingDir: string;
    Env: string[] | null;
    Labels: Record<string, string> | null;
  };
  HostConfig: {
    NetworkMode: string;
    AutoRemove: boolean;
    RestartPolicy: { Name: string; MaximumRetryCount: number };
    GroupAdd: string[] | null;
    ExtraHosts: string[] | null;
  };
  Mounts: Array<{ Type: string; Name?: string; Source: string; Destination: string; RW: boolean }>;
  /** The layers of the storage driver overlay2. Other drivers show none. */
  GraphDriver?: { Data: { UpperDir?: string; LowerDir?: string } | null };
  NetworkSettings: { Networks: Record<string, DockerEndpoint> | null };
}

/** The place of a container in one network. A stopped container has no `IPAddress`. */
export interface DockerEndpoint {
  IPAddress: string;
  IPAMConfig: { IPv4Address?: string } | null;
  Aliases: string[] | null;
  DNSNames?: string[] | null;
}

export interface DockerVolume {
  Name: string;
  Driver: string;
  Options: { type?: string; o?: string; device?: string } | null;
}

/** Returns the variables for `docker`. The context of the user can select the engine of another machine. */
export const dockerEnvironment = (): NodeJS.ProcessEnv => ({
  ...process.env,
  DOCKER_HOST: 'unix:///var/run/docker.sock',
  DOCKER_CONTEXT: undefined,
  DOCKER_TLS_VERIFY: undefined,
});

/** Returns empty texts if the command is missing, or may not use the engine. */
function askDocker(args: readonly string[]): { stdout: string; stderr: string } {
  const limits = { timeout: TIMEOUT_MS, killSignal: 'SIGKILL', maxBuffer: OUTPUT_BYTES_MAX } as const;
  const { stdout, stderr, error, signal } = spawnSync('docker', args, {
    ...limits,
    env: dockerEnvironment(),
    encoding: 'utf8',
  });
  // A hangup reaches the whole process group, and the missing answer would mean that there is no container.
  if (signal === 'SIGHUP') return askDocker(args);
  return error ? { stdout: '', stderr: '' } : { stdout, stderr };
}

/** An object that was removed meanwhile is left out. */
function inspect<T>(kind: 'container' | 'volume', names: readonly string[]): T[] {
  return names.length === 0 ? [] : (JSON.parse(askDocker([kind, 'inspect', ...names]).stdout || '[]') as T[]);
}

/** Returns all containers. It asks only a running engine, because a call of its socket would start it. */
export function inspectContainers(): DockerContainer[] {
  if (!listPids().some((pid) => readProcessFile(`/proc/${pid}/comm`) === 'dockerd\n')) return [];
  return inspect('container', askDocker(['ps', '--all', '--quiet']).stdout.match(/\w+/g) ?? []);
}

export const inspectVolumes = (names: readonly string[]): DockerVolume[] => inspect('volume', names);

/** Returns the last lines of a container's log. etcd writes to stderr, so that comes last. */
export function readContainerLog(id: string, lineCount: number): string {
  const { stdout, stderr } = askDocker(['logs', '--tail', String(lineCount), id]);
  return stdout + stderr;
}
