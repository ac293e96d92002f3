/**
 * Resolves host names within a deadline. A call of getaddrinfo cannot be cancelled, and keeps the process alive for as
 * long as the DNS servers are silent. `getent` uses the same sources, and can be killed.
 */
import { execFile } from 'node:child_process';
import { lookup } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';

/** Exit status of getent for an unknown name. */
const NOT_FOUND = 2;

/** Returns a `lookup` for sockets, which resolves each name once. It fails with the codes of `dns.lookup`. */
export function createLookup(timeoutMs: number): LookupFunction {
  const known = new Map<string, Promise<string[]>>();
  return (name, { all }, done) => {
    const pending = known.get(name) ?? resolveName(name, timeoutMs);
    known.set(name, pending);
    pending.then(
      (addresses) => {
        const found = addresses.map((address) => ({ address, family: isIP(address) }));
        done(null, all ? found : found[0]!.address, found[0]!.family);
      },
      (error: NodeJS.ErrnoException) => done(error, []),
    );
  };
}

function resolveName(name: string, timeoutMs: number): Promise<string[]> {
  return new Promise((resolve, reject) => {
    execFile(
      'getent',
      ['ahosts', '--', name],
      { timeout: timeoutMs, killSignal: 'SIGKILL' },
      (error, stdout) => {
        const addresses = stdout.match(/^[\da-f.:]+(?= +STREAM)/gm);
        if (addresses) resolve([...addresses]);
        else if (error?.killed || error?.code === NOT_FOUND)
          reject(Object.assign(error, { code: error.killed ? 'EAI_AGAIN' : 'ENOTFOUND' }));
        // The host has no getent of glibc.
        else resolve(lookup(name, { all: true }).then((found) => found.map(({ address }) => address)));
      },
    );
  });
}
