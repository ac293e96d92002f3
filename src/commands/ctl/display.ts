/** Prints responses in the format that `--write-out` selects. */
import { latin1 } from '../../base/bytes/order.ts';
import type { Message } from '../../format/proto/field.ts';
import type { ResponseHeader } from '../../format/proto/kvpb.ts';
import type { KeyValue } from '../../format/proto/mvccpb.ts';
import { type ShownKey, shownKeyParts } from '../../inspect/keys/shown-key.ts';
import type { FlagValues } from '../../ui/flags.ts';
import { endOutput, writeBuffered } from '../../ui/output.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { headerFields } from '../../ui/print/key-answer.ts';
import { writeKeyFields, writeSimpleKey } from '../../ui/print/key-value.ts';
import { CtlError } from './exit.ts';
import { CTL_FLAGS } from './global-flags.ts';
import { goStruct } from './go-json.ts';

export type CtlFormat = (typeof CTL_FLAGS)['write-out']['words'][number];

/** Printers of one result, by format. Each returns its output, or writes it with `writeBuffered`. */
export type Views = Partial<Record<CtlFormat, (() => string | Uint8Array | void) | undefined>>;

export const NO_HEADER: ResponseHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

/** Returns the error for a format that a command does not have. */
export function unsupportedFormat(format: CtlFormat): CtlError {
  return new CtlError('badFeature', `${format} not supported as output format`);
}

export function toShownKey({ key, value, createRevision, modRevision, version, lease }: KeyValue): ShownKey {
  const valueSize = value.length;
  return {
    key: latin1(key),
    createRevision,
    modRevision,
    version,
    lease,
    valueSize,
    value: shownKeyParts(value),
  };
}

export class Display {
  readonly isHex: boolean;
  readonly #format: string;

  constructor(flags: FlagValues<typeof CTL_FLAGS>) {
    this.isHex = flags.hex;
    this.#format = flags['write-out'];
  }

  /** The requested format. Throws if there is no such format. */
  get format(): CtlFormat {
    const format = CTL_FLAGS['write-out'].words.find((word) => word === this.#format);
    if (format === undefined) throw new CtlError('badFeature', 'unsupported output format');
    return format;
  }

  /** Prints the view for the requested format, and flushes stdout. Throws if there is no such view. */
  show(views: Views): void {
    const view = views[this.format];
    if (!view) throw unsupportedFormat(this.format);
    const output = view();
    if (output) writeBuffered(output);
    endOutput();
  }

  /** Prints a response. Its field table supplies the views `json` and `protobuf`, unless `views` overrides them. */
  response<V>(of: Message<V>, value: V, views: Views): void {
    this.show({
      json: () => `${encodeJson(goStruct(of, value))}\n`,
      protobuf: () => of.encode(value as Parameters<Message<V>['encode']>[0]),
      ...views,
    });
  }

  /** Formats a response header in the `fields` format. */
  header(header: ResponseHeader | undefined): string {
    return headerFields(header ?? NO_HEADER, this);
  }

  /** Writes a key in the format `simple` or `fields`. `prefix` precedes the names of the fields. */
  key(kv: KeyValue, prefix = ''): void {
    if (this.#format === 'fields') writeKeyFields(toShownKey(kv), this, prefix);
    else writeSimpleKey(toShownKey(kv), this);
  }
}
