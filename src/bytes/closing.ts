/** Adapts resources to `using`. */

/** Adds a `Symbol.dispose` method that calls `close`, and returns the same object. */
export function closing<T extends { close(): void }>(resource: T): T & Disposable {
  return Object.assign(resource, { [Symbol.dispose]: () => resource.close() });
}
