/** Asks the container engines of this machine, through their own commands. podman answers in Docker's format. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { listPids, readProcessFile } from './processes.ts';

const TIMEOUT_MS = 20_000;
const OUTPUT_BYTES_MAX = 256 << 20;

export const CONTAINER_ENGINES = ['docker', 'podman'] as const;
export type ContainerEngine = (typeof CONTAINER_ENGINES)[number];

/** Whether an engine is in use. A call would start Docker through its socket, and would create podman's storage. */
const IS_IN_USE: Record<ContainerEngine, () => boolean> = {
  docker: () => listPids().some((pid) => readProcessFile(`/proc/${pid}/comm`) === 'dockerd\n'),
  podman: () =>
    process.getuid?.() === 0 && ['/run/libpod', '/var/lib/containers/storage/libpod'].some(existsSync),
};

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

/** Returns the variables for the engines. The context of the user can select the engine of another machine. */
export const dockerEnvironment = (): NodeJS.ProcessEnv => ({
  ...process.env,
  DOCKER_HOST: 'unix:///var/run/docker.sock',
  DOCKER_CONTEXT: undefined,
  DOCKER_TLS_VERIFY: undefined,
  CONTAINER_HOST: undefined,
  CONTAINER_CONNECTION: undefined,
});

/** Returns empty texts if the command is missing, or may not use the engine. */
function ask(engine: ContainerEngine, args: readonly string[]): { stdout: string; stderr: string } {
  const limits = { timeout: TIMEOUT_MS, killSignal: 'SIGKILL', maxBuffer: OUTPUT_BYTES_MAX } as const;
  const { stdout, stderr, error, signal } = spawnSync(engine, args, {
    ...limits,
    env: dockerEnvironment(),
    encoding: 'utf8',
  });
  // A hangup reaches the whole process group, and the missing answer would mean that there is no container.
  if (signal === 'SIGHUP') return ask(engine, args);
  return error ? { stdout: '', stderr: '' } : { stdout, stderr };
}

/** An object that was removed meanwhile is left out. */
function inspect<T>(engine: ContainerEngine, kind: 'container' | 'volume', names: readonly string[]): T[] {
  return names.length === 0
    ? []
    : (JSON.parse(ask(engine, [kind, 'inspect', ...names]).stdout || '[]') as T[]);
}

/** Returns all containers of an engine. */
export function inspectContainers(engine: ContainerEngine): DockerContainer[] {
  if (!IS_IN_USE[engine]()) return [];
  return inspect(engine, 'container', ask(engine, ['ps', '--all', '--quiet']).stdout.match(/\w+/g) ?? []);
}

export const inspectVolumes = (engine: ContainerEngine, names: readonly string[]): DockerVolume[] =>
  inspect(engine, 'volume', names);

/** Returns the last lines of a container's log. etcd writes to stderr, so that comes last. */
export function readContainerLog(engine: ContainerEngine, id: string, lineCount: number): string {
  const { stdout, stderr } = ask(engine, ['logs', '--tail', String(lineCount), id]);
  return stdout + stderr;
}
