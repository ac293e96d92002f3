/** Names of objects and prefixes in S3. As in the AWS CLI, a key is written as it is, without percent-encoding. */
import { UsageError } from '../../errors.ts';

const SCHEME = 's3://';

export const isS3Url = (operand: string): boolean => operand.startsWith(SCHEME);

/** Splits `s3://bucket/key`. Throws `usage` without repeating the URL, which may hold a password. */
export function parseS3Url(url: string): { Bucket: string; Key: string } {
  const [Bucket = '', ...names] = url.slice(SCHEME.length).split('/');
  if (/^[\w.-]+$/.test(Bucket)) return { Bucket, Key: names.join('/') };
  throw new UsageError('usage', 'a URL of S3 must have the form s3://BUCKET/KEY', {
    hint: 'credentials and the endpoint come from AWS_* variables or a profile',
  });
}

/** The way to any storage that rclone supports. */
export const GATEWAY_HINT =
  'run "rclone serve s3 REMOTE: --auth-key ID,SECRET", set AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for it, and pass s3://BUCKET/PREFIX';

/** Throws `usage` for a URL of Azure or Google Cloud. The message omits the URL, which may hold a token. */
export function assertNoOtherCloud(operand: string): void {
  if (/^(?:az|azure|abfss?|wasbs?|gs|gcs):\/\//i.test(operand))
    throw new UsageError('usage', 'Azure and Google Cloud Storage need a gateway to S3', {
      hint: GATEWAY_HINT,
    });
}
