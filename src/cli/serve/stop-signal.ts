/** Handles SIGTERM, SIGHUP and Ctrl-C. The first signal stops the server gracefully; the second exits immediately. */
import { endNow, EXIT_CODES } from '../exit.ts';

export interface StopSignal {
  /** Aborted by the first signal. */
  signal: AbortSignal;
  /** Resolves to the name of the first signal. */
  arrived: Promise<NodeJS.Signals>;
}

export function stopSignal(): StopSignal {
  const controller = new AbortController();
  const arrived = new Promise<NodeJS.Signals>((resolve) => {
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.on(name, () => {
        if (controller.signal.aborted) endNow(EXIT_CODES.interrupted);
        controller.abort();
        resolve(name);
      });
    }
  });
  return { signal: controller.signal, arrived };
}
