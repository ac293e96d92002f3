/** Stores and removes objects. An object appears only when all of its bytes have arrived. */
import { createHash } from 'node:crypto';
import type { Extent } from '../../base/fs/chunks.ts';
import type { Context } from '../../context.ts';
import { requestS3, type S3Failure } from './client.ts';
import { statObject } from './read.ts';
import { parseS3Url } from './url.ts';

/** S3 allows 10,000 parts, so an object can have 167 GB. */
export const UPLOAD_PART_SIZE = 16 << 20;

/** Uploads `source`. A failed or interrupted multipart upload is aborted. Throws `s3.` and `io.` errors. */
export async function writeObject(url: string, source: Extent, context: Context): Promise<void> {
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
  try {
    await requestS3(`write ${url}`, context, async ({ sdk, client }, options) => {
      if (source.size <= UPLOAD_PART_SIZE)
        return await client.send(new sdk.PutObjectCommand({ ...object, ...partAt(0) }), options);
      // This request is not interrupted, because only its answer allows to abort the upload.
      ({ UploadId } = await client.send(new sdk.CreateMultipartUploadCommand(object)));
      const Parts = [];
      for (let offset = 0; offset < source.size; offset += UPLOAD_PART_SIZE) {
        const PartNumber: number = Parts.length + 1;
        const part = new sdk.UploadPartCommand({ ...object, UploadId, PartNumber, ...partAt(offset) });
        Parts.push({ PartNumber, ETag: (await client.send(part, options)).ETag });
      }
      const end = new sdk.CompleteMultipartUploadCommand({ ...object, UploadId, MultipartUpload: { Parts } });
      return await client.send(end, options).catch(async (error: S3Failure) => {
        // If the answer was lost, the retry finds no upload, but the object exists.
        if (error.name !== 'NoSuchUpload' || (await statObject(url, context))?.sizeBytes !== source.size)
          throw error;
      });
    });
  } catch (error) {
    if (UploadId !== undefined)
      await abortUpload({ url, id: UploadId }, context).catch(() =>
        context.log.warn({ url }, 'the multipart upload could not be aborted; a later run removes it'),
      );
    throw error;
  }
}

export interface OpenUpload {
  url: string;
  id: string;
}

/** Discards the parts of an upload, even after an interruption. */
export async function abortUpload({ url, id }: OpenUpload, context: Context): Promise<void> {
  await requestS3(`abort the upload of ${url}`, context, ({ sdk, client }) =>
    client.send(new sdk.AbortMultipartUploadCommand({ ...parseS3Url(url), UploadId: id })),
  );
}

/** Returns up to 1,000 unfinished multipart uploads whose URL begins with `start`. */
export function listUploads(start: string, context: Context): Promise<OpenUpload[]> {
  const { Bucket, Key: Prefix } = parseS3Url(start);
  return requestS3(`list the uploads to ${start}`, context, async ({ sdk, client }, options) => {
    const { Uploads = [] } = await client.send(
      new sdk.ListMultipartUploadsCommand({ Bucket, Prefix }),
      options,
    );
    return Uploads.map(({ Key, UploadId = '' }) => ({ url: `s3://${Bucket}/${Key}`, id: UploadId }));
  });
}

/** Removes an object, even after an interruption. A missing object is not an error. */
export async function removeObject(url: string, context: Context): Promise<void> {
  await requestS3(`remove ${url}`, context, ({ sdk, client }) =>
    client.send(new sdk.DeleteObjectCommand(parseS3Url(url))),
  );
}
