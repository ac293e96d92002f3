/** Converts configured URLs to listen addresses. */
import { lstat, unlink } from 'node:fs/promises';
import { addressOf } from '../format/urls.ts';
import type { Listen } from './transport/port.ts';
import type { SecureLayer } from './transport/secure.ts';

/** An address in the form that Node's `listen` accepts. */
export type ListenTarget = { host: string; port: number } | { path: string };

/** Returns the address for a URL. As in etcd, localhost is always 127.0.0.1, regardless of the resolver. */
export function listenTarget(url: string): ListenTarget {
  const address = addressOf(url);
  if (address.kind === 'unix') return { path: address.path };
  return { host: address.host === 'localhost' ? '127.0.0.1' : address.host, port: address.port };
}

/**
 * Returns the listen addresses and, for each URL, the index of its address. As in etcd, an address given both with
 * and without TLS becomes one listener that accepts both.
 */
export function listenPlaces(
  urls: readonly string[],
  secure: SecureLayer | undefined,
): { places: Listen[]; indexes: number[] } {
  const places: Listen[] = [];
  const known = new Map<string, number>();
  const indexes = urls.map((url) => {
    const target = listenTarget(url);
    const layer = addressOf(url).isSecure ? secure : undefined;
    const key = JSON.stringify(target);
    const index = known.get(key) ?? places.push({ ...target, secure: layer }) - 1;
    const place = places[index]!;
    if (known.has(key) && place.secure !== layer)
      places[index] = { ...place, secure: place.secure ?? layer, isMixed: true };
    known.set(key, index);
    return index;
  });
  return { places, indexes };
}

/**
 * Removes a Unix socket left by a killed server, as etcd does before listening. If the path is not a socket, the file
 * is kept and the later attempt to listen fails.
 */
export async function removeStaleSocket(target: ListenTarget): Promise<void> {
  if (!('path' in target)) return;
  try {
    if ((await lstat(target.path)).isSocket()) await unlink(target.path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}
