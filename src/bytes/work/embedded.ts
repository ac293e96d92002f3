/** Loads the parts that a single-file build carries inside: the program, the code of workers, and native addons. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { getRawAsset, isSea } from 'node:sea';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { onDispose } from '../closing.ts';

/** JSON object with the code of each worker by file name. Only `scripts/bundle.mjs` defines it. */
declare const EMBEDDED_WORKERS: string | undefined;

/** URL of the program, relative to this file. The bundles define it. */
declare const PROGRAM_URL: string | undefined;

/** Returns the command that starts etcdkit again, without arguments. */
export function ownCommand(): string[] {
  const program = typeof PROGRAM_URL === 'string' ? PROGRAM_URL : '../../cli/main.js';
  return isSea() ? [process.execPath] : [process.execPath, fileURLToPath(new URL(program, import.meta.url))];
}

/** Starts a worker that does not inherit Node's command-line options, because some, such as `-e`, break its startup. */
export function spawnWorker(file: URL): Worker {
  const workers = JSON.parse(typeof EMBEDDED_WORKERS === 'string' ? EMBEDDED_WORKERS : '{}');
  const code = (workers as Record<string, string>)[basename(file.pathname)];
  return new Worker(code ?? file, { eval: code !== undefined, execArgv: [] });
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
