/** Reads etcd from the arguments and the environment of a running process. */
import { join, resolve } from 'node:path';
import { isDirectory } from '../../base/fs/directory.ts';
import { identityIfVisible } from '../../base/fs/open-file-holders.ts';
import { etcdDataDirOf, type Host, localPathIn, type ProcessView } from '../host.ts';
import { hasMemberOpen, listPids, readProcessFile, readProcessLink } from '../processes.ts';
import { Root } from '../root.ts';
import { type Launch, readLaunch, startsMember } from '../settings/launch.ts';
import { isEtcdProgram } from './unit.ts';

/** Returns the running members. */
export function readProcesses(root: Root): Host[] {
  return listPids(root.resolve('/proc')).flatMap((pid) => readMemberProcess(root, pid) ?? []);
}

/** Returns the member among the processes of a container. */
export const findContainerProcess = (id: string): number | undefined =>
  listPids().find((pid) => readProcessFile(`/proc/${pid}/cgroup`)?.includes(id) && readProcessLaunch(pid));

export type ProcessLaunch = Launch & { workingDirectory: string };

/** Returns undefined if the process is not a member, or its environment is hidden. */
export function readProcessLaunch(pid: number, source = `/proc/${pid}`): ProcessLaunch | undefined {
  const wordsIn = (name: string): string[] | undefined =>
    readProcessFile(`${source}/${name}`)?.split('\0').slice(0, -1);
  const words = wordsIn('cmdline') ?? [];
  // A program that holds several tools takes the name of one as its first argument.
  const at = words.slice(0, 2).findIndex(isEtcdProgram);
  const args = words.slice(at + 1);
  if (at < 0 || !startsMember(args) || (at > 0 && !hasMemberOpen(pid))) return undefined;
  const variables = wordsIn('environ');
  if (!variables) return undefined;
  const environment = Object.fromEntries(variables.map((word) => word.split(/=(.*)/s, 2))) as Record<
    string,
    string
  >;
  return { args, environment, workingDirectory: readProcessLink(`${source}/cwd`) ?? '/' };
}

/** Returns undefined if the process is not a member, or its environment is hidden. */
export function readMemberProcess(root: Root, pid: number): Host | undefined {
  const source = root.resolve(`/proc/${pid}`);
  const launch = readProcessLaunch(pid, source);
  if (!launch) return undefined;
  const { workingDirectory } = launch;
  const viewFor = (path: string): ProcessView => ({
    root: rootOf(root, source, resolve(workingDirectory, path)),
    workingDirectory,
    mounts: [],
  });
  const settings = readLaunch(launch, (file) => localPathIn(viewFor(file), file));
  const view = viewFor(etcdDataDirOf(settings));
  return {
    kind: 'process',
    root,
    source,
    settings,
    view,
    version: undefined,
    account: undefined,
    clients: [],
    service: undefined,
    log: undefined,
  };
}

/** A process in a container has a root of its own. One with private mounts can have another file at `path`. */
function rootOf(root: Root, source: string, path: string): Root {
  const own = `${source}/root/`;
  if (!isDirectory(own)) return root;
  const isShared = (one: string): boolean => {
    const [inner, outer] = [own, root.path].map((top) => identityIfVisible(join(top, one)));
    return inner?.dev === outer?.dev && inner?.ino === outer?.ino;
  };
  return isShared('/') && isShared(path) ? root : new Root(own);
}
