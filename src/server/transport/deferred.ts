/** Placeholder methods that delay calls until the real handlers are available. */
import type { Methods } from './handler-types.ts';

/**
 * Returns handlers for `paths` that wait for `methods` and delegate to them. Calls fail if `methods` rejects. Once the
 * methods are available, a call reaches its handler synchronously.
 */
export function deferred(
  paths: { unary: readonly string[]; stream: readonly string[] },
  methods: Promise<readonly Methods[]>,
): Methods {
  let unary: Methods['unary'];
  const loaded = methods.then((all) => {
    unary = Object.fromEntries(all.flatMap((one) => Object.entries(one.unary ?? {})));
    return unary;
  });
  // Avoid an unhandled rejection if `methods` rejects while no call is waiting. Calls still receive the error.
  loaded.catch(() => {});
  return {
    unary: Object.fromEntries(
      paths.unary.map((path) => [
        path,
        (request, call) =>
          unary ? unary[path]!(request, call) : loaded.then((late) => late[path]!(request, call)),
      ]),
    ),
    stream: Object.fromEntries(
      paths.stream.map((path) => [
        path,
        async (stream) => {
          const handler = (await methods).find((one) => one.stream?.[path])!.stream![path]!;
          return handler(stream);
        },
      ]),
    ),
  };
}
