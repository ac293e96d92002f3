/** Reads key pairs and CA certificates as Go does, and with its messages. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { createSecureContext, rootCertificates } from 'node:tls';
import { isDirectory, isFile, listNames } from '../../base/fs/directory.ts';
import { UsageError } from '../../errors.ts';
import { readSmallFile, readTextFile } from '../../base/fs/small-file.ts';
import { pemBlocks } from './pem.ts';
import { certificatesIn } from './trust.ts';

const wrong = (message: string, cause?: unknown): UsageError =>
  new UsageError('server.config', message, { cause });

/** A certificate chain and its private key, in PEM. */
export interface KeyPair {
  cert: string;
  key: string;
}

/**
 * Reads and checks a key pair. If it is invalid, throws `usage.key-pair`, which names both files and has Go's message as
 * its cause (crypto/tls `X509KeyPair`).
 */
export function readKeyPair(certFile: string, keyFile: string, read = readConfigured): KeyPair {
  const contents = { cert: read(certFile), key: read(keyFile) };
  try {
    const pair = { cert: chainIn(contents.cert), key: keyIn(contents.key) };
    const leaf = parseCertificate(pair.cert);
    const key = parseKey(pair.key);
    if (key.asymmetricKeyType !== leaf.publicKey.asymmetricKeyType)
      throw wrong('tls: private key type does not match public key type');
    if (!leaf.checkPrivateKey(key)) throw wrong('tls: private key does not match public key');
    return pair;
  } catch (cause) {
    throw unusablePair({ certFile, keyFile }, cause);
  }
}

interface PairPaths {
  certFile?: string | undefined;
  keyFile?: string | undefined;
}

/** Reads the key pair of a client, if it has one. Throws `usage.key-pair`, and `io.` errors. */
export function readClientKeyPair({ certFile, keyFile }: PairPaths): KeyPair | undefined {
  if (certFile === undefined && keyFile === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined) {
    const missing = certFile === undefined ? 'certificate' : 'key';
    throw new UsageError('usage.key-pair', `cannot use ${certFile ?? keyFile} without its ${missing}`);
  }
  const { cert, key } = readKeyPair(certFile, keyFile, readClientFile);
  // Go ignores a malformed block in a chain, and OpenSSL does not.
  const pair = { cert: certificatesIn(cert).join(''), key };
  try {
    // OpenSSL has further rules, such as a minimum size of the key.
    createSecureContext({ ...pair, ciphers: 'DEFAULT:@SECLEVEL=1' });
  } catch (cause) {
    throw unusablePair({ certFile, keyFile }, cause);
  }
  return pair;
}

/** Reads a TLS file of a client. Throws like `readTextFile`. */
export const readClientFile = (path: string): Buffer => Buffer.from(readTextFile(path));

function unusablePair({ certFile, keyFile }: PairPaths, cause: unknown): UsageError {
  const message = `cannot use the certificate ${certFile} with the key ${keyFile}: ${(cause as Error).message}`;
  return new UsageError('usage.key-pair', message, { cause });
}

function chainIn(content: Buffer): string {
  const blocks = pemBlocks(content);
  const found = blocks.filter(({ type }) => type === 'CERTIFICATE').map(({ text }) => text);
  if (found.length > 0) return found.join('');
  if (blocks.length === 0) throw wrong('tls: failed to find any PEM data in certificate input');
  const types = blocks.map(({ type }) => type);
  if (types.length === 1 && types[0]!.endsWith('PRIVATE KEY')) {
    throw wrong(
      'tls: failed to find certificate PEM data in certificate input, ' +
        'but did find a private key; PEM inputs may have been switched',
    );
  }
  throw wrong(
    'tls: failed to find "CERTIFICATE" PEM block in certificate input after ' +
      `skipping PEM blocks of the following types: [${types.join(' ')}]`,
  );
}

function keyIn(content: Buffer): string {
  const blocks = pemBlocks(content);
  const found = blocks.find(({ type }) => type === 'PRIVATE KEY' || type.endsWith(' PRIVATE KEY'));
  if (found) return found.text;
  if (blocks.length === 0) throw wrong('tls: failed to find any PEM data in key input');
  const types = blocks.map(({ type }) => type);
  if (types.length === 1 && types[0] === 'CERTIFICATE')
    throw wrong('tls: found a certificate rather than a key in the PEM for the private key');
  throw wrong(
    'tls: failed to find PEM block with type ending in "PRIVATE KEY" in key input ' +
      `after skipping PEM blocks of the following types: [${types.join(' ')}]`,
  );
}

function parseKey(pem: string): KeyObject {
  if (/^-----BEGIN ENCRYPTED |^Proc-Type: 4,ENCRYPTED/m.test(pem))
    throw wrong('tls: failed to parse private key: encrypted keys are not supported');
  try {
    return createPrivateKey(pem);
  } catch (cause) {
    throw wrong(`tls: failed to parse private key: ${(cause as Error).message}`, cause);
  }
}

function parseCertificate(pem: string): X509Certificate {
  try {
    return new X509Certificate(pem);
  } catch (cause) {
    throw wrong(`x509: malformed certificate: ${(cause as Error).message}`, cause);
  }
}

/** Reads CA certificates. As in Go, every PEM block must be a certificate, and an empty file trusts no client. */
export function readAuthorities(path: string): X509Certificate[] {
  return pemBlocks(readConfigured(path)).map(({ text }) =>
    parseCertificate(text.replaceAll(/-----(BEGIN|END) [^-]*-----/g, '-----$1 CERTIFICATE-----')),
  );
}

/** Paths of the system CA bundles on Linux distributions, in Go's search order (crypto/x509 `certFiles`). */
const SYSTEM_BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/** Returns the CAs that Go trusts if no CA file is set: those of `SSL_CERT_FILE` or a bundle, and of `SSL_CERT_DIR`. */
export function systemAuthorities(): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories = '' } = process.env;
  const bundle = (file ? [file] : SYSTEM_BUNDLES).find(isFile);
  const listed = directories
    .split(':')
    .filter(isDirectory)
    .flatMap((directory) => listNames(directory).map((name) => join(directory, name)));
  const blocks = [bundle ?? [], listed.filter(isFile)]
    .flat()
    .flatMap((path) => pemBlocks(readConfigured(path)));
  const found = blocks.filter(({ type }) => type === 'CERTIFICATE').map(({ text }) => text);
  return bundle === undefined && !file ? [...found, ...rootCertificates] : found;
}

/** Reads a file. Throws `server.config` with Go's message. */
export function readConfigured(path: string): Buffer {
  try {
    return readSmallFile(path);
  } catch (cause) {
    throw new UsageError('server.config', (cause as Error).message, { cause });
  }
}
