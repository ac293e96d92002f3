/** A bbolt backend in a scratch directory, and a disk on which a test can pause commits. */
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Disk } from '../../../src/base/fs/disk.ts';
import { BoltBackend, type BoltOptions } from '../../../src/server/backend/bolt.ts';
import { latin1 } from '../../support/bolt-spec.ts';
import { contentOfFile } from '../../support/database-content.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { scratch } from '../../support/scratch.ts';
import { text } from '../database-builder.ts';

export const name = (i: number): string => String(i).padStart(6, '0');

export interface Made {
  backend: BoltBackend;
  path: string;
}

/** Creates a backend whose file is checked after the test. */
export async function made(
  t: TestContext,
  disk: Disk = hastyDisk(),
  options: BoltOptions = {},
): Promise<Made> {
  let check = async (): Promise<void> => {};
  // Hooks run in registration order, so this one runs before the directory is removed.
  t.after(() => check());
  const path = join(scratch(t), 'db');
  const backend = await BoltBackend.open(disk, path, { ...options, isNew: true });
  check = async () => {
    await backend.close().catch(() => {});
    contentOfFile(path);
  };
  return { backend, path };
}

export const valueOf = (backend: BoltBackend, bucket: string, key: string): string | undefined => {
  const value = backend.get(bucket, text(key));
  return value && latin1(value);
};
export const keysOf = (backend: BoltBackend, bucket: string): string[] =>
  Array.from(backend.scan(bucket), ({ key }) => latin1(key));
export const fill = (backend: BoltBackend, from: number, to: number, value = 'v'.repeat(100)): void => {
  for (let i = from; i < to; i++) backend.put('key', text(name(i)), text(value));
};

/** Blocks the syncs of a commit until the test releases them. */
export class Gate {
  readonly disk: Disk = { ...hastyDisk(), startDataSync: () => this.#reach() };
  #open: Array<() => void> = [];
  #reached: Array<() => void> = [];

  #reach(): Promise<void> {
    for (const tell of this.#reached.splice(0)) tell();
    return new Promise((resolve) => this.#open.push(resolve));
  }

  /** Resolves when a sync is blocked. */
  async reached(): Promise<void> {
    if (this.#open.length === 0) await new Promise<void>((resolve) => this.#reached.push(resolve));
  }

  let(): void {
    this.#open.shift()!();
  }

  /** Releases both syncs of one commit: data pages and meta page. */
  async letCommit(): Promise<void> {
    for (let i = 0; i < 2; i++) {
      await this.reached();
      this.let();
    }
  }
}
