/**
 * The standard gRPC health service for load balancers and probes.
 * https://github.com/grpc/grpc/blob/master/doc/health-checking.md
 */
import { onDispose } from '../../base/closing.ts';
import {
  healthCheckRequest,
  healthCheckResponse,
  SERVING_STATUS,
} from '../../format/proto/concurrency-services.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import type { Methods, Stream } from '../transport/handler-types.ts';
import { sendWaiting, serverStream, unary } from './method.ts';
import { Waker } from './waker.ts';

type ServingStatus = (typeof SERVING_STATUS)[keyof typeof SERVING_STATUS];

/** The serving status. Listeners are notified of each change. */
export class Health {
  #isServing = true;
  readonly #listeners = new Set<() => void>();

  get isServing(): boolean {
    return this.#isServing;
  }

  set isServing(isServing: boolean) {
    this.#isServing = isServing;
    for (const wake of this.#listeners) wake();
  }

  /** Calls `wake` after each change. Returns a function that unsubscribes. */
  listen(wake: () => void): () => void {
    this.#listeners.add(wake);
    return () => void this.#listeners.delete(wake);
  }
}

/** Returns the health methods. As in etcd, the only service name is the empty one, meaning the whole server. */
export function healthService(health: Health): Methods {
  const statusOf = (service: string): ServingStatus | undefined => {
    if (service !== '') return undefined;
    return health.isServing ? SERVING_STATUS.serving : SERVING_STATUS.notServing;
  };
  return {
    unary: {
      '/grpc.health.v1.Health/Check': unary(healthCheckRequest, healthCheckResponse, ({ service }) => {
        const status = statusOf(service);
        if (status === undefined) throw new RpcError(STATUS.notFound, 'unknown service');
        return { status };
      }),
    },
    stream: {
      '/grpc.health.v1.Health/Watch': serverStream(healthCheckRequest, ({ service }, call) =>
        watch(health, () => statusOf(service) ?? SERVING_STATUS.serviceUnknown, call),
      ),
    },
  };
}

/** Streams status changes. A slow client receives only the latest status. */
async function watch(health: Health, status: () => ServingStatus, call: Stream): Promise<void> {
  const waker = new Waker();
  const stop = health.listen(() => waker.wake());
  call.signal.addEventListener('abort', () => waker.wake(), { once: true });
  using _ = onDispose(stop);
  for (let last: ServingStatus | undefined; !call.signal.aborted; await waker.wait()) {
    const now = status();
    if (now === last) continue;
    last = now;
    await sendWaiting(call, healthCheckResponse.encode({ status: now }));
  }
}
