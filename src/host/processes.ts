/** Reads processes and TCP sockets from Linux's `/proc`. A process that has ended or is hidden counts as absent. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { SocketAddress } from 'node:net';
import { endianness, uptime } from 'node:os';

export interface SocketEnd {
  /** An IPv4 address, also if the socket maps it to IPv6, or an IPv6 address. */
  host: string;
  port: number;
}

export interface TcpSocket {
  local: SocketEnd;
  remote: SocketEnd;
  isListening: boolean;
  /** The visible processes that have it open. A child inherits the sockets of its parent. */
  pids: number[];
}

const LISTEN_STATE = '0A';
/** Index of `starttime` in `/proc/PID/stat`, counted after the name of the program. */
const START_FIELD = 19;

function orNothing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export const readProcessFile = (path: string): string | undefined =>
  orNothing(() => readFileSync(path, 'utf8'));
export const readProcessLink = (path: string): string | undefined => orNothing(() => readlinkSync(path));

/** Returns the pids in a directory such as `/proc`. */
export function listPids(proc = '/proc'): number[] {
  const names = orNothing(() => readdirSync(proc)) ?? [];
  return names.filter((name) => /^\d+$/.test(name)).map(Number);
}

/** Returns the open descriptors of a process. A target is a path, or a name such as `socket:[123]`. */
export function listOpenFiles(pid: number): Array<{ link: string; target: string }> {
  const names = orNothing(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
  return names.flatMap((name) => {
    const link = `/proc/${pid}/fd/${name}`;
    const target = readProcessLink(link);
    return target === undefined ? [] : { link, target };
  });
}

/** Returns whether a process has the database of any member open. */
export const hasMemberOpen = (pid: number): boolean =>
  listOpenFiles(pid).some(({ target }) => target.includes('/snap/db'));

/** Returns a name such as `process 412 (nginx)`. The arguments are left out, because they can hold secrets. */
export function describeProcess(pid: number | undefined): string {
  const name = pid === undefined ? undefined : readProcessFile(`/proc/${pid}/comm`)?.trim();
  return name === undefined ? 'another process' : `process ${pid} (${name})`;
}

/** Returns the start of a process in milliseconds since 1970, or NaN. The kernel counts it in hundredths of a second. */
export function startTimeOf(pid: number): number {
  const fields = readProcessFile(`/proc/${pid}/stat`)?.split(') ').at(-1)!.split(' ');
  return Date.now() - uptime() * 1000 + Number(fields?.[START_FIELD]) * 10;
}

/** Returns whether a signal such as SIGSTOP has suspended a process. */
export const isSuspended = (pid: number): boolean =>
  /^State:\s+T/m.test(readProcessFile(`/proc/${pid}/status`) ?? '');

/** Returns the other end of a connection within this host. Connections to different servers can share a local port. */
export function findFarSocket(near: TcpSocket, sockets: readonly TcpSocket[]): TcpSocket | undefined {
  const isSame = (a: SocketEnd, b: SocketEnd): boolean => a.host === b.host && a.port === b.port;
  return sockets.find(({ local, remote }) => isSame(local, near.remote) && isSame(remote, near.local));
}

/** Returns the sockets of this network namespace, or undefined if the system does not list them. */
export function listSockets(): TcpSocket[] | undefined {
  const [four, six = ''] = ['tcp', 'tcp6'].map((name) => readProcessFile(`/proc/net/${name}`));
  if (four === undefined) return undefined;
  const rows = `${four}${six}`.split('\n').map((line) => line.trim().split(/\s+/));
  const owners = readSocketOwners();
  return rows
    .filter(([number = '']) => number.endsWith(':'))
    .map((row) => ({
      local: endOf(row[1]!),
      remote: endOf(row[2]!),
      isListening: row[3] === LISTEN_STATE,
      pids: [...(owners.get(`socket:[${row[9]}]`) ?? [])],
    }));
}

/** Parses `0100007F:094B`. The address consists of 32-bit words in the byte order of the machine. */
function endOf(text: string): SocketEnd {
  const [digits = '', port = ''] = text.split(':');
  const bytes = Buffer.from(digits, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  const hex = bytes.toString('hex');
  const isFour = bytes.length === 4 || /^0{20}ffff/.test(hex);
  const host = isFour
    ? bytes.subarray(-4).join('.')
    : new SocketAddress({ address: hex.match(/.{4}/g)!.join(':'), family: 'ipv6' }).address;
  return { host, port: Number.parseInt(port, 16) };
}

/** Returns the visible pids for each link such as `socket:[123]`. */
function readSocketOwners(): Map<string, Set<number>> {
  const owners = new Map<string, Set<number>>();
  for (const pid of listPids())
    for (const { target } of listOpenFiles(pid))
      if (target.startsWith('socket:[')) owners.getOrInsert(target, new Set()).add(pid);
  return owners;
}
