/**
 * Resolves host names within a deadline. A call of getaddrinfo cannot be cancelled, and keeps the process alive for as
 * long as the DNS servers are silent. `getent` uses the same sources, and can be killed.
 */
import { execFile } from 'node:child_process';
import { lookup } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';
import type { ChannelOptions } from './endpoint.ts';

/** Exit status of getent for an unknown name. */
const NOT_FOUND = 2;

/** A failure with the code and the message of `dns.lookup`. */
class LookupError extends Error {
  readonly code: string;

  constructor(code: string, name: string, call = 'getaddrinfo') {
    super(`${call} ${code} ${name}`);
    this.code = code;
  }
}

/** Returns a `lookup` for sockets, which resolves each name once. It fails with the codes of `dns.lookup`. */
export function createLookup(timeoutMs: number, signal?: AbortSignal): LookupFunction {
  const known = new Map<string, Promise<string[]>>();
  return (name, { all }, done) => {
    const pending = known.get(name) ?? resolveName(name, timeoutMs, signal);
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

/**
 * Returns the options with which a socket reaches a host at the address in `connectTo`. TLS still checks the original
 * host. An empty address refuses the connection.
 */
export function redirectionOf(
  host: string,
  connectTo: ReadonlyMap<string, string> | undefined,
): Pick<ConnectionOptions, 'host' | 'lookup' | 'checkServerIdentity'> {
  const address = connectTo?.get(host);
  if (address === undefined) return {};
  if (address !== '')
    return { host: address, checkServerIdentity: (_, peer) => checkServerIdentity(host, peer) };
  const refusal = new LookupError('ECONNREFUSED', host, 'connect');
  // Node calls `lookup` only for a name.
  return { host: 'refused.invalid', lookup: (_, __, done) => process.nextTick(done, refusal, []) };
}

/** Returns the IP addresses of a host, or of its replacement in `connectTo`. Fails like {@link createLookup}. */
export async function resolveHost(
  host: string,
  { timeoutMs, signal, connectTo }: Pick<ChannelOptions, 'signal' | 'connectTo'> & { timeoutMs: number },
): Promise<string[]> {
  const name = connectTo?.get(host) ?? host;
  if (name === '') throw new LookupError('ECONNREFUSED', host, 'connect');
  // These need no DNS server, and so no process for their lookup.
  return isIP(name) || name === 'localhost' ? lookUpAll(name) : resolveName(name, timeoutMs, signal);
}

async function lookUpAll(name: string): Promise<string[]> {
  return (await lookup(name, { all: true })).map(({ address }) => address);
}

function resolveName(name: string, timeoutMs: number, signal: AbortSignal | undefined): Promise<string[]> {
  return new Promise((resolve, reject) => {
    const fail = (code: string): void => reject(new LookupError(code, name));
    execFile(
      'getent',
      ['ahosts', '--', name],
      { timeout: timeoutMs, killSignal: 'SIGKILL', signal },
      (error, stdout) => {
        const addresses = stdout.match(/^[\da-f.:]+(?= +STREAM)/gm);
        if (addresses) resolve([...addresses]);
        else if (error?.killed || signal?.aborted) fail('EAI_AGAIN');
        else if (error?.code === NOT_FOUND) fail('ENOTFOUND');
        // The host has no getent of glibc.
        else resolve(lookUpAll(name));
      },
    );
  });
}
