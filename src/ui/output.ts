/**
 * Writes data to stdout and everything else to stderr. Writes are synchronous, so nothing is lost at exit. If the
 * reader closes the pipe, as `head` does, further output is dropped, but the command still returns its normal exit
 * code. That does not apply to {@link writeData}.
 */
import { closeSync, writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { escapeControlsInLines } from '../base/text/go-text.ts';
import { render } from '../base/text/render.ts';
import { ToolError } from '../errors.ts';
import { wrapped } from './print/text.ts';

const STDIN = 0;
const STDOUT = 1;
const STDERR = 2;
/** Shortest and longest wait for a full pipe. A fast reader empties it within microseconds. */
const RETRY_MS_MIN = 0.01;
const RETRY_MS_MAX = 2;
/** Buffer size of {@link writeBuffered} in bytes. */
const GATHERED_MAX = 256 << 10;
/** Maximum number of UTF-8 bytes per UTF-16 code unit. */
const UNIT_BYTES_MAX = 3;
const SHORT_TEXT_MAX = 32;

const closed = new Set<number>();
/** Error codes of stdout that mean that its reader is gone. */
const readerGoneCodes = new Set<string | undefined>(['EPIPE']);
/** Descriptor that receives reports. */
let reportFd = STDOUT;
let beforeText = (): void => {};
let gathered = Buffer.alloc(0);
let gatheredSize = 0;
let receiver: Receiver | undefined;
let hasOutput = false;

// At exit, Node resets the modes of each terminal that is still open, and aborts if one of them is lost.
const terminals = [STDIN, STDOUT, STDERR].filter((fd) => isatty(fd));
process.on('exit', () => terminals.filter((fd) => !isatty(fd)).forEach((fd) => closeSync(fd)));

/** Function that takes the place of stdout (1) and stderr (2). The bytes are valid only during the call. */
type Receiver = (fd: number, bytes: Uint8Array) => void;

/** Passes the output of `run` to `receive`, so that a test can run a command without starting a process. */
export async function withOutputTo<T>(receive: Receiver, run: () => Promise<T>): Promise<T> {
  receiver = receive;
  hasOutput = false;
  try {
    return await run();
  } finally {
    receiver = undefined;
  }
}

/** Returns whether stdout (1) or stderr (2) leads to a terminal. */
export const isTerminalOutput = (fd: number): boolean => !receiver && isatty(fd);

/** Returns whether stdout has received anything, or has it in its buffer. */
export const hasWrittenOutput = (): boolean => hasOutput || gatheredSize > 0;

export function writeOut(part: string | Uint8Array): void {
  flush();
  beforeText();
  writeAll(reportFd, part);
}

/** Runs a command whose output file is stdout. Meanwhile, everything but {@link writeData} goes to stderr. */
export async function withStdoutReserved<T>(run: () => Promise<T>): Promise<T> {
  reportFd = STDERR;
  try {
    return await run();
  } finally {
    flush();
    reportFd = STDOUT;
  }
}

/** Writes a part of an output file to stdout. Throws `io.failed` if the reader has closed the pipe. */
export function writeData(bytes: Uint8Array): void {
  writeAll(STDOUT, bytes);
  if (closed.has(STDOUT))
    throw new ToolError('io.failed', 'stdout was closed before the output was complete');
}

/** Writes a report to stdout with control characters escaped. Stored data goes through {@link writeOut} instead. */
export function writeReport(text: string): void {
  writeOut(escapeControlsInLines(text));
}

/**
 * Adds a chunk to the stdout buffer. The unbuffered write functions flush this buffer first, so output stays in order.
 * Returns false once stdout is closed, so that the caller can stop.
 */
export function writeBuffered(part: string | Uint8Array): boolean {
  const isText = typeof part === 'string';
  const room = isText ? part.length * UNIT_BYTES_MAX : part.length;
  if (gatheredSize + room > GATHERED_MAX) flush();
  if (room > GATHERED_MAX) writeOut(part);
  else {
    if (gathered.length === 0) gathered = Buffer.allocUnsafeSlow(GATHERED_MAX);
    if (isText) gatherText(part);
    else {
      gathered.set(part, gatheredSize);
      gatheredSize += part.length;
    }
  }
  return !closed.has(reportFd);
}

function gatherText(text: string): void {
  let done = 0;
  // Many printers write a few characters at a time, and a loop copies those faster than a call into Node.
  if (text.length <= SHORT_TEXT_MAX) {
    for (; done < text.length && text.charCodeAt(done) < 0x80; done++)
      gathered[gatheredSize + done] = text.charCodeAt(done);
  }
  gatheredSize += done === text.length ? done : gathered.write(text, gatheredSize);
}

function flush(): void {
  if (gatheredSize === 0) return;
  const bytes = gathered.subarray(0, gatheredSize);
  gatheredSize = 0;
  writeOut(bytes);
}

/** Writes to stderr with control characters escaped, and without the passwords of URLs. */
export function writeError(text: string): void {
  flush();
  beforeText();
  writeAll(STDERR, escapeControlsInLines(render(text)));
}

/** Writes a message to stderr, wrapped. */
export function writeNotice(message: string): void {
  writeError(wrapped('', message, 2));
}

/** Writes the progress line to stderr without calling the {@link onBeforeText} hook. */
export function writeProgress(text: string): void {
  writeAll(STDERR, text);
}

/** Registers the function that clears the progress line. It is called before other output and when output ends. */
export function onBeforeText(hook: () => void): void {
  beforeText = hook;
}

/** Treats a lost terminal like a closed pipe. That is not the default, because a failing disk also reports EIO. */
export function ignoreLostTerminal(): void {
  readerGoneCodes.add('EIO');
}

/** Flushes buffered output and clears the progress line. */
export function endOutput(): void {
  flush();
  beforeText();
}

function writeAll(fd: number, part: string | Uint8Array): void {
  if (closed.has(fd)) return;
  hasOutput ||= fd === STDOUT && part.length > 0;
  let rest: Uint8Array = typeof part === 'string' ? Buffer.from(part) : part;
  if (receiver) return receiver(fd, rest);
  let waitMs = RETRY_MS_MIN;
  while (rest.length > 0) {
    try {
      rest = rest.subarray(writeSync(fd, rest));
      waitMs = RETRY_MS_MIN;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EAGAIN') {
        // The pipe is full. Node makes it non-blocking when yargs or a worker uses `process.stdout`.
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, waitMs);
        waitMs = Math.min(2 * waitMs, RETRY_MS_MAX);
        continue;
      }
      closed.add(fd);
      if (readerGoneCodes.has(code) || fd === STDERR) return;
      throw new ToolError('io.failed', `cannot write to stdout: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }
}
