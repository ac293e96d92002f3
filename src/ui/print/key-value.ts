/** Streams a key and its value in etcdctl's formats. Every function returns false once stdout is closed. */
import { escapeText } from '../../base/text/go-text.ts';
import type { ShownKey } from '../../inspect/keys/shown-key.ts';
import { writeBuffered } from '../output.ts';
import { GoQuoter, hexText } from '../../base/text/shown-text.ts';

export interface HexOption {
  /** Whether to print bytes and ids in hex, as `etcdctl --hex` does. */
  isHex: boolean;
}

/** Internal function behind `toString('base64')`. It works on any Uint8Array. */
const { base64Slice } = Buffer.prototype as unknown as {
  base64Slice: (this: Uint8Array, start: number, end: number) => string;
};
const base64 = (bytes: Uint8Array): string => base64Slice.call(bytes, 0, bytes.length);

const keyBytes = (key: string): Buffer => Buffer.from(key, 'latin1');

/** Writes the key and the value on one line each, without escaping. */
export function writeSimpleKey(
  { key, value }: ShownKey,
  { isHex, isValueOnly = false }: HexOption & { isValueOnly?: boolean },
): boolean {
  const shown = (bytes: Uint8Array): string | Uint8Array => (isHex ? hexText(bytes) : bytes);
  if (!isValueOnly) {
    writeBuffered(shown(keyBytes(key)));
    writeBuffered('\n');
  }
  for (const part of value) writeBuffered(shown(part));
  return writeBuffered('\n');
}

/** Writes an mvccpb.KeyValue as `encoding/json` does: bytes in base64, zero fields omitted. */
export function writeJsonKey(shown: ShownKey): boolean {
  const { key, createRevision, modRevision, version, valueSize, value, lease } = shown;
  let head = `{"key":"${base64(keyBytes(key))}"`;
  if (createRevision > 0) head += `,"create_revision":${createRevision}`;
  if (modRevision > 0) head += `,"mod_revision":${modRevision}`;
  if (version > 0) head += `,"version":${version}`;
  if (valueSize > 0) {
    writeBuffered(`${head},"value":"`);
    for (const part of value) writeBuffered(base64(part));
    head = '"';
  }
  return writeBuffered(lease === 0n ? `${head}}` : `${head},"lease":${lease}}`);
}

/** Writes one `"Key" : "a"` line per field, with `prefix` before each name. */
export function writeKeyFields(shown: ShownKey, { isHex }: HexOption, prefix = ''): boolean {
  const { key, createRevision, modRevision, version, value, lease } = shown;
  writeBuffered(
    `"${prefix}Key" : "${escapeText(keyBytes(key))}"\n"${prefix}CreateRevision" : ${createRevision}\n` +
      `"${prefix}ModRevision" : ${modRevision}\n"${prefix}Version" : ${version}\n"${prefix}Value" : "`,
  );
  const quoter = new GoQuoter();
  for (const part of value) writeBuffered(quoter.add(part));
  const shownLease = isHex ? lease.toString(16).padStart(16, '0') : lease;
  return writeBuffered(`${quoter.end()}"\n"${prefix}Lease" : ${shownLease}\n`);
}
