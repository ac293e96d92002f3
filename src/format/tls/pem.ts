/** Reads PEM like Go's encoding/pem: blocks may have any type, and text between them is ignored. */

export interface PemBlock {
  type: string;
  /** The block's source text. */
  text: string;
}

const BLOCK = /^-----BEGIN ([^\r\n]*?)-----[ \t]*\r?\n[^]*?^-----END \1-----[ \t]*\r?$/gm;

/** Returns all blocks of a file, in order. */
export function pemBlocks(content: Uint8Array): PemBlock[] {
  const text = Buffer.from(content).toString('latin1');
  return [...text.matchAll(BLOCK)].map((match) => ({ type: match[1]!, text: `${match[0]}\n` }));
}
