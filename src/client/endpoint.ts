/** The syntax of an endpoint, and the settings of a connection to it. */
import { basename } from 'node:path';
import { UsageError } from '../errors.ts';
import { assertNoLogin } from '../format/urls.ts';

export const CONNECT_TIMEOUT_MS = 5000;

/** TLS settings. Certificates and keys are PEM text. */
export interface ChannelTls {
  /** CA certificates that replace the system's trust store. */
  ca?: string | undefined;
  cert?: string | undefined;
  key?: string | undefined;
  /** Whether to skip verification of the server's certificate. */
  isInsecure?: boolean | undefined;
}

export interface ChannelOptions {
  /** Connection timeout. Defaults to 5 s. */
  timeoutMs?: number | undefined;
  /** Signal that aborts the attempt to connect. */
  signal?: AbortSignal | undefined;
  /** Metadata sent with every call. */
  metadata?: Readonly<Record<string, string>> | undefined;
  /** TLS settings, used only for `https://` and `unixs:` endpoints. */
  tls?: ChannelTls | undefined;
  /** Addresses to connect to in place of these hosts. */
  connectTo?: ReadonlyMap<string, string> | undefined;
  /** Size limit of a response in bytes. Defaults to 2 GiB. */
  messageSizeMax?: number | undefined;
  /** Ping settings. Pings are sent while calls are open, and a ping timeout closes the connection. */
  keepAlive?: { intervalMs: number; timeoutMs: number } | undefined;
}

export interface ParsedEndpoint {
  /** Value of the header `:authority`. */
  authority: string;
  /** Name or address that the server's certificate must list. */
  serverName: string;
  isSecure: boolean;
  /** Socket address. */
  to: { host: string; port: number } | { path: string };
}

/**
 * Parses `http://host:port`, `https://host:port`, `host:port`, `unix:/path` or `unixs:/path`. Throws `UsageError` if
 * the endpoint is malformed.
 */
export function parseEndpoint(endpoint: string): ParsedEndpoint {
  const unix = /^unix(s?):(?:\/\/)?(.+)$/.exec(endpoint);
  if (unix) {
    const path = unix[2]!;
    // etcdctl expects the socket's file name in the certificate, without a port.
    const serverName = basename(path).replace(/:\d+$/, '');
    return { authority: 'localhost', serverName, isSecure: unix[1] === 's', to: { path } };
  }
  assertNoLogin(endpoint);
  const text = /^[a-z]+:\/\//i.test(endpoint) ? endpoint : `http://${endpoint}`;
  // As in Go, an address without a host, such as `:2379`, means this machine.
  const url = URL.parse(text.replace(/(?<=^[a-z]+:\/\/)(?=:\d)/i, 'localhost'));
  if (!url || !/^https?:$/.test(url.protocol) || url.hostname === '') {
    throw new UsageError('usage', `${JSON.stringify(endpoint)} is not a valid endpoint`, {
      hint: 'an endpoint is http://host:port, https://host:port or host:port',
    });
  }
  const isSecure = url.protocol === 'https:';
  const port = Number(url.port || (isSecure ? 443 : 80));
  // Strip the URL's brackets from an IPv6 address.
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  return { authority: url.host, serverName: host, isSecure, to: { host, port } };
}
