/** Verifies a new archive by reading it back with the ordinary archive reader. */
import { createHash } from 'node:crypto';
import { CorruptError } from '../errors.ts';
import { readParts, type ReadPartsOptions } from '../format/archive/reader.ts';

export interface ExpectedPart {
  name: string;
  /** SHA-256 of the part, in hex. */
  sha256: string;
}

/** The limits for untrusted archives do not apply to one that was just written. */
const LIMITS = { sizeBytesMax: Infinity, ratioMax: Infinity, entriesMax: Infinity };

/** Throws `CorruptError` unless the file at `path`, or the stream, holds these parts, in this order and nothing else. */
export async function assertReadsBack(
  path: string,
  expected: readonly ExpectedPart[],
  signal: AbortSignal | undefined,
  stream: Pick<ReadPartsOptions, 'input' | 'identities' | 'progress'> = {},
): Promise<void> {
  const fail = (message: string): never => {
    throw new CorruptError('backup.digest', `the archive does not read back as it was written: ${message}`, {
      where: { file: path },
      hint: 'write to another disk: this disk or the memory is faulty',
    });
  };
  const report = ({ message }: { message: string }): void => fail(message);
  let count = 0;
  for await (const part of readParts(path, { ...stream, report, limits: LIMITS, signal })) {
    const digest = createHash('sha256');
    for await (const chunk of part.chunks) digest.update(chunk);
    const wanted = expected[count++];
    if (digest.digest('hex') !== wanted?.sha256) fail(`${part.name} differs`);
  }
  if (count < expected.length) fail(`${expected[count]!.name} is missing`);
}
