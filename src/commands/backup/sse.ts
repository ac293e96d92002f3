/** The flags of `backup` for the server-side encryption of S3, named as in the AWS CLI. */
import { UsageError } from '../../errors.ts';
import type { ServerEncryption } from '../../input/s3/write.ts';
import { type Flags, flagText } from '../../ui/flags.ts';

export const SSE_FLAGS = {
  sse: {
    kind: 'choice',
    words: ['AES256', 'aws:kms', 'aws:kms:dsse'],
    text: 'Ask S3 for this server-side encryption',
  },
  'sse-kms-key-id': { kind: 'text', text: 'Ask S3 to encrypt with this key of KMS; implies --sse aws:kms' },
} as const satisfies Flags;

/** The options for the server-side encryption of S3. */
export interface SseOptions {
  /** Server-side encryption to request from S3. Without it, the default of the bucket applies. */
  sse?: 'AES256' | 'aws:kms' | 'aws:kms:dsse' | undefined;
  /** Id, alias or ARN of the key in KMS. With it, `sse` defaults to `aws:kms`. */
  sseKmsKeyId?: string | undefined;
}

/** Returns undefined if no encryption is requested. Throws `usage` if the options contradict each other. */
export function readSseOptions({ sse, sseKmsKeyId }: SseOptions): ServerEncryption | undefined {
  if (sseKmsKeyId === undefined) return sse && { ServerSideEncryption: sse };
  // An unset variable in the shell must not choose another key.
  if (!/^[!-~]+$/.test(sseKmsKeyId))
    throw new UsageError(
      'usage',
      `${flagText('sse-kms-key-id')} must be the id, the alias or the ARN of a key`,
    );
  if (sse === 'AES256')
    throw new UsageError(
      'usage',
      `${flagText('sse-kms-key-id')} does not work with AES256, which uses no key of KMS`,
      {
        hint: `leave out ${flagText('sse')}`,
      },
    );
  return { ServerSideEncryption: sse ?? 'aws:kms', SSEKMSKeyId: sseKmsKeyId };
}
