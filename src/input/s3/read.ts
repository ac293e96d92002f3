/** Lists and downloads objects. A download yields one version of an object in full, or throws an error of access. */
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pacer } from '../../base/work/pacer.ts';
import { ToolError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { FolderEntry } from '../folder-entry.ts';
import { connectToS3, requestS3, type S3Session } from './client.ts';
import { isDenied, s3Error } from './failure.ts';
import type { S3Failure } from './retry.ts';
import { parseS3Url } from './url.ts';

/** Number of consecutive attempts without a new byte, after which a download fails. */
const ATTEMPTS_MAX = 3;
const RETRY_DELAY_MS = 100;
/** Limit of consecutive pages without a new key. S3 sends such pages while it passes over delete markers. */
const IDLE_PAGES_MAX = 1000;
const NOT_FOUND = 404;

/** Returns the objects and prefixes directly below `url`, sorted by name. */
export function listPrefix(url: string, context: Context): Promise<FolderEntry[]> {
  const { Bucket, Key } = parseS3Url(url);
  const Prefix = Key === '' || Key.endsWith('/') ? Key : `${Key}/`;
  return requestS3({ verb: 'list', url }, context, async ({ sdk, client, options }) => {
    // A page can repeat the last key of the one before it.
    const distinct = new Map<string, FolderEntry>();
    const add = (entry: FolderEntry): void => void distinct.set(`${entry.isDirectory} ${entry.name}`, entry);
    const tokens = new Set<string>();
    let idlePageCount = 0;
    let ContinuationToken: string | undefined;
    for (;;) {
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
      const countBefore = distinct.size;
      for (const { Prefix: key = '' } of page.CommonPrefixes ?? [])
        add({ name: key.slice(Prefix.length).replace(/(?<=.)\/$/, ''), isDirectory: true });
      for (const { Key: key = '', Size: sizeBytes, LastModified: time } of page.Contents ?? [])
        add({
          name: key.slice(Prefix.length),
          isDirectory: false,
          sizeBytes,
          modifiedMs: time?.getTime(),
        });
      if (page.IsTruncated === false) break;
      ContinuationToken = page.NextContinuationToken;
      if (!ContinuationToken)
        throw new ToolError('s3.failed', `cannot list ${url}: the server sent only a part of the list`);
      idlePageCount = distinct.size > countBefore ? 0 : idlePageCount + 1;
      if (tokens.has(ContinuationToken) || idlePageCount === IDLE_PAGES_MAX)
        throw new ToolError('s3.failed', `cannot list ${url}: the list makes no progress`, {
          hint: 'check the server at AWS_ENDPOINT_URL, and any gateway in front of it',
        });
      tokens.add(ContinuationToken);
    }
    // Some programs store a folder as an empty object whose key is the prefix, with or without its slash, or ends in `_$folder$`.
    return [...distinct.values()]
      .filter(({ name }) => name !== '' && !name.endsWith('_$folder$'))
      .filter(({ name, sizeBytes }) => sizeBytes !== 0 || !distinct.has(`true ${name}`))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  });
}

/**
 * Rethrows the error of a request for an object, as NoSuchKey if the object is denied only because it does not exist.
 * S3 does that unless the whole bucket may be listed. A policy for `etcd/*` also denies the key `etcd`.
 */
async function explainDenial(
  error: unknown,
  url: string,
  { sdk, client, options }: S3Session,
): Promise<never> {
  if (!isDenied(error)) throw error;
  const { Bucket, Key } = parseS3Url(url);
  for (const Prefix of [Key, `${Key}/`]) {
    // The key itself would be the first of the list.
    const command = new sdk.ListObjectsV2Command({ Bucket, Prefix, Delimiter: '/', MaxKeys: 1 });
    const page = await client.send(command, options).catch((failure: unknown) => {
      if (!isDenied(failure)) throw failure;
    });
    if (!page) continue;
    const { Contents = [], CommonPrefixes = [], IsTruncated } = page;
    const isConclusive = IsTruncated === false || Contents.length + CommonPrefixes.length > 0;
    if (!isConclusive || Contents.some((object) => object.Key === Key)) break;
    throw { name: 'NoSuchKey' };
  }
  throw error;
}

/** Returns the size and time of an object, or undefined if it does not exist. */
export async function statObject(
  url: string,
  context: Context,
  { isInterruptible = true } = {},
): Promise<FolderEntry | undefined> {
  const object = parseS3Url(url);
  if (object.Key === '' || object.Key.endsWith('/')) return undefined;
  return await requestS3({ verb: 'read', url }, context, async (given) => {
    const session = isInterruptible ? given : { ...given, options: {} };
    const { sdk, client, options } = session;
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
      })
      .catch((error: unknown) => explainDenial(error, url, session))
      .catch((error: S3Failure) => {
        if (error.name !== 'NoSuchKey') throw error;
        return undefined;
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
  return requestS3({ verb: 'read', url }, context, async (session) => {
    const { sdk, client, options } = session;
    const resumed = first && { Range: `bytes=${from}-`, IfMatch: first.etag };
    const answer = await client
      .send(new sdk.GetObjectCommand({ ...parseS3Url(url), ...resumed }), options)
      .catch((error: unknown) => explainDenial(error, url, session));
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
    const download = await startDownload(url, doneBytes, { first, listedBytes }, context);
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
