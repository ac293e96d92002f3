/**
 * Reconstructs a process's file operations from its system calls, for third-party code that bypasses `Disk`. Needs
 * strace. Calls are ordered by completion. A write that overlaps another thread's sync counts as later than the sync,
 * which is the worse case.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { DiskCall } from '../support/faulty-disk.ts';

const CALLS = ['openat', 'write', 'pwrite64', 'lseek', 'ftruncate', 'fsync', 'fdatasync', 'close'].concat([
  ...['mkdir', 'rename', 'link', 'unlink', 'rmdir'],
]);
const BYTES_MAX = 1 << 26;
const LINE = /^(\d+) +(?:(\w+)\((.*)|<\.\.\. (\w+) resumed>(.*))$/s;

/** For a test's `skip` option. */
export const traceSkip: string | false =
  spawnSync('strace', ['-f', '-o', '/dev/null', 'true']).status !== 0 && 'needs strace';

/** Runs a Node script to completion and writes its system calls to `trace`. */
export function runTraced(trace: string, args: readonly string[]): void {
  const options = ['-f', '-xx', '-s', `${BYTES_MAX}`, '-e', `trace=${CALLS.join()}`, '-o', trace];
  const { status, stderr } = spawnSync('strace', [...options, process.execPath, ...args], {
    env: { ...process.env, UV_USE_IO_URING: '0' },
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`the traced run ended with ${status}: ${stderr}`);
}

interface Opened {
  path: string;
  at: number;
}

/**
 * Returns the operations under `root`. `onOther` receives writes to other files, with the number of preceding calls.
 */
export function tracedCalls(
  trace: string,
  root: string,
  onOther: (path: string, callCount: number) => void,
): DiskCall[] {
  const calls: DiskCall[] = [];
  const known = new Set<string>();
  const open = new Map<number, Opened>();
  const begun = new Map<string, string>();
  const add = (call: Omit<DiskCall, 'number'>): void => {
    if (call.path === root || call.path.startsWith(`${root}/`))
      calls.push({ number: calls.length + 1, ...call });
  };

  const take = (name: string, args: readonly string[], result: number): void => {
    const fd = Number(args[0]);
    const file = open.get(fd);
    const path = textOf(args[0]);
    switch (name) {
      case 'openat': {
        const opened = textOf(args[1]);
        open.set(result, { path: opened, at: 0 });
        if (/O_RDONLY/.test(args[2]!)) break;
        const isNew = !known.has(opened);
        known.add(opened);
        add({ operation: isNew ? 'create' : 'openForUpdate', path: opened, fd: result, mode: 0o644 });
        if (!isNew && /O_TRUNC/.test(args[2]!))
          add({ operation: 'truncate', path: opened, fd: result, sizeBytes: 0 });
        break;
      }
      case 'write':
      case 'pwrite64': {
        if (!file) break;
        const position = name === 'write' ? file.at : Number(args[3]);
        if (name === 'write') file.at += result;
        if (file.path.startsWith(`${root}/`))
          add({
            operation: 'write',
            path: file.path,
            fd,
            position,
            bytes: bytesOf(args[1]!).subarray(0, result),
          });
        else onOther(file.path, calls.length);
        break;
      }
      case 'lseek':
        if (file) file.at = result;
        break;
      case 'ftruncate':
        if (file) add({ operation: 'truncate', path: file.path, fd, sizeBytes: Number(args[1]) });
        break;
      case 'fsync':
      case 'fdatasync':
        if (file) add({ operation: known.has(file.path) ? 'sync' : 'syncDirectory', path: file.path, fd });
        break;
      case 'mkdir':
        add({ operation: 'makeDirectory', path, mode: 0o700 });
        break;
      case 'rename':
      case 'link': {
        const to = textOf(args[1]);
        for (const each of [...known].filter((one) => one === path || one.startsWith(`${path}/`))) {
          if (name === 'rename') known.delete(each);
          known.add(to + each.slice(path.length));
        }
        for (const each of open.values())
          if (each.path.startsWith(`${path}/`)) each.path = to + each.path.slice(path.length);
        add({ operation: name, path, to });
        break;
      }
      case 'unlink':
      case 'rmdir':
        known.delete(path);
        add({ operation: name === 'rmdir' ? 'removeDirectory' : 'remove', path });
        break;
      default:
        open.delete(fd);
    }
  };

  for (const line of readFileSync(trace, 'latin1').split('\n')) {
    const [, thread, name, rest = '', resumed, end = ''] = LINE.exec(line) ?? [];
    if (thread === undefined) continue;
    if (rest.endsWith('<unfinished ...>')) {
      begun.set(thread, rest.slice(0, -'<unfinished ...>'.length));
      continue;
    }
    const text = resumed === undefined ? rest : (begun.get(thread) ?? '') + end;
    const split = text.lastIndexOf(') ');
    const result = Number.parseInt(text.slice(text.indexOf('= ', split) + 2), 10);
    if (split >= 0 && result >= 0) take(name ?? resumed!, text.slice(0, split).split(', '), result);
  }
  return calls;
}

/** Decodes a quoted string. strace escapes every byte, as in `\x2f`, so it contains no commas. */
function bytesOf(quoted: string): Buffer {
  return Buffer.from(quoted.replace(/\\x|"/g, ''), 'hex');
}

const textOf = (quoted = ''): string => (quoted.startsWith('"') ? bytesOf(quoted).toString() : '');
