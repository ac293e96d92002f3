/** Shows through the kernel's sockets which process an endpoint leads to. etcd's default ids are equal everywhere. */
import { lookup } from 'node:dns/promises';
import { isAbsolute } from 'node:path';
import { isSameFile } from '../base/fs/open-file-holders.ts';
import { addressOf } from '../format/urls.ts';
import { isUnspecified, listInterfaces } from './machine.ts';
import { listOpenFiles, listSockets, readProcessFile, type SocketEnd } from './processes.ts';

/** Returns whether only that process can receive a connection from here. Returns false if that is hidden. */
export async function leadsToProcess(endpoint: string, pid: number): Promise<boolean> {
  const address = addressOf(endpoint);
  return address.kind === 'tcp' ? await ownsPort(pid, address) : ownsSocketFile(pid, address.path);
}

async function ownsPort(pid: number, { host, port }: SocketEnd): Promise<boolean> {
  const addresses = (await lookup(host, { all: true }).catch(() => [])).map(({ address }) => address);
  if (addresses.length === 0 || !addresses.every(isLocal)) return false;
  const listeners = (listSockets() ?? [])
    .filter(({ isListening, local }) => isListening && local.port === port)
    .filter(({ local }) => isUnspecified(local.host) || addresses.includes(local.host));
  return listeners.length > 0 && listeners.every(({ pids }) => pids.includes(pid));
}

const isLocal = (address: string): boolean =>
  address.startsWith('127.') || address === '::1' || listInterfaces().some((one) => one.address === address);

/** The same path can be another file in a container. A second listener can also have replaced the file. */
function ownsSocketFile(pid: number, path: string): boolean {
  if (!isSameFile(path, `/proc/${pid}/${isAbsolute(path) ? 'root' : 'cwd'}/${path}`)) return false;
  const table = readProcessFile(`/proc/${pid}/net/unix`) ?? '';
  // The columns are the flags of a listener, the type, the state, the inode and the path.
  const listeners = [...table.matchAll(/ 00010000 \w+ \w+ +(\d+) (.+)/g)].filter((row) => row[2] === path);
  const open = new Set(listOpenFiles(pid).map(({ target }) => target));
  return listeners.length > 0 && listeners.every(([, inode]) => open.has(`socket:[${inode}]`));
}
