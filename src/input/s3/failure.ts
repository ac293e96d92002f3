/** Replaces the errors of the SDK. Their messages and causes can hold tokens, or the password of a proxy. */
import { formatDuration } from '../../base/text/duration.ts';
import { type ErrorCode, ToolError } from '../../errors.ts';
import { PROXY_STATUS } from './proxy.ts';
import { isSilence, isUnavailable, type S3Failure } from './retry.ts';

const CREDENTIALS_HINT = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE';
const ENDPOINT_HINT = 'check AWS_ENDPOINT_URL and the network, and try again';

const NO_SPACE = /QuotaExceeded|StorageFull|InsufficientStorage/;

/** Known failures, by the error code of S3, of the SDK or of Node. */
const FAILURES: ReadonlyArray<readonly [when: RegExp, code: ErrorCode, problem: string, hint: string]> = [
  [NO_SPACE, 'io.no-space', 'the storage is full', 'make room, or raise the quota'],
  [/^(?:NoSuchKey|NotFound)$/, 'io.not-found', 'no such object', 'check the name; a folder ends in /'],
  [/^NoSuchBucket$/, 'io.not-found', 'no such bucket', 'check the name and AWS_ENDPOINT_URL'],
  [/^PreconditionFailed$/, 's3.changed', 'it was replaced during the download', 'try again'],
  [/ExpiredToken|TokenRefreshRequired/, 'io.permission', 'the credentials have expired', 'renew them'],
  [
    /^(?:Credentials|Token)ProviderError$/,
    'io.permission',
    'no source has returned credentials',
    `${CREDENTIALS_HINT}; with a profile or a role, check its source`,
  ],
  [/^Invalid\w*(?:KeyId|Token)|^Signature/, 'io.permission', 'the credentials are wrong', CREDENTIALS_HINT],
  [
    /^AuthorizationHeaderMalformed$|Redirect$/,
    's3.failed',
    'the region may be wrong',
    'set AWS_REGION to that of the bucket',
  ],
  [
    /^ServiceUnavailable$/,
    's3.failed',
    'the server stays unavailable',
    'try again later, or raise --timeout',
  ],
  [
    /^KMS\./,
    's3.failed',
    'the key of KMS cannot be used',
    'check the id, the region and the state of that key',
  ],
  [/^RequestTimeTooSkewed$/, 's3.failed', 'the clocks differ', 'correct the clock of this host'],
  [
    /^AccessDenied/,
    'io.permission',
    'access is denied',
    'allow s3:GetObject and s3:ListBucket, and kms:Decrypt for a key of KMS; backup also needs s3:PutObject, s3:DeleteObject and s3:AbortMultipartUpload',
  ],
  [
    /^ProxyAuthenticationRequired$/,
    'io.permission',
    'the proxy wants a password',
    'add it to the URL of the proxy',
  ],
  [
    /^InvalidObjectState$/,
    's3.failed',
    'it is archived',
    'leave it out with --newest or --exclude, or restore it with aws s3api restore-object',
  ],
  [
    /^ERR_INVALID_CHAR$/,
    'io.permission',
    'a credential has an invalid character',
    'remove the line break at its end',
  ],
  [/^ENOENT$/, 'io.permission', 'a file with credentials is missing', 'check AWS_WEB_IDENTITY_TOKEN_FILE'],
  [/^ProxyRefused$/, 's3.failed', 'the proxy has not opened a tunnel', 'check HTTPS_PROXY and NO_PROXY'],
  [/CERT|SIGNATURE$/, 's3.failed', 'the certificate of the server is not trusted', 'set AWS_CA_BUNDLE'],
  [/^(?:ECONNRESET|EPIPE)$/, 's3.failed', 'the connection was closed', ENDPOINT_HINT],
  [
    /^(?:ECONNREFUSED|E\w+UNREACH|ENOTFOUND|EAI_AGAIN)$/,
    's3.failed',
    'the server is unreachable',
    ENDPOINT_HINT,
  ],
];

/** Returns our error for a failure. `doing` is a verb and its object, such as `read s3://bucket/key`. */
export function s3Error(error: unknown, doing: string, timeoutMs: number, signal?: AbortSignal): ToolError {
  if (signal?.aborted) return new ToolError('interrupted', 'interrupted');
  if (error instanceof ToolError) return error;
  const failure = error as S3Failure;
  const { name = '', code: reported = name, $metadata } = failure;
  const status = $metadata?.httpStatusCode;
  const cause = status === PROXY_STATUS ? 'ProxyAuthenticationRequired' : reported;
  if (isSilence(failure)) {
    const message = `cannot ${doing}: the server was silent for ${formatDuration(timeoutMs)}`;
    return new ToolError('s3.failed', message, { hint: 'try again, or raise --timeout' });
  }
  const kind =
    status !== undefined && isUnavailable(status) && !NO_SPACE.test(cause) ? 'ServiceUnavailable' : cause;
  const [, code = 's3.failed', problem = 'the request failed', hint = ENDPOINT_HINT] =
    FAILURES.find(([when]) => when.test(kind)) ?? [];
  const details = [/^[A-Za-z_.]{1,50}$/.test(cause) ? cause : [], status ? `HTTP ${status}` : []].flat();
  return new ToolError(code, `cannot ${doing}: ${problem} (${details.join(', ')})`, { hint });
}

/** Returns whether a policy has denied a request whose credentials are valid. */
export const isDenied = (error: unknown): boolean => (error as S3Failure).name === 'AccessDenied';
