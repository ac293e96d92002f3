/** Authenticates with a server in the same way as etcd's client (etcd v3.6 client/v3/client.go). */
import { authenticateRequest, authenticateResponse } from '../format/proto/auth-service.ts';
import { API } from '../rpc/api.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import type { Channel } from './channel.ts';
import type { CallOptions } from './call.ts';

const OFF = 'etcdserver: authentication is not enabled';

export interface UserLogin {
  name: string;
  password: string;
}

/** Returns the metadata for later calls: a token, or nothing if authentication is disabled. Throws `RpcError`. */
export async function logIn(
  channel: Channel,
  user: UserLogin,
  options: CallOptions = {},
): Promise<Readonly<Record<string, string>>> {
  try {
    const answer = await channel.unary(API.Authenticate.path, authenticateRequest.encode(user), options);
    return { token: authenticateResponse.decode(answer).token };
  } catch (error) {
    const isOff =
      error instanceof RpcError && error.status === STATUS.failedPrecondition && error.message === OFF;
    if (isOff) return {};
    throw error;
  }
}
