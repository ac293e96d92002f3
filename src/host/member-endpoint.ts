/** Finds the endpoint of the etcd that runs on a database. `output/capture` loads it when it must fetch a backup. */
import type { EndpointOptions } from '../client/with-client.ts';
import type { Context } from '../context.ts';
import { type ConnectionOptions, readConnection } from '../ui/connection-flags.ts';
import { type HostOptions, hostUsing, openRoot } from './find.ts';
import { readConnectionOrHost, readHostOptions } from './options.ts';

/** The options that lead to a running member. */
export type MemberAccess = ConnectionOptions & HostOptions;

/**
 * Returns the endpoints of the options, or else that of the host's etcd if it uses the database, or else those of etcdctl's
 * variables. The caller must still check which member answers. Throws `host.` and `io.` errors.
 */
export async function findMemberEndpoint(
  database: string,
  access: MemberAccess,
  context: Context,
): Promise<EndpointOptions | undefined> {
  if (access.endpoints?.length) return await readConnectionOrHost(access, context);
  const host = hostUsing(database, openRoot(readHostOptions(access, context.environment).root));
  if (!host) return readConnection(access, context.environment);
  return await readConnectionOrHost({ ...access, installation: host.source }, context);
}
