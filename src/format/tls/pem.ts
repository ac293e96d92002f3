/** Reads PEM like Go's encoding/pem: blocks may have any type, and text between them is ignored. */

export interface PemBlock {
  type: string;
  /** The block's source text. */
  text: string;
}

const BLOCK =
  /^-----BEGIN ([^\r\n]*?)-----[ \t]*\r?\n((?:(?!-----BEGIN )[^])*?)^-----END \1-----[ \t]*\r?$/gm;
const HEADERS = /^(?:[^\n:]*:[^\n]*\n)*/;

function isBase64(body: string): boolean {
  const data = body.replace(HEADERS, '').replaceAll(/[ \t\r\n]/g, '');
  return data.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(data);
}

/** Returns the blocks of a file, in order. A block that is cut off or is not base64 is skipped. */
export function pemBlocks(content: Uint8Array): PemBlock[] {
  const text = Buffer.from(content).toString('latin1');
  return [...text.matchAll(BLOCK)]
    .filter((match) => isBase64(match[2]!))
    .map((match) => ({ type: match[1]!, text: `${match[0]}\n` }));
}

/** Returns a file without the broken blocks, which Go skips and OpenSSL rejects. A file without a sound block is unchanged. */
export function withoutBrokenBlocks(content: Buffer): string {
  const texts = pemBlocks(content).map(({ text }) => text);
  return texts.join('') || content.toString();
}
