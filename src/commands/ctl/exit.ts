/** The exit codes and error texts of etcdctl 3.6 (etcd v3.6 `pkg/cobrautl/error.go`). */
import { ToolError } from '../../errors.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { ETCD_STATUS } from '../../server/rpc-errors.ts';
import type { Hint } from '../../base/text/step.ts';

export const CTL_EXIT = {
  good: 0,
  failed: 1,
  badConnection: 2,
  /** Malformed standard input of `txn` or `watch`. */
  invalidInput: 3,
  /** An unsupported value of a valid flag. */
  badFeature: 4,
  interrupted: 5,
  badArguments: 128,
} as const;

/** An error with etcdctl's exit code. Any other error exits with 1. */
export class CtlError extends ToolError {
  readonly exitCode: number;

  constructor(
    ending: keyof typeof CTL_EXIT,
    message: string,
    options: { hint?: Hint; cause?: unknown } = {},
  ) {
    super(ending === 'badArguments' ? 'usage.arguments' : 'ctl.failed', message, options);
    this.exitCode = CTL_EXIT[ending];
  }
}

/** Returns an error's message as clientv3 prints it. Errors that etcd's API does not define include their status. */
export function ctlErrorText(error: Error): string {
  const { message } = error;
  if (!(error instanceof RpcError) || error.status === STATUS.unknown) return message;
  if (Object.hasOwn(ETCD_STATUS, message) || message.startsWith('context ')) return message;
  const [name = ''] = Object.entries(STATUS).find(([, status]) => status === error.status) ?? [];
  const code = name === 'cancelled' ? 'Canceled' : name.replace(/^./, (letter) => letter.toUpperCase());
  return `rpc error: code = ${code} desc = ${message}`;
}
