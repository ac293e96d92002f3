/** Asks for the cluster version over gRPC, for client ports that serve no HTTP. */
import { DOWNGRADE_ACTION } from '../format/proto/maintenance-service.ts';
import type { Client } from './client.ts';

/**
 * Returns the cluster version, such as `3.6.0`, or undefined. It is that of the oldest member, or one below. The
 * validation of a downgrade changes nothing, and passes only for the version below that of the cluster.
 */
export async function askClusterVersion(
  client: Client,
  { oldestMinor, timeoutMs }: { oldestMinor: number; timeoutMs: number },
): Promise<string | undefined> {
  for (const minor of [oldestMinor, oldestMinor - 1]) {
    const request = { action: DOWNGRADE_ACTION.validate, version: `3.${minor - 1}` };
    const fits = await client.call('Downgrade', request, { timeoutMs }).then(
      () => true,
      (error: Error) => error.message.includes('downgrade job in progress'),
    );
    if (fits) return `3.${minor}.0`;
  }
  return undefined;
}
