/**
 * Parses URL lists like etcd's flags: sorted, and normalized like Go's net/url. Errors use etcd's messages. Source:
 * etcd v3.6 client/pkg/types/urls.go.
 */
import { compareBytes } from '../base/bytes/order.ts';
import { CorruptError, type ToolError, UsageError } from '../errors.ts';
import { formatId } from './ids.ts';

/** Creates the error for an invalid URL. */
type Refuse = (message: string) => ToolError;

const quote = (text: string): string => JSON.stringify(text);
const compareText = (a: string, b: string): number => compareBytes(Buffer.from(a), Buffer.from(b));

/** Returns the normalized URLs in byte order. */
export function parseUrls(texts: readonly string[], refuse: Refuse): string[] {
  return texts.map((text) => parseUrl(text, refuse)).sort(compareText);
}

function parseUrl(given: string, refuse: Refuse): string {
  const text = given.trim();
  const malformed = (why: string): ToolError => refuse(`parse ${quote(text)}: ${why}`);
  // oxlint-disable-next-line no-control-regex
  if (/[\u0000-\u001f\u007f]/.test(text)) throw malformed('net/url: invalid control character in URL');
  if (text.startsWith(':')) throw malformed('missing protocol scheme');
  const [, scheme = '', rest = ''] = /^([a-z][a-z0-9+.-]*):(.*)$/is.exec(text) ?? [];
  const kind = scheme.toLowerCase();
  if (scheme === '' && /^[^/?#]*:/.test(text))
    throw malformed('first path segment in URL cannot contain colon');
  if (!['http', 'https', 'unix', 'unixs'].includes(kind)) {
    throw refuse(`URL scheme must be http, https, unix, or unixs: ${text}`);
  }

  const [, authority = '', path = ''] = /^(?:\/\/([^/?#]*))?([^?#]*)/.exec(rest) ?? [];
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  const port = /^(?:\[[^\]]*\]|[^:]*)(:.*)?$/.exec(host)?.[1];
  if (port !== undefined && !/^:\d*$/.test(port)) throw malformed(`invalid port ${quote(port)} after host`);
  if (kind.startsWith('http')) {
    if (port === undefined) throw refuse(`URL address does not have the form "host:port": ${text}`);
    if (path !== '') throw refuse(`URL must not contain a path: ${text}`);
  }
  return `${kind}:${rest}`;
}

/** The address to listen on or connect to for a URL from {@link parseUrls}. */
export type Address = { isSecure: boolean } & (
  | { kind: 'tcp'; host: string; port: number }
  | { kind: 'unix'; path: string }
);

/** Returns the address of a URL. The host has no brackets. A socket path follows `unix://` and may be relative. */
export function addressOf(url: string): Address {
  const [, scheme = '', rest = ''] = /^([a-z]+):(?:\/\/)?(.*)$/s.exec(url) ?? [];
  const isSecure = scheme === 'https' || scheme === 'unixs';
  if (scheme.startsWith('unix')) return { isSecure, kind: 'unix', path: rest };
  const [, bracketed, plain, port] = /(?:^|@)(?:\[([^\]]*)\]|([^:@]*)):(\d*)$/.exec(rest) ?? [];
  return { isSecure, kind: 'tcp', host: bracketed ?? plain ?? '', port: Number(port) };
}

/** Returns why no peer can connect to a member. A peer panics when it loads such a member. */
export function findPeerUrlProblem({
  id,
  peerUrls,
}: {
  id: bigint;
  peerUrls: readonly string[];
}): string | undefined {
  const member = `member ${formatId(id)}`;
  try {
    parseUrls(
      peerUrls,
      (why) => new CorruptError('schema.membership', `${member} has an invalid peer URL: ${why}`),
    );
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    return error.message;
  }
  return peerUrls.length === 0 ? `${member} has no peer URL` : undefined;
}

/** Returns whether the host of a URL is `localhost` or a loopback address. */
export const isLoopbackUrl = (url: string): boolean =>
  /^(?:localhost|127\.[\d.]+|\[::1\])$/.test(URL.parse(url)?.hostname ?? '');

/** Throws `UsageError` for `user:password@host`. Messages and reports name the endpoint, and would show the password. */
export function assertNoLogin(endpoint: string): void {
  if (!endpoint.includes('@') || /^unixs?:/.test(endpoint)) return;
  throw new UsageError('usage.arguments', 'an endpoint cannot hold a user', {
    hint: 'set ETCDCTL_USER and ETCDCTL_PASSWORD',
  });
}

/** Moves a client URL that is valid only on the member's own host, such as one with 0.0.0.0, to the host of its peer URL. */
export function atHostOf(peerUrl: string, clientUrl: string): string {
  const isLocal = (url: string): boolean =>
    isLoopbackUrl(url) || ['0.0.0.0', '[::]'].includes(URL.parse(url)?.hostname ?? '');
  const [host, clientHost = ''] = [peerUrl, clientUrl].map((url) => URL.parse(url)?.hostname);
  return host && isLocal(clientUrl) && !isLocal(peerUrl) ? clientUrl.replace(clientHost, host) : clientUrl;
}
