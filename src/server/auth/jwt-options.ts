/**
 * Parses `--auth-token jwt,…`: signing method, keys and token lifetime. Options and key files are read as in etcd
 * v3.6 server/auth/options.go and golang-jwt v5. Settings that would fail at the first login are rejected here.
 */
import {
  createPrivateKey,
  createPublicKey,
  createSecretKey,
  type KeyObject,
  X509Certificate,
} from 'node:crypto';
import { parseDuration } from '../../base/text/duration.ts';
import { UsageError } from '../../errors.ts';
import { readSmallFile } from '../../base/fs/small-file.ts';

interface KeyKind {
  /** Value of `KeyObject.asymmetricKeyType`. */
  type: 'rsa' | 'ec' | 'ed25519';
  name: string;
  /** Accepted encodings of a private key, in the order that golang-jwt tries them. */
  privateForms: readonly ('pkcs1' | 'sec1' | 'pkcs8')[];
  publicForms: readonly ('spki' | 'certificate' | 'pkcs1')[];
}

const RSA: KeyKind = {
  type: 'rsa',
  name: 'RSA',
  privateForms: ['pkcs1', 'pkcs8'],
  publicForms: ['spki', 'certificate', 'pkcs1'],
};
const EC: KeyKind = {
  type: 'ec',
  name: 'ECDSA',
  privateForms: ['sec1', 'pkcs8'],
  publicForms: ['spki', 'certificate'],
};
const ED: KeyKind = { type: 'ed25519', name: 'Ed25519', privateForms: ['pkcs8'], publicForms: ['spki'] };

/** OpenSSL curve names by standard name. */
const CURVES = { 'P-256': 'prime256v1', 'P-384': 'secp384r1', 'P-521': 'secp521r1' };

interface Method {
  /** Kind of key pair that the signing method needs. Undefined if the method uses a shared secret. */
  kind?: KeyKind;
  curve?: keyof typeof CURVES;
}

/** All values that etcd accepts for `sign-method`. */
const METHODS = {
  RS256: { kind: RSA },
  RS384: { kind: RSA },
  RS512: { kind: RSA },
  PS256: { kind: RSA },
  PS384: { kind: RSA },
  PS512: { kind: RSA },
  ES256: { kind: EC, curve: 'P-256' },
  ES384: { kind: EC, curve: 'P-384' },
  ES512: { kind: EC, curve: 'P-521' },
  HS256: {},
  HS384: {},
  HS512: {},
  EdDSA: { kind: ED },
} as const satisfies Record<string, Method>;
export type JwtAlgorithm = keyof typeof METHODS;
export const JWT_ALGORITHMS = Object.keys(METHODS) as readonly JwtAlgorithm[];

const DEFAULT_TTL_MS = 5 * 60_000;
/** Minimum size of an RSA key in bits. RFC 7518 requires this size, and the jose library enforces it. */
const RSA_BITS_MIN = 2048;

export const INVALID_AUTH_OPTIONS = 'auth: invalid auth options';
const MISSING_KEY = 'auth: missing key data';
const KEY_MISMATCH = "auth: public and private keys don't match";

export interface JwtKeys {
  /** A public key, or the shared secret. */
  verify: KeyObject;
  /** Key that signs tokens. Undefined if this server only verifies tokens that are issued elsewhere. */
  sign: KeyObject | undefined;
}

export interface JwtOptions {
  algorithm: JwtAlgorithm;
  keys: JwtKeys;
  ttlMs: number;
}

/** Option names that etcd supports. Others are logged and ignored. */
export const JWT_OPTION_NAMES: readonly string[] = ['sign-method', 'pub-key', 'priv-key', 'ttl'];

/** Reads options and key files. Throws a `UsageError` with etcd's message followed by the reason. */
export function jwtOptionsOf(options: ReadonlyMap<string, string>): JwtOptions {
  const ttlMs = ttlOf(options.get('ttl') ?? '');
  // Like etcd, read both key files before validating them, even if the signing method needs only one.
  const publicFile = keyFileOf(options, 'pub-key');
  const privateFile = keyFileOf(options, 'priv-key');
  const algorithm = algorithmOf(options.get('sign-method') ?? '');
  return { algorithm, ttlMs, keys: keysOf(algorithm, { publicFile, privateFile }) };
}

/** Returns an error with etcd's message followed by `problem`. */
export function invalidOptions(
  problem: string,
  text: string = INVALID_AUTH_OPTIONS,
  cause?: unknown,
): UsageError {
  return new UsageError('server.config', `${text}: ${problem}`, { upstream: text, cause });
}

function ttlOf(text: string): number {
  if (text === '') return DEFAULT_TTL_MS;
  const ttlMs = parseDuration(text);
  if (typeof ttlMs !== 'number') throw invalidOptions(`ttl: ${ttlMs.problem}`);
  // Reject a TTL of zero or less. etcd accepts it and then issues tokens that have already expired.
  if (ttlMs <= 0) throw invalidOptions(`ttl is ${text}, so that every token would be expired from the start`);
  return ttlMs;
}

function algorithmOf(text: string): JwtAlgorithm {
  if (Object.hasOwn(METHODS, text)) return text as JwtAlgorithm;
  const known = `one of ${JWT_ALGORITHMS.join(', ')}`;
  throw invalidOptions(
    text === '' ? `sign-method is missing: ${known}` : `sign-method is ${text}, not ${known}`,
  );
}

