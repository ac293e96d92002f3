/** Reads connection options from flags and from etcdctl's environment variables. */
import { assertExactLogin, userOf } from '../client/user.ts';
import { ToolError, UsageError } from '../errors.ts';
import { assertNoLogin } from '../format/urls.ts';
import type { Context } from '../context.ts';
import type { EndpointOptions } from '../client/with-client.ts';
import { flagText, type FlagValues } from './flags.ts';
import { environmentForHost, type HostCall, readHostConnection } from './host-flags.ts';
import type { CONNECTION_FLAGS } from './shared-flags.ts';

/** Like `askedCluster`, for commands that need one particular member. */
export function askedServer(
  flags: FlagValues<typeof CONNECTION_FLAGS>,
  environment: Readonly<Record<string, string | undefined>>,
): EndpointOptions | undefined {
  return onlyMember(askedCluster(flags, environment));
}

/** Throws `usage.arguments` if there are several endpoints. */
export function onlyMember(server: EndpointOptions | undefined): EndpointOptions | undefined {
  if (!server?.fallbacks) return server;
  const endpoints = [server.endpoint, ...server.fallbacks].join(' ');
  const text = `snapshot must be requested to one selected node, not multiple [${endpoints}]`;
  throw new UsageError('usage.arguments', text);
}

/** Returns the connection options, or undefined if no endpoint is set. Flags override variables. */
export function askedCluster(
  flags: FlagValues<typeof CONNECTION_FLAGS>,
  environment: Readonly<Record<string, string | undefined>>,
): EndpointOptions | undefined {
  const variable = (name: string): string | undefined => environment[`ETCDCTL_${name}`] || undefined;
  const listed = flags.endpoints.length > 0 ? flags.endpoints : (variable('ENDPOINTS')?.split(',') ?? []);
  const endpoints = listed.filter((one) => one !== '');
  const [endpoint, ...fallbacks] = endpoints;
  if (endpoint === undefined) return undefined;
  endpoints.forEach(assertNoLogin);
  const user = userOf(flags.user ?? variable('USER'), flags.password ?? variable('PASSWORD'));
  if (user) assertExactLogin(user.name + user.password);
  return {
    endpoint,
    ...(fallbacks.length > 0 ? { fallbacks } : {}),
    dialTimeoutMs: flags['dial-timeout'],
    caFile: flags.cacert ?? variable('CACERT'),
    certFile: flags.cert ?? variable('CERT'),
    keyFile: flags.key ?? variable('KEY'),
    user,
    skipsVerify: flags['insecure-skip-tls-verify'] || variable('INSECURE_SKIP_TLS_VERIFY') === 'true',
  };
}

/**
 * Like `askedCluster`, but takes what is not given from the host's etcd, and says so. Returns undefined if there is no
 * endpoint and no such etcd. A flag that selects the host comes before `ETCDCTL_ENDPOINTS`.
 */
export async function askedOrHostCluster(
  call: HostCall & {
    given: ReadonlyMap<string, string>;
    flags: FlagValues<typeof CONNECTION_FLAGS> & { host?: boolean };
  },
  { notice }: Pick<Context, 'notice'>,
): Promise<EndpointOptions | undefined> {
  const { flags, environment } = call;
  const isSelected = flags.host === true || flags.root !== undefined || flags.installation !== undefined;
  const isAsked = flags.endpoints.length > 0;
  const asked = askedCluster(flags, environment);
  // An unset variable of a script must not select another cluster.
  if (call.given.has('endpoints') && flags.endpoints.every((one) => one === ''))
    throw new UsageError('usage.arguments', `${flagText('endpoints')} is empty`);
  if (asked && (isAsked ? !flags.host : !isSelected)) return asked;
  const own = await readHostConnection(call, { needsEndpoint: !isAsked }).catch((error: unknown) => {
    if (isSelected || !(error instanceof ToolError) || error.code !== 'host.none') throw error;
  });
  if (!own) return undefined;
  const login = own.certFile === undefined ? '' : ` with ${own.certFile}`;
  if (!isAsked) notice?.(`using ${own.endpoint}${login}, from ${own.source}`);
  const endpoints = isAsked ? flags.endpoints : [own.endpoint];
  const given = askedCluster({ ...flags, endpoints }, environmentForHost(environment, own))!;
  const { certFile, keyFile } = given.certFile === undefined && given.keyFile === undefined ? own : given;
  return {
    ...given,
    certFile,
    keyFile,
    caFile: given.caFile ?? own.caFile,
    connectTo: own.connectTo,
    skipsVerify: given.skipsVerify || (!isAsked && own.skipsVerify),
  };
}
