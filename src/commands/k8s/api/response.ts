/** The answers of the read-only Kubernetes API, independent of HTTP's objects. */
import { type JsonInput, stringifyJson } from '../../../format/proto/json-ids.ts';

export interface ApiResponse {
  status: number;
  /** Defaults to JSON. */
  contentType?: string;
  /** Lines that kubectl prints on stderr. */
  warnings?: readonly string[];
  /** The parts of the body. They are produced while the client reads them. */
  body: Iterable<string> | AsyncIterable<string>;
  /** Set for a watch: the response stays open this long, or with `Infinity` until one side closes it. */
  openMs?: number;
}

const STATUS_CODES = {
  BadRequest: 400,
  Unauthorized: 401,
  Forbidden: 403,
  NotFound: 404,
  MethodNotAllowed: 405,
  InternalError: 500,
};

export function jsonResponse(value: JsonInput, status = 200): ApiResponse {
  return { status, body: [stringifyJson(value)] };
}

/** Returns a `Status`. kubectl prints its reason and its message. */
export function failureResponse(
  reason: keyof typeof STATUS_CODES,
  message: string,
  details?: JsonInput,
): ApiResponse {
  const code = STATUS_CODES[reason];
  const status = {
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Failure',
    message,
    reason,
    details,
    code,
  };
  return jsonResponse(status, code);
}
