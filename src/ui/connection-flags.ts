/** Reads the options that lead to a running server. etcdctl's environment variables supply those that are missing. */
import { assertExactLogin, userOf } from '../client/user.ts';
import type { EndpointOptions } from '../client/with-client.ts';
import type { Context } from '../context.ts';
import { UsageError } from '../errors.ts';
import { assertNoLogin } from '../format/urls.ts';

/** The options for connecting to a running server, named as in etcdctl. */
export interface ConnectionOptions {
  /** Client URLs, such as `https://10.0.0.1:2379`. */
  endpoints?: readonly string[] | undefined;
  /** PEM file with the CA certificates that verify the server. */
  cacert?: string | undefined;
  /** PEM file with the client certificate. */
  cert?: string | undefined;
  /** PEM file with the client key. */
  key?: string | undefined;
  /** Accepts any server certificate. */
  insecureSkipTlsVerify?: boolean | undefined;
  /** Login as `name` or `name:password`. The user needs the root role. */
  user?: string | undefined;
  /** Password of that user. */
  password?: string | undefined;
  /** Milliseconds to wait for a connection. Defaults to 5 s. */
  dialTimeout?: number | undefined;
}

/** Returns the settings of the connection, or undefined if no endpoint is set. Options override variables. */
export function readConnection(
  options: ConnectionOptions,
  environment: Context['environment'],
): EndpointOptions | undefined {
  const variable = (name: string): string | undefined => environment[`ETCDCTL_${name}`] || undefined;
  const listed = options.endpoints?.length ? options.endpoints : (variable('ENDPOINTS')?.split(',') ?? []);
  const endpoints = listed.filter((url) => url !== '');
  const [endpoint, ...fallbacks] = endpoints;
  if (endpoint === undefined) return undefined;
  endpoints.forEach(assertNoLogin);
  const user = userOf(options.user ?? variable('USER'), options.password ?? variable('PASSWORD'));
  if (user) assertExactLogin(user.name + user.password);
  return {
    endpoint,
    ...(fallbacks.length > 0 ? { fallbacks } : {}),
    dialTimeoutMs: options.dialTimeout,
    caFile: options.cacert ?? variable('CACERT'),
    certFile: options.cert ?? variable('CERT'),
    keyFile: options.key ?? variable('KEY'),
    user,
    skipsVerify: options.insecureSkipTlsVerify || variable('INSECURE_SKIP_TLS_VERIFY') === 'true',
  };
}

/** Returns the settings for a command that needs one particular member. Throws `usage.arguments` for several. */
export function onlyMember(server: EndpointOptions | undefined): EndpointOptions | undefined {
  if (!server?.fallbacks) return server;
  const endpoints = [server.endpoint, ...server.fallbacks].join(' ');
  const text = `snapshot must be requested to one selected node, not multiple [${endpoints}]`;
  throw new UsageError('usage.arguments', text);
}
