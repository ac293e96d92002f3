/** Rejections: errors for requests that etcd refuses. They indicate neither a bug nor damage. */
import { type ErrorCode, ToolError } from '../../errors.ts';

const REJECTION_CODES: readonly ErrorCode[] = [
  'apply.rejected',
  'apply.panic',
  'mvcc.compacted',
  'mvcc.future',
];

/** Returns a rejection. `text` is the message that etcd's clients expect. */
export function rejected(text: string): ToolError {
  return new ToolError('apply.rejected', text);
}

/** A request on which etcd exits, also at each later start. It therefore never takes effect. */
export class PanicError extends ToolError {
  /** The fault of the request, for an operator. The message is for a client. */
  readonly fault: string;

  constructor(text: string, fault: string) {
    super('apply.panic', text);
    this.fault = fault;
  }
}

/** A state of the cluster that forbids a request which is valid in itself. */
export type Restriction = 'alarm' | 'permission' | 'auth-revision';

/** A rejection because of a restriction. */
export class RestrictedError extends ToolError {
  readonly restriction: Restriction;

  constructor(restriction: Restriction, text: string) {
    super('apply.rejected', text);
    this.restriction = restriction;
  }
}

/** Returns whether an error means that the request was refused and had no effect. */
export function isRejection(error: unknown): error is ToolError {
  return error instanceof ToolError && REJECTION_CODES.includes(error.code);
}
