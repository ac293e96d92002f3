/**
 * Checks the SHA-256 of a backup beside the work of its reader. The pages have no checksums, so no other check detects a
 * changed value.
 */
import { once } from 'node:events';
import type { Source } from '../base/fs/source.ts';
import { type PendingDigest, startSha256 } from '../base/hash/sha256.ts';
import { Pacer } from '../base/work/pacer.ts';
import { findingOf, type FindingSink, ToolError } from '../errors.ts';
import { checkDigest } from '../format/backup/trailer.ts';
import type { Database } from './database.ts';

type HashedFile = Pick<Database<Source>, 'path' | 'source' | 'contentSize' | 'trailer'> &
  Partial<Pick<Database<Source>, 'endDamage'>>;

/** A check that runs until it is disposed of. Each method waits for the hash, and throws `interrupted` on an abort. */
export class DigestCheck implements Disposable {
  readonly #file: HashedFile;
  readonly #pending: PendingDigest | undefined;

  /** Starts hashing. A file without a SHA-256 passes the check. */
  constructor(file: HashedFile, { isGrowing = false } = {}) {
    this.#file = file;
    this.#pending = file.trailer && startSha256({ path: file.path, length: file.contentSize, isGrowing });
  }

  /** Throws `backup.digest` if the content has changed, and an `io.` error if a part is unreadable. */
  async assertGood(signal?: AbortSignal): Promise<void> {
    if (!this.#pending) return;
    const { source, contentSize, trailer } = this.#file;
    const computed = await waitUnlessAborted(this.#pending.result, signal);
    checkDigest(source, { databaseSize: contentSize, digest: trailer! }, computed);
  }

  /** Like {@link assertGood}, but returns false for a mismatch. */
  async matches(signal?: AbortSignal): Promise<boolean> {
    try {
      await this.assertGood(signal);
      return true;
    } catch (error) {
      if (error instanceof ToolError && error.code === 'backup.digest') return false;
      throw error;
    }
  }

  /** Reports a mismatch, an unreadable part or a cut SHA-256, for a caller that shows its answer anyway. */
  async report(sink: FindingSink, signal?: AbortSignal): Promise<void> {
    const { trailer, endDamage } = this.#file;
    if (!trailer && endDamage) sink(endDamage);
    try {
      await this.assertGood(signal);
    } catch (error) {
      if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
      sink(findingOf(error));
    }
  }

  [Symbol.dispose](): void {
    this.#pending?.cancel();
  }
}

/** A result that is already there wins over an abort. */
export async function waitUnlessAborted<T>(result: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (!signal) return await result;
  const waiting = new AbortController();
  const aborted = signal.aborted ? Promise.resolve() : once(signal, 'abort', { signal: waiting.signal });
  const interrupted = aborted.then(() => {
    new Pacer({ signal }).check();
    return result;
  });
  try {
    return await Promise.race([result, interrupted]);
  } finally {
    waiting.abort();
  }
}
