/** Lists and downloads objects. A download yields one version of an object in full, or throws an error of access. */
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pacer } from '../../base/work/pacer.ts';
import { ToolError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { FolderEntry } from '../folder-entry.ts';
import { connectToS3, requestS3, s3Error, type S3Failure } from './client.ts';
import { parseS3Url } from './url.ts';

/** Number of consecutive attempts without a new byte, after which a download fails. */
const ATTEMPTS_MAX = 3;
const RETRY_DELAY_MS = 100;
/** Longest outage that a download waits for, once it has begun. */
const OUTAGE_MS_MAX = 10_000;
const OUTAGE_DELAY_MS = 1000;
const NOT_FOUND = 404;

/** Returns the objects and prefixes directly below `url`, sorted by name. */
export function listPrefix(url: string, context: Context): Promise<FolderEntry[]> {
  const { Bucket, Key } = parseS3Url(url);
  const Prefix = Key === '' || Key.endsWith('/') ? Key : `${Key}/`;
  return requestS3(`list ${url}`, context, async ({ sdk, client }, options) => {
    const entries: FolderEntry[] = [];
    let ContinuationToken: string | undefined;
    do {
      const command = new sdk.ListObjectsV2Command({ Bucket, Prefix, Delimiter: '/', ContinuationToken });
      const page = await client.send(command, options);
      const keys = [
        ...(page.CommonPrefixes ?? []).map((folder) => folder.Prefix),
        ...(page.Contents ?? []).map((object) => object.Key),
      ];
      if (keys.some((key) => !key?.startsWith(Prefix)))
        throw new ToolError('s3.failed', `cannot list ${url}: the server has listed another prefix`, {
          hint: 'remove any // or /./ from the URL',
        });
      for (const { Prefix: key = '' } of page.CommonPrefixes ?? [])
        entries.push({ name: key.slice(Prefix.length).replace(/(?<=.)\/$/, ''), isDirectory: true });
      for (const { Key: key = '', Size: sizeBytes, LastModified: time } of page.Contents ?? [])
        entries.push({
          name: key.slice(Prefix.length),
          isDirectory: false,
          sizeBytes,
          modifiedMs: time?.getTime(),
        });
      const next = page.NextContinuationToken;
      if (page.IsTruncated !== false && (!next || next === ContinuationToken))
        throw new ToolError('s3.failed', `cannot list ${url}: the server sent only a part of the list`);
      ContinuationToken = page.IsTruncated === false ? undefined : next;
    } while (ContinuationToken !== undefined);
    // A page can repeat the last key of the one before it.
    const distinct = new Map(entries.map((entry) => [`${entry.isDirectory} ${entry.name}`, entry]));
    // Some programs store a folder as an empty object whose key is the prefix, with or without its slash, or ends in `_$folder$`.
    return [...distinct.values()]
      .filter(({ name }) => name !== '' && !name.endsWith('_$folder$'))
      .filter(({ name, sizeBytes }) => sizeBytes !== 0 || !distinct.has(`true ${name}`))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  });
}

/** Returns the size and time of an object, or undefined if it does not exist. */
export async function statObject(url: string, context: Context): Promise<FolderEntry | undefined> {
  const object = parseS3Url(url);
  if (object.Key === '' || object.Key.endsWith('/')) return undefined;
  return await requestS3(`read ${url}`, context, async ({ sdk, client }, options) => {
    const head = await client
      .send(new sdk.HeadObjectCommand(object), options)
      .catch(async (error: S3Failure) => {
        const status = error.$metadata?.httpStatusCode;
        if (status === NOT_FOUND) return undefined;
        if (status === undefined) throw error;
        // The answer to HEAD has no body, so only a GET shows the reason.
        const answer = await client.send(new sdk.GetObjectCommand(object), options);
        (answer.Body as Readable).destroy();
        return answer;
      });
    const name = object.Key.slice(object.Key.lastIndexOf('/') + 1);
    return (
      head && {
        name,
        isDirectory: false,
        sizeBytes: head.ContentLength,
        modifiedMs: head.LastModified?.getTime(),
      }
    );
  });
}

interface Download {
  body: Readable;
  /** Offset of the first byte of the body. A server that ignores ranges starts at 0. */
  offset: number;
  sizeBytes: number;
  /** Without it, nothing shows that a second answer is of the same object. */
  etag: string | undefined;
}

function startDownload(
  url: string,
  from: number,
  { first, listedBytes }: { first: Download | undefined; listedBytes: number | undefined },
  context: Context,
): Promise<Download> {
  return requestS3(`read ${url}`, context, async ({ sdk, client }, options) => {
    const resumed = first && { Range: `bytes=${from}-`, IfMatch: first.etag };
    const answer = await client.send(new sdk.GetObjectCommand({ ...parseS3Url(url), ...resumed }), options);
    const body = answer.Body as Readable;
    const [, start = 0, size = answer.ContentLength ?? listedBytes] =
      /(\d+)-\d+\/(\d+)/.exec(answer.ContentRange ?? '') ?? [];
    const [offset, sizeBytes] = [Number(start), Number(size)];
    // Some servers ignore If-Match.
    const isReplaced = first !== undefined && (answer.ETag !== first.etag || sizeBytes !== first.sizeBytes);
    // An answer without a version may be the page of a gateway, or a part of another object.
    const isIdentified = Boolean(answer.ETag || answer.LastModified);
    if (!isReplaced && isIdentified && offset <= from && sizeBytes >= 0)
      return { body, offset, sizeBytes, etag: answer.ETag };
    body.destroy();
    throw isReplaced
      ? { name: 'PreconditionFailed' }
      : new ToolError(
          's3.failed',
          `cannot read ${url}: the answer lacks its length or its ETag, or has another range`,
          { hint: 'check AWS_ENDPOINT_URL and the proxy' },
        );
  }).catch((error: unknown) => {
    if (!first || !(error instanceof ToolError) || error.code !== 'io.not-found') throw error;
    throw new ToolError('s3.changed', `cannot read ${url}: it was removed during the download`);
  });
}

/** Repeats a request while the server is unavailable. The retries of the SDK end within a second. */
async function afterOutage<T>(request: () => Promise<T>, limitMs: number): Promise<T> {
  const endMs = performance.now() + limitMs;
  for (; ; await sleep(OUTAGE_DELAY_MS)) {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof ToolError) || error.code !== 's3.failed' || performance.now() > endMs)
        throw error;
    }
  }
}

