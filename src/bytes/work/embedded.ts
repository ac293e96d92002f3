/** Loads the parts that a single-file build carries inside: the code of workers, and native addons. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { getRawAsset } from 'node:sea';
import { Worker } from 'node:worker_threads';
import { onDispose } from '../closing.ts';

/** JSON object with the code of each worker by file name. Only `packaging/bundle.mjs` defines it. */
declare const EMBEDDED_WORKERS: string | undefined;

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
