/**
 * Adapts resources to `using`. A file that is being written is closed in `finally` instead: on a failing disk its close
 * fails too, and `using` would wrap both errors in one that is not a `ToolError`.
 */

/** Adds a `Symbol.dispose` method that calls `close`, and returns the same object. */
export function closing<T extends { close(): void }>(resource: T): T & Disposable {
  return Object.assign(resource, { [Symbol.dispose]: () => resource.close() });
}

/** Returns a list that disposes of its items when it is disposed of. */
export function disposableList<T extends Disposable>(...items: T[]): T[] & Disposable {
  return Object.assign(items, { [Symbol.dispose]: () => items.forEach((item) => item[Symbol.dispose]()) });
}

/** Returns a value for `using` that calls `release` at the end of the scope. */
export function onDispose(release: () => void): Disposable {
  return { [Symbol.dispose]: release };
}

/** Like {@link onDispose}, for `await using`. */
export function onAsyncDispose(release: () => Promise<void>): AsyncDisposable {
  return { [Symbol.asyncDispose]: release };
}
