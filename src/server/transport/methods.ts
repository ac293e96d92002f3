/** Maps method paths to handlers. */
import type { Methods, StreamHandler, UnaryHandler } from './handler-types.ts';

export type Method = { isWaiting: boolean } & (
  | { unary: UnaryHandler; stream?: undefined }
  | { unary?: undefined; stream: StreamHandler }
);

/** All methods of a server, by path. */
export type MethodTable = ReadonlyMap<string, Method>;

/** Builds the table. `waiting` lists the methods that may wait indefinitely, whose calls a shutdown ends at once. */
export function methodTable(services: readonly Methods[], waiting: readonly string[] = []): MethodTable {
  const table = new Map<string, Method>();
  for (const service of services) {
    for (const [path, unary] of Object.entries(service.unary ?? {}))
      table.set(path, { unary, isWaiting: waiting.includes(path) });
    for (const [path, stream] of Object.entries(service.stream ?? {}))
      table.set(path, { stream, isWaiting: waiting.includes(path) });
  }
  return table;
}
