/** Starts the program again, as a process or as a worker, and loads the addons inside the binary. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getAsset, getRawAsset, isSea } from 'node:sea';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { onDispose } from '../closing.ts';

/** Path of the file that started the bundle. The compiler's output does not define it. */
declare const BUNDLE_PATH: string | undefined;

/** The file that starts the program. */
export const PROGRAM_PATH =
  typeof BUNDLE_PATH === 'string'
    ? BUNDLE_PATH
    : fileURLToPath(new URL('../../cli/entry.js', import.meta.url));

export type WorkerName = 'sha256' | 'history' | 'damage' | 'password';

/** Returns the command that starts etcdkit again, without arguments. */
export function ownCommand(): string[] {
  return isSea() ? [process.execPath] : [process.execPath, PROGRAM_PATH];
}

/** Starts a worker that does not inherit Node's command-line options, because some, such as `-e`, break its startup. */
export function spawnWorker(name: WorkerName): Worker {
  const options = { workerData: name, execArgv: [] };
  if (!isSea()) return new Worker(PROGRAM_PATH, options);
  // Node starts a worker only from a file or from text. The binary is no such file, and may be unable to write one.
  return new Worker(getAsset('worker.cjs', 'utf8'), { ...options, eval: true });
}

/**
 * Returns the exports of an addon inside the binary. The dynamic loader needs a file, so this throws if the temporary
 * directory is read-only or mounted `noexec`. Also throws if the binary has no such addon.
 */
export function loadEmbeddedAddon(name: string): unknown {
  const bytes = new Uint8Array(getRawAsset(name) as ArrayBuffer);
  const folder = mkdtempSync(join(tmpdir(), 'etcdkit-addon-'));
  using _ = onDispose(() => rmSync(folder, { recursive: true, force: true }));
  const addon = { exports: {} };
  writeFileSync(join(folder, name), bytes);
  process.dlopen(addon, join(folder, name));
  return addon.exports;
}
