/** Temporary directories that are removed after the test. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** The part of a test or suite context that `scratch` uses. */
interface Scope {
  after(run: () => void): void;
}

export function scratch(t: Scope): string {
  // The name is short, so that the directory can be a TMPDIR with a socket.
  const path = mkdtempSync(join(tmpdir(), 'test-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}