/**
 * Yields the bytes of an object, and resumes after a stalled or cut body. Throws `s3.` and `io.` errors, and
 * `s3.changed` if the object does not have the size with which it was listed.
 */
export async function* readObject(
  url: string,
  context: Context,
  listedBytes?: number,
): AsyncGenerator<Uint8Array> {
  const { signal } = context;
  const { timeoutMs } = await connectToS3(context);
  const pacer = new Pacer({
    signal,
    progress: context.progress?.(`downloading ${url}`, { isPreparation: true }),
  });
  let first: Download | undefined;
  let doneBytes = 0;
  for (let attempt = 1; ; attempt++) {
    const start = (): Promise<Download> => startDownload(url, doneBytes, { first, listedBytes }, context);
    const download = await (first ? afterOutage(start, Math.min(timeoutMs, OUTAGE_MS_MAX)) : start());
    first ??= download;
    if (first.sizeBytes !== (listedBytes ?? first.sizeBytes)) {
      first.body.destroy();
      throw new ToolError(
        's3.changed',
        `cannot read ${url}: it had ${listedBytes} bytes, and now has ${first.sizeBytes}`,
      );
    }
    let { offset } = download;
    let failure: unknown = { code: 'ECONNRESET' };
    try {
      for await (const chunk of download.body as AsyncIterable<Uint8Array>) {
        offset += chunk.length;
        if (offset <= doneBytes) continue;
        const fresh = chunk.subarray(chunk.length - (offset - doneBytes));
        doneBytes = offset;
        attempt = 0;
        yield fresh;
        if (pacer.isDue()) await pacer.yieldIfDue(doneBytes, first.sizeBytes);
      }
    } catch (error) {
      failure = error;
    }
    pacer.check();
    if (doneBytes === first.sizeBytes) return;
    if (attempt === ATTEMPTS_MAX || !first.etag)
      throw s3Error(failure, `read ${url} beyond byte ${doneBytes}`, timeoutMs);
    context.log.info({ url, offset: doneBytes }, 'resuming the download');
    await sleep(RETRY_DELAY_MS * attempt);
  }
}
