/**
 * Memory accounting for a plain HTTP request. The incomplete request body and the unread response count towards the
 * memory limit of the connection, as they do for a gRPC call.
 */
import type { Work } from '../../bytes/work/steps.ts';
import type { Call } from './handler-types.ts';
import type { OpenCall, OpenCalls } from './open-calls.ts';
import { HARMLESS_BYTES } from './open-calls.ts';

/** The interface through which a body reader reports its memory use, and a handler gets turns. */
export interface BodyAccount extends Pick<Call, 'inTurns'> {
  /** Records how many bytes the reader holds. Pauses a large body if the server is over its memory limit. */
  hold(sizeBytes: number): void;
  /** Whether the body is paused. It resumes automatically, and the reader must not resume it. */
  readonly isHeldUp: boolean;
  /** Counts a message that exceeds the size limit. */
  noteTooLong(): void;
}

/** The parts of a request used for accounting. An HTTP/2 request also buffers bytes in its stream. */
interface Body {
  readonly readableLength: number;
  pause(): unknown;
  resume(): unknown;
  stream?: { readonly readableLength: number };
}

export interface HttpCallOptions {
  calls: OpenCalls;
  request: Body;
  response: { readonly writableLength: number };
  rawHeaders: readonly string[];
}

export class HttpCall implements OpenCall, BodyAccount {
  readonly beganMs = performance.now();
  bodyBytes = 0;
  replyBytes = 0;
  isHeldUp = false;
  readonly #options: HttpCallOptions;
  readonly #headerBytes: number;
  /** Largest size that the body has had, and whether the handler keeps it while it waits for turns. */
  #bodyBytesMax = 0;
  #isInTurns = false;

  constructor(options: HttpCallOptions) {
    this.#options = options;
    this.#headerBytes = options.rawHeaders.reduce((sum, text) => sum + text.length, 0);
  }

  /** Size of the headers and of buffered body bytes that the handler has not read or still keeps. */
  get requestBytes(): number {
    const { request } = this.#options;
    const keptBytes = this.#isInTurns ? this.#bodyBytesMax : 0;
    return this.#headerBytes + keptBytes + request.readableLength + (request.stream?.readableLength ?? 0);
  }

  /** Buffered bytes of an unfinished response. A finished response counts towards `replyBytes` instead. */
  get queuedBytes(): number {
    return this.replyBytes > 0 ? 0 : this.#options.response.writableLength;
  }

  hold(sizeBytes: number): void {
    const { calls, request } = this.#options;
    calls.holdBody(this, sizeBytes);
    this.#bodyBytesMax = Math.max(this.#bodyBytesMax, sizeBytes);
    if (sizeBytes < HARMLESS_BYTES) this.proceed();
    else if (!this.isHeldUp && calls.isServerFull) {
      this.isHeldUp = true;
      calls.heldUp(1);
      request.pause();
    }
  }

  proceed(): void {
    if (!this.isHeldUp) return;
    this.left();
    this.#options.request.resume();
  }

  left(): void {
    if (!this.isHeldUp) return;
    this.isHeldUp = false;
    this.#options.calls.heldUp(-1);
  }

  inTurns(work: Work<Uint8Array>): Uint8Array | Promise<Uint8Array> {
    this.#isInTurns = true;
    return this.#options.calls.inTurns(this, work);
  }

  noteTooLong(): void {
    this.#options.calls.noteTooLong();
  }

  /** Records that the response is complete. `lastBytes` is the size of the final chunk, which is not yet written. */
  replied(lastBytes: number): void {
    if (this.replyBytes > 0) return;
    const sizeBytes = this.#options.response.writableLength + lastBytes;
    if (this.#options.calls.replied(sizeBytes, this)) this.replyBytes = sizeBytes;
  }

  /** Returns false, because the body reader enforces its own timeout and handles shutdown. */
  isLate(): boolean {
    return false;
  }

  expire(): void {}

  dismiss(): void {}
}
