import { Channel } from '../../src/client/channel.ts';
import type { ChannelOptions } from '../../src/client/endpoint.ts';
import { NEVER_MS } from './fake-time.ts';

/** Connects without the default timeout, which a busy machine can exceed. */
export function openChannel(endpoint: string, options: ChannelOptions = {}): Promise<Channel> {
  return Channel.connect(endpoint, { timeoutMs: NEVER_MS, ...options });
}
