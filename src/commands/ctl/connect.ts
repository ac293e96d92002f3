/** Creates the client of a `ctl` command from the global flags. */
import type { Client, ClientOptions } from '../../client/client.ts';
import { isInaccessible, ToolError } from '../../errors.ts';
import { assertNoLogin } from '../../format/urls.ts';
import { type FlagValues, flagText } from '../../ui/flags.ts';
import { writeError } from '../../ui/output.ts';
import type { CtlCall } from './command.ts';
import { CtlError, ctlErrorText } from './exit.ts';
import type { CTL_FLAGS } from './global-flags.ts';
import type { CtlInput } from './stdin.ts';

type Settings = FlagValues<typeof CTL_FLAGS>;

type ClientSource = Pick<CtlCall, 'flags' | 'stdin' | 'connectTo'>;

/** gRPC's lower limit. etcd disconnects a client that pings too often. */
const PING_INTERVAL_MS_MIN = 10_000;
/** The longest delay of a timer. It stands for a limit that is turned off. */
const NEVER_MS = 2 ** 31 - 1;

/** Returns a client that has logged in, if there is a user and not `defersLogin`. Otherwise its first call connects. */
export async function openClient(call: ClientSource, defersLogin = false): Promise<Client> {
  const options = await clientOptions(call);
  const { Client } = await import('../../client/client.ts');
  let client: Client | undefined;
  try {
    client = new Client(options);
    if (options.user && !defersLogin) await client.connect({ timeoutMs: options.dialTimeoutMs });
    return client;
  } catch (error) {
    await client?.close();
    if (!(error instanceof ToolError)) throw error;
    const ending = isInaccessible(error) ? 'badArguments' : 'badConnection';
    throw new CtlError(ending, ctlErrorText(error), { cause: error });
  }
}

/** Returns the settings of a client. Asks for the password if necessary. */
export async function clientOptions({ flags, stdin, connectTo }: ClientSource): Promise<ClientOptions> {
  for (const name of ['cert', 'key', 'cacert'] as const)
    if (flags[name] === '')
      throw new CtlError('badArguments', `empty string is passed to ${flagText(name)} option`);
  await checkKeyPair(flags);
  const discovered = flags['discovery-srv'] ? await discoverEndpoints(flags) : [];
  const given = flags.endpoints.map((endpoint) => endpoint.trim()).filter((endpoint) => endpoint !== '');
  given.forEach(assertNoLogin);
  const endpoints = discovered.length > 0 ? discovered : given;
  if (endpoints.length === 0) throw new CtlError('badConnection', 'etcdclient: no available endpoints');
  const pingMs = flags['keepalive-time'];
  return {
    endpoints: flags['insecure-transport']
      ? endpoints
      : endpoints.map((name) => (/:\/\/|^unixs?:/.test(name) ? name : `https://${name}`)),
    callTimeoutMs: flags['command-timeout'],
    dialTimeoutMs: flags['dial-timeout'] || NEVER_MS,
    keepAlive: {
      intervalMs: pingMs === 0 ? NEVER_MS : Math.max(pingMs, PING_INTERVAL_MS_MIN),
      timeoutMs: flags['keepalive-timeout'] || NEVER_MS,
    },
    connectTo,
    caFile: flags.cacert,
    certFile: flags.cert,
    keyFile: flags.key,
    skipsVerify: flags['insecure-skip-tls-verify'],
    user: await readLogin(flags, stdin),
    messageSizeMax: flags['max-recv-bytes'] > 0 ? flags['max-recv-bytes'] : undefined,
  };
}

/** Rejects an unusable key pair before the prompt for a password, and with etcdctl's exit code for bad arguments. */
async function checkKeyPair({ cert, key }: Settings): Promise<void> {
  if (cert === undefined && key === undefined) return;
  if (cert === undefined || key === undefined)
    throw new CtlError('badArguments', `${flagText('cert')} and ${flagText('key')} must both be set`);
  const { readClientKeyPair } = await import('../../format/tls/files.ts');
  try {
    readClientKeyPair({ certFile: cert, keyFile: key });
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    throw new CtlError('badArguments', error.message, { cause: error });
  }
}

/** Returns the credentials. As in clientv3, an empty name or password means no login. */
async function readLogin({ user, password }: Settings, stdin: CtlInput): Promise<ClientOptions['user']> {
  if (!user) return undefined;
  if (password) return { name: user, password };
  const colon = user.indexOf(':');
  const name = colon < 0 ? user : user.slice(0, colon);
  const secret = colon < 0 ? await stdin.password('Password: ') : user.slice(colon + 1);
  return name && secret ? { name, password: secret } : undefined;
}

/** Returns the endpoints in the SRV records `_etcd-client-ssl._tcp` and `_etcd-client._tcp` of the domain. */
export async function discoverEndpoints(
  flags: Pick<Settings, 'discovery-srv' | 'discovery-srv-name' | 'insecure-discovery'>,
): Promise<string[]> {
  const { default: dns } = await import('node:dns/promises');
  const suffix = flags['discovery-srv-name'] ? `-${flags['discovery-srv-name']}` : '';
  const failures: string[] = [];
  const lookUp = async (service: string, scheme: string): Promise<string[]> => {
    try {
      const records = await dns.resolveSrv(`_${service}${suffix}._tcp.${flags['discovery-srv']}`);
      return records.map(({ name, port }) => `${scheme}://${name}:${port}`);
    } catch (error) {
      failures.push((error as Error).message);
      return [];
    }
  };
  const [secure, plain] = [await lookUp('etcd-client-ssl', 'https'), await lookUp('etcd-client', 'http')];
  if (failures.length === 2) throw new CtlError('failed', `dns lookup errors: ${failures.join(' and ')}`);
  if (flags['insecure-discovery']) return [...secure, ...plain];
  for (const endpoint of plain) writeError(`ignoring discovered insecure endpoint "${endpoint}"\n`);
  return secure;
}
