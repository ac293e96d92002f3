/** Recognizes unsupported compression and encryption formats, so that they are not reported as damage. */
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { UnsupportedError } from '../../errors.ts';
import { step } from '../../base/text/step.ts';
import type { Archive } from './archive.ts';

interface Program {
  name: string;
  /** Possible first bytes; null matches any byte. */
  starts: ReadonlyArray<ReadonlyArray<number | null>>;
  /** Command that decrypts the file, for encrypted formats. */
  decrypt?: ShellText;
  /** Command that unpacks the file, if it is not `NAME -d`. */
  unpack?: ShellText;
  /** Whether the format is a text encoding. */
  isEncoding?: boolean;
  /** Whether the command reads standard input instead of a file argument. */
  isFilter?: boolean;
}

const ascii = (text: string): number[] => [...Buffer.from(text, 'latin1')];

const PROGRAMS: readonly Program[] = [
  { name: 'xz', starts: [[0xfd, 0x37, 0x7a, 0x58, 0x5a, 0x00]] },
  { name: 'bzip2', starts: [[0x42, 0x5a, 0x68]] },
  { name: 'lz4', starts: [[0x04, 0x22, 0x4d, 0x18]] },
  { name: 'lzip', starts: [ascii('LZIP\x01')] },
  { name: 'lzop', starts: [ascii('\x89LZO\0')] },
  { name: 'compress', starts: [[0x1f, 0x9d]], unpack: sh`gzip -dk` },
  { name: '7z', starts: [ascii('7z\xbc\xaf\x27\x1c')], unpack: sh`7z x` },
  { name: 'rar', starts: [ascii('Rar!\x1a\x07')], unpack: sh`unrar x` },
  {
    name: 'gpg',
    // RFC 4880 session key packet: a tag, a length of one or two bytes, and a version.
    starts: [[0x84, null, 3], [0x85, null, null, 3], [0x8c, null, 4], ascii('-----BEGIN PGP MESSAGE')],
    decrypt: sh`gpg -d`,
  },
  // The encrypted file does not record its cipher, so the command uses the most common cipher.
  {
    name: 'openssl',
    starts: [ascii('Salted__')],
    decrypt: sh`openssl enc -d -aes-256-cbc -pbkdf2`,
    isFilter: true,
  },
  // These patterns are the first bytes of a database and of a gzip file after text encoding.
  {
    name: 'base64',
    starts: [ascii('AAAAAAAAAAAEAAAAAAAAAO3aDO0'), ascii('H4sI')],
    isEncoding: true,
    isFilter: true,
  },
];

/** Returns the program that writes files beginning with `start`, or undefined if none is known. */
export function foreignProgramOf(start: Uint8Array): string | undefined {
  const isStart = (bytes: ReadonlyArray<number | null>): boolean =>
    bytes.length <= start.length && bytes.every((byte, at) => byte === null || start[at] === byte);
  return PROGRAMS.find(({ starts }) => starts.some(isStart))?.name;
}

/** Returns the error for a file that `program` wrote. */
export function foreignCompression(archive: Archive, program: string): UnsupportedError {
  const { decrypt, unpack, isEncoding, isFilter } = PROGRAMS.find(({ name }) => name === program)!;
  const path = archive.path ?? archive.entryName;
  const from = path === undefined ? '' : sh`${isFilter ? sh` <` : ''} ${argument(path)}`;
  if (isEncoding) {
    const command = sh`${argument(program)} -d${from} > NEW`;
    return unreadableWrapper(archive, { state: `encoded with ${program}`, verb: 'decode', command });
  }
  if (decrypt) {
    const command = sh`${decrypt}${from} > NEW`;
    return unreadableWrapper(archive, { state: `encrypted with ${program}`, verb: 'decrypt', command });
  }
  const command = sh`${unpack ?? sh`${argument(program)} -d${path === undefined ? '' : sh`k`}`}${from}`;
  return unreadableWrapper(archive, { state: `compressed with ${program}`, verb: 'unpack', command });
}

/** Returns the error for a wrapper that only `command` removes. */
export function unreadableWrapper(
  { file, path, entryName }: Archive,
  { state, verb, command }: { state: string; verb: string; command: ShellText },
): UnsupportedError {
  const error = (message: string, action: string): UnsupportedError =>
    new UnsupportedError('bundle.compression', message, { where: { file }, hint: step(action, command) });
  if (entryName !== undefined)
    return error(
      `${file} holds ${JSON.stringify(entryName)}, which is ${state}`,
      `extract that file with another tool, and then ${verb} it`,
    );
  return error(
    `${file} is ${state}`,
    path === undefined ? `${verb} the data first, in a pipe` : `${verb} it first`,
  );
}
