/** Stores and removes objects. An object appears only when all of its bytes have arrived. */
import { createHash } from 'node:crypto';
import type { Extent } from '../../base/fs/chunks.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { requestS3, type S3Session } from './client.ts';
import { isDenied } from './failure.ts';
import { statObject } from './read.ts';
import type { S3Failure } from './retry.ts';
import { parseS3Url } from './url.ts';

/** S3 allows 10,000 parts, so an object can have 167 GB. */
export const UPLOAD_PART_SIZE = 16 << 20;

/** Server-side encryption, in the fields of S3's requests. Without them, the default of the bucket applies. */
export interface ServerEncryption {
  ServerSideEncryption?: 'AES256' | 'aws:kms' | 'aws:kms:dsse';
  SSEKMSKeyId?: string;
}

/**
 * Uploads `source`, and returns the encryption that the server reports. A failed or interrupted multipart upload is
 * aborted. Throws `s3.` and `io.` errors.
 */
export async function writeObject(
  url: string,
  source: Extent,
  context: Context,
  encryption: ServerEncryption = {},
): Promise<string | undefined> {
  const object = parseS3Url(url);
  const progress = context.progress?.(`uploading ${url}`);
  const buffer = Buffer.allocUnsafe(Math.min(source.size, UPLOAD_PART_SIZE));
  const partAt = (offset: number): { Body: Buffer; ContentMD5: string } => {
    const Body = buffer.subarray(0, source.size - offset);
    source.readInto(offset, Body);
    progress?.(offset, source.size);
    return { Body, ContentMD5: createHash('md5').update(Body).digest('base64') };
  };
  let UploadId: string | undefined;
  const upload = async ({ sdk, client, options }: S3Session): Promise<string | undefined> => {
    if (source.size <= UPLOAD_PART_SIZE) {
      const whole = new sdk.PutObjectCommand({ ...object, ...encryption, ...partAt(0) });
      return (await client.send(whole, options)).ServerSideEncryption;
    }
    // This request is not interrupted, because only its answer allows to abort the upload.
    const created = await client.send(new sdk.CreateMultipartUploadCommand({ ...object, ...encryption }));
    ({ UploadId } = created);
    const Parts = [];
    for (let offset = 0; offset < source.size; offset += UPLOAD_PART_SIZE) {
      const PartNumber: number = Parts.length + 1;
      const part = new sdk.UploadPartCommand({ ...object, UploadId, PartNumber, ...partAt(offset) });
      Parts.push({ PartNumber, ETag: (await client.send(part, options)).ETag });
    }
    const end = new sdk.CompleteMultipartUploadCommand({ ...object, UploadId, MultipartUpload: { Parts } });
    await client.send(end, options).catch(async (error: S3Failure) => {
      // If the answer was lost, the retry finds no upload, but the object exists.
      if (error.name !== 'NoSuchUpload' || (await statObject(url, context))?.sizeBytes !== source.size)
        throw error;
    });
    return created.ServerSideEncryption;
  };
  try {
    return await requestS3({ verb: 'write', url }, context, (session) =>
      upload(session).catch((error: unknown) => {
        throw isDenied(error) ? deniedUpload(url, encryption) : error;
      }),
    );
  } catch (error) {
    if (UploadId !== undefined)
      await abortUpload({ url, id: UploadId }, context).catch(() =>
        context.log.warn({ url }, 'the multipart upload could not be aborted; a later run removes it'),
      );
    throw error;
  }
}

/** The answer does not say which statement of a policy has denied the upload. */
function deniedUpload(url: string, { ServerSideEncryption: algorithm }: ServerEncryption): ToolError {
  const hint =
    algorithm === undefined
      ? 'allow s3:PutObject; if the policy of the bucket demands server-side encryption, pass --sse or --sse-kms-key-id'
      : 'allow s3:PutObject with this server-side encryption, and for a key of KMS kms:GenerateDataKey and kms:Decrypt';
  return new ToolError('io.permission', `cannot write ${url}: access is denied (AccessDenied, HTTP 403)`, {
    hint,
  });
}

export interface OpenUpload {
  url: string;
  id: string;
}

/** Discards the parts of an upload, even after an interruption. */
export async function abortUpload({ url, id }: OpenUpload, context: Context): Promise<void> {
  await requestS3({ verb: 'abort the upload of', url }, context, ({ sdk, client }) =>
    client.send(new sdk.AbortMultipartUploadCommand({ ...parseS3Url(url), UploadId: id })),
  );
}

/** Returns up to 1,000 unfinished multipart uploads whose URL begins with `start`. */
export function listUploads(start: string, context: Context): Promise<OpenUpload[]> {
  const { Bucket, Key: Prefix } = parseS3Url(start);
  return requestS3({ verb: 'list the uploads to', url: start }, context, async ({ sdk, client, options }) => {
    const { Uploads = [] } = await client.send(
      new sdk.ListMultipartUploadsCommand({ Bucket, Prefix }),
      options,
    );
    return Uploads.map(({ Key, UploadId = '' }) => ({ url: `s3://${Bucket}/${Key}`, id: UploadId }));
  });
}

/**
 * Removes an object, even after an interruption. A missing object is not an error. Returns whether the bucket has
 * versioning, and so has only hidden the object.
 */
export async function removeObject(url: string, context: Context): Promise<boolean> {
  const { DeleteMarker = false } = await requestS3({ verb: 'remove', url }, context, ({ sdk, client }) =>
    client.send(new sdk.DeleteObjectCommand(parseS3Url(url))),
  );
  return DeleteMarker;
}