interface KeyFile {
  option: string;
  path: string;
  bytes: Buffer;
}

/** Reads a key file. Returns undefined if the option is unset or the file is empty; etcd treats both as no key. */
function keyFileOf(options: ReadonlyMap<string, string>, option: string): KeyFile | undefined {
  const path = options.get(option) ?? '';
  if (path === '') return undefined;
  try {
    const bytes = readSmallFile(path);
    return bytes.length > 0 ? { option, path, bytes } : undefined;
  } catch (error) {
    const { message } = error as Error;
    throw invalidOptions(`${option}: ${message}`, INVALID_AUTH_OPTIONS, error);
  }
}

interface KeyFiles {
  publicFile: KeyFile | undefined;
  privateFile: KeyFile | undefined;
}

function keysOf(algorithm: JwtAlgorithm, { publicFile, privateFile }: KeyFiles): JwtKeys {
  const method: Method = METHODS[algorithm];
  if (!method.kind) {
    if (!privateFile)
      throw invalidOptions(`${algorithm} needs a secret in the file of priv-key`, MISSING_KEY);
    const secret = createSecretKey(privateFile.bytes);
    return { verify: secret, sign: secret };
  }
  const sign = privateFile && privateKeyOf(privateFile, method.kind);
  const verify = publicFile && publicKeyOf(publicFile, method.kind);
  const key = sign ? createPublicKey(sign) : verify;
  if (!key) throw invalidOptions(`${algorithm} needs the file of pub-key, of priv-key, or both`, MISSING_KEY);
  if (verify && !verify.equals(key))
    throw invalidOptions(`${publicFile.path} is not the public key of ${privateFile!.path}`, KEY_MISMATCH);
  refuseUnfit(key, algorithm, (privateFile ?? publicFile)!);
  return { verify: key, sign };
}

/**
 * Throws if the key uses the wrong elliptic curve or is too short. etcd notices a wrong curve only at the first login,
 * and accepts short keys.
 */
function refuseUnfit(key: KeyObject, algorithm: JwtAlgorithm, { option, path }: KeyFile): void {
  const { curve }: Method = METHODS[algorithm];
  const { namedCurve, modulusLength } = key.asymmetricKeyDetails ?? {};
  if (curve && namedCurve !== CURVES[curve])
    throw invalidOptions(
      `${option}: ${algorithm} needs a key on ${curve}, and that of ${path} is on ${namedCurve}`,
    );
  if (modulusLength !== undefined && modulusLength < RSA_BITS_MIN)
    throw invalidOptions(
      `${option}: the key of ${path} has ${modulusLength} bits, and ${algorithm} needs ${RSA_BITS_MIN} or more`,
    );
}

function privateKeyOf(file: KeyFile, kind: KeyKind): KeyObject {
  const key = firstBlockOf(file);
  const forms = kind.privateForms.map((type) => () => createPrivateKey({ key, format: 'der', type }));
  return keyOf(file, { kind, forms, what: 'private key' });
}

function publicKeyOf(file: KeyFile, kind: KeyKind): KeyObject {
  const der = firstBlockOf(file);
  const forms = kind.publicForms.map((form) => () => publicKeyIn(der, form));
  return keyOf(file, { kind, forms, what: 'public key' });
}

function publicKeyIn(key: Buffer, form: KeyKind['publicForms'][number]): KeyObject | undefined {
  if (form === 'certificate') return new X509Certificate(key).publicKey;
  const found = createPublicKey({ key, format: 'der', type: form });
  // Node accepts a private key here and derives the public key from it, but etcd does not. Comparing the exported key
  // with the input rejects that case.
  return found.export({ format: 'der', type: form }).equals(key) ? found : undefined;
}

interface KeySearch {
  kind: KeyKind;
  forms: readonly (() => KeyObject | undefined)[];
  what: string;
}

function keyOf({ option, path }: KeyFile, { kind, forms, what }: KeySearch): KeyObject {
  let cause: unknown;
  for (const form of forms) {
    try {
      const key = form();
      if (key?.asymmetricKeyType === kind.type) return key;
    } catch (error) {
      cause ??= error;
    }
  }
  throw invalidOptions(`${option}: ${path} holds no ${kind.name} ${what}`, INVALID_AUTH_OPTIONS, cause);
}

/**
 * Returns the content of the first PEM block, regardless of its label. Later blocks are ignored, as in Go. The output
 * of `openssl ecparam -genkey` starts with a block that names the curve, so both etcd and this server reject it.
 */
function firstBlockOf({ option, path, bytes }: KeyFile): Buffer {
  for (const [, , body] of bytes.toString('latin1').matchAll(PEM_BLOCK)) {
    const base64 = body!.replace(PEM_HEADERS, '').replaceAll(/\s/g, '');
    if (BASE64.test(base64)) return Buffer.from(base64, 'base64');
  }
  throw invalidOptions(`${option}: ${path} is not PEM: no block between -----BEGIN … and -----END … lines`);
}

const PEM_BLOCK = /^-----BEGIN (.+)-----[ \t\r]*\n([^]*?)^-----END \1-----/gm;
/** Header lines of an encrypted key. The body that follows them cannot be parsed. */
const PEM_HEADERS = /^(?:[^\n:]+:[^\n]*\n)+\r?\n/;
const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;
