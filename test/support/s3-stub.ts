/** An S3 server in memory with one bucket, in which a test can replace any answer. It checks no signatures. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';

export const SECRET_KEY = 'stub-secret-key';
export const SESSION_TOKEN = 'stub-session-token';
/** Small, so that every listing has several pages. */
const PAGE_SIZE = 3;

export interface StubRequest {
  method: string;
  key: string;
  query: URLSearchParams;
  headers: IncomingMessage['headers'];
  body: Buffer;
}

const md5 = (bytes: Uint8Array): Buffer => createHash('md5').update(bytes).digest();
const tag = (name: string, content: string | number): string => `<${name}>${content}</${name}>`;

/** Answers with an error of S3. Like that of AWS, its text repeats the session token. */
export function sendError(response: ServerResponse, status: number, code: string): true {
  response.writeHead(status).end(tag('Error', tag('Code', code) + tag('Message', SESSION_TOKEN)));
  return true;
}

/** Sets variables for one test. An undefined value removes the variable. */
export function setVariables(t: TestContext, variables: Record<string, string | undefined>): void {
  const before = process.env;
  const entries = Object.entries({ ...before, ...variables });
  process.env = Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  // The hooks of a test run in the order of their registration, so each one restores the real variables.
  t.after(() => void (process.env = ORIGINAL));
}

const ORIGINAL = process.env;

/** Returns the variables that direct the SDK to a server, and to nothing else on this host. */
export function s3Variables(endpoint: string): Record<string, string> {
  return {
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: SECRET_KEY,
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    AWS_EC2_METADATA_DISABLED: 'true',
    no_proxy: '*',
  };
}

/** Listens on a free port until the test ends, and returns the port. */
export async function listenFor(t: TestContext, server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

export class S3Stub {
  readonly objects = new Map<string, Buffer>();
  /** Open multipart uploads by id. */
  readonly uploads = new Map<string, { key: string; parts: Buffer[] }>();
  readonly requests: StubRequest[] = [];
  variables: Record<string, string> = {};
  /** Sees each request first. It returns true if it answers, or wants no answer. */
  intercept: (request: StubRequest, response: ServerResponse) => boolean | Promise<boolean> = () => false;

  /** Starts a stub for `s3://bucket`, and directs this process to it. */
  static async start(t: TestContext): Promise<S3Stub> {
    const stub = new S3Stub();
    const port = await listenFor(t, createServer(stub.listener));
    stub.variables = { ...s3Variables(`http://127.0.0.1:${port}`), AWS_SESSION_TOKEN: SESSION_TOKEN };
    setVariables(t, stub.variables);
    return stub;
  }

  readonly listener: RequestListener = (message, response) => {
    const { pathname, searchParams: query } = new URL(message.url!, 'http://stub');
    const key = decodeURIComponent(pathname).replace(/^\/bucket\/?/, '');
    const handle = async (body: Buffer): Promise<void> => {
      const request = { method: message.method!, key, query, headers: message.headers, body };
      this.requests.push(request);
      if (!(await this.intercept(request, response))) this.answer(request, response);
    };
    buffer(message).then(handle, () => response.destroy());
  };

  answer(request: StubRequest, response: ServerResponse): void {
    const { method, key, query, headers, body } = request;
    if (method === 'PUT' && headers['content-md5'] !== md5(body).toString('base64'))
      sendError(response, 400, 'BadDigest');
    else if (query.has('uploads') || query.has('uploadId')) this.#answerMultipart(request, response);
    else if (query.has('list-type')) response.end(this.#listing(query));
    else if (method === 'GET' || method === 'HEAD') this.sendObject(request, response);
    else {
      if (method === 'PUT') this.objects.set(key, body);
      else this.objects.delete(key);
      response.end();
    }
  }

  /** Sends an object. With `sizeMax`, the body stalls after that many bytes, and `onSent` is called. */
  sendObject(
    { key, headers }: StubRequest,
    response: ServerResponse,
    sizeMax?: number,
    onSent?: () => void,
  ): true {
    const object = this.objects.get(key);
    if (!object) return sendError(response, 404, 'NoSuchKey');
    const from = Number(/\d+/.exec(headers.range ?? '0')![0]);
    response.writeHead(headers.range ? 206 : 200, {
      ETag: `"${md5(object).toString('hex')}"`,
      'Content-Length': object.length - from,
      ...(headers.range && { 'Content-Range': `bytes ${from}-${object.length - 1}/${object.length}` }),
    });
    if (sizeMax === undefined || from + sizeMax >= object.length) response.end(object.subarray(from));
    else response.write(object.subarray(from, from + sizeMax), onSent);
    return true;
  }

  #listing(query: URLSearchParams): string {
    const prefix = query.get('prefix') ?? '';
    const below = [...this.objects.keys()].filter((key) => key.startsWith(prefix));
    const names = [
      ...new Set(below.map((key) => prefix + /^[^/]*\/?/.exec(key.slice(prefix.length))![0])),
    ].sort();
    const rest = names.filter((name) => name > (query.get('continuation-token') ?? ''));
    const page = rest.slice(0, PAGE_SIZE);
    const items = page.map((name) => {
      const size = this.objects.get(name)?.length;
      if (size === undefined) return tag('CommonPrefixes', tag('Prefix', name));
      return tag(
        'Contents',
        tag('Key', name) + tag('Size', size) + tag('LastModified', '2026-03-02T09:00:00Z'),
      );
    });
    const more =
      rest.length > PAGE_SIZE
        ? tag('IsTruncated', 'true') + tag('NextContinuationToken', page.at(-1)!)
        : tag('IsTruncated', 'false');
    return tag('ListBucketResult', items.join('') + more);
  }

  #answerMultipart({ method, key, query, body }: StubRequest, response: ServerResponse): void {
    const id = query.get('uploadId') ?? `upload-${this.requests.length}`;
    const upload = this.uploads.get(id);
    if (method === 'GET') {
      const items = Array.from(this.uploads, ([one, open]) =>
        tag('Upload', tag('Key', open.key) + tag('UploadId', one)),
      );
      response.end(tag('ListMultipartUploadsResult', items.join('')));
    } else if (query.has('uploads')) {
      this.uploads.set(id, { key, parts: [] });
      response.end(tag('InitiateMultipartUploadResult', tag('UploadId', id)));
    } else if (!upload) sendError(response, 404, 'NoSuchUpload');
    else if (method === 'PUT') {
      upload.parts[Number(query.get('partNumber')) - 1] = body;
      response.writeHead(200, { ETag: '"part"' }).end();
    } else {
      if (method === 'POST') this.objects.set(key, Buffer.concat(upload.parts));
      this.uploads.delete(id);
      response.end(method === 'POST' ? tag('CompleteMultipartUploadResult', tag('Key', key)) : '');
    }
  }
}
