/** Chooses the proxy for a request, and opens the tunnel. */
import { Agent } from 'node:https';
import { BlockList, isIP } from 'node:net';
import { ToolError } from '../../errors.ts';
import type * as Sdk from './sdk.ts';

export const PROXY_STATUS = 407;
const TUNNEL_STATUS = 200;

/** Returns the URL of the proxy, or an empty string. Throws if it is invalid, without repeating its password. */
export function proxyFor(sdk: typeof Sdk, endpoint: string): string {
  const found = sdk.getProxyForUrl(endpoint);
  if (found === '' || isDirect(new URL(endpoint))) return '';
  // As in curl and Go, a proxy without a scheme speaks plain HTTP. The package assumes the scheme of the endpoint.
  const proxy = Object.values(process.env).includes(found) ? found : found.replace(/^https:/, 'http:');
  try {
    const { username, password } = new URL(proxy);
    decodeURIComponent(username + password);
    return proxy;
  } catch {
    throw new ToolError('s3.failed', 'HTTPS_PROXY or HTTP_PROXY is not a valid URL', {
      hint: 'percent-encode the special characters in its password',
    });
  }
}

/** Returns whether `NO_PROXY` covers the endpoint by a rule that the package lacks. */
function isDirect(endpoint: URL): boolean {
  const items = (process.env['no_proxy'] || process.env['NO_PROXY'] || '').toLowerCase().split(/[,\s]/);
  return items.some((item) => isInDomain(endpoint, item) || isInRange(endpoint, item));
}

/** As in the AWS CLI, a name covers itself and its subdomains, with or without a leading dot. */
function isInDomain({ host, hostname }: URL, item: string): boolean {
  const domain = item.replace(/^\.+/, '');
  return domain !== '' && [host, hostname].some((name) => `.${name}`.endsWith(`.${domain}`));
}

/** As in curl and Go, a range such as `10.0.0.0/8` covers its addresses. */
function isInRange({ hostname }: URL, item: string): boolean {
  const address = hostname.replaceAll(/[[\]]/g, '');
  const version = isIP(address);
  const [family, bitsMax] = version === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  const [, network = '', bits] = /^(.+)\/(\d+)$/.exec(item) ?? [];
  if (version === 0 || isIP(network) !== version || Number(bits) > bitsMax) return false;
  const range = new BlockList();
  range.addSubnet(network, Number(bits), family);
  return range.check(address, family);
}

/** The SDK ignores the settings for a CA and for a proxy. */
export function createAgents(sdk: typeof Sdk, proxy: string, tls: { ca?: Buffer }): object {
  if (proxy === '') return { httpsAgent: new Agent({ keepAlive: true, ...tls }) };
  const httpsAgent = new sdk.HttpsProxyAgent(proxy, tls);
  const tunnel = httpsAgent.connect.bind(httpsAgent);
  httpsAgent.connect = async (request, options) => {
    // A request has no socket until the proxy answers. Without this, that socket would keep the process alive.
    const opening = new AbortController();
    const destroy = request.destroy.bind(request);
    request.destroy = (error) => {
      if (!request.socket) opening.abort();
      return destroy(error);
    };
    httpsAgent.connectOpts.signal = opening.signal;
    // The options of the constructor apply only to the connection with the proxy.
    let status: number | undefined;
    request.once('proxyConnect', ({ statusCode }: { statusCode: number }) => (status = statusCode));
    try {
      const socket = await tunnel(request, { ...options, ...tls });
      if (status === TUNNEL_STATUS) return socket;
      // The package would pass the proxy's error on as that of the server, without TLS.
      socket.destroy();
    } catch (error) {
      if (status === undefined || status === TUNNEL_STATUS) throw error;
    }
    throw { name: status === PROXY_STATUS ? 'ProxyAuthenticationRequired' : 'ProxyRefused' };
  };
  return { httpsAgent, httpAgent: new sdk.HttpProxyAgent(proxy, tls) };
}
