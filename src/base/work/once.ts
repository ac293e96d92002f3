/** Defers work that may not be needed. */

/** Returns a function that starts `run` at its first call, and gives every caller the same result. */
export function once<T>(run: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | undefined;
  return () => (result ??= run());
}
