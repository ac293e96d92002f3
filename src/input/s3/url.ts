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
