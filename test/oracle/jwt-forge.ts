/** Generates keys for each JWT algorithm, and builds valid and invalid tokens with them. */
import { constants, createHmac, generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const ALGORITHMS = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
  'HS256',
  'HS384',
  'HS512',
] as const;

export type Algorithm = (typeof ALGORITHMS)[number];

const CURVES = { ES256: 'prime256v1', ES384: 'secp384r1', ES512: 'secp521r1' } as const;

/** Key files of one algorithm, as `--auth-token` names them. */
export interface Keys {
  readonly algorithm: Algorithm;
  /** Absent for a shared secret. */
  readonly publicFile?: string;
  readonly privateFile: string;
  /** Content of the public key file. Absent for a shared secret. */
  readonly publicText?: string;
  readonly secret?: Buffer;
  readonly privateKey?: KeyObject;
}

/** Generates keys in the common formats: PKCS #1, SEC 1, PKCS #8 and SPKI. */
export function makeKeys(algorithm: Algorithm, folder: string, name = 'key'): Keys {
  const privateFile = join(folder, `${name}.private`);
  if (algorithm.startsWith('HS')) {
    const secret = Buffer.from(randomBytes(64).toString('base64'));
    writeFileSync(privateFile, secret);
    return { algorithm, privateFile, secret };
  }
  const { publicKey, privateKey } = pairFor(algorithm);
  const isOldForm = algorithm.endsWith('256');
  const oldType = algorithm.startsWith('ES') ? 'sec1' : 'pkcs1';
  const privateText = privateKey.export({ format: 'pem', type: isOldForm ? oldType : 'pkcs8' });
  const isOldPublic = algorithm === 'RS256' || algorithm === 'PS256';
  const publicText = publicKey.export({ format: 'pem', type: isOldPublic ? 'pkcs1' : 'spki' });
  const publicFile = join(folder, `${name}.public`);
  writeFileSync(privateFile, privateText);
  writeFileSync(publicFile, publicText);
  return { algorithm, publicFile, privateFile, publicText, privateKey };
}

function pairFor(algorithm: Algorithm): { publicKey: KeyObject; privateKey: KeyObject } {
  if (algorithm === 'ES256' || algorithm === 'ES384' || algorithm === 'ES512')
    return generateKeyPairSync('ec', { namedCurve: CURVES[algorithm] });
  if (algorithm === 'EdDSA') return generateKeyPairSync('ed25519');
  return generateKeyPairSync('rsa', { modulusLength: 2048 });
}

/** Options for making an invalid signature. */
interface Style {
  /** Encodes an elliptic curve signature as DER instead of two concatenated numbers. */
  isDer?: boolean;
  saltLength?: number;
}

/** Signs a text with the given keys. */
export function signatureOf(text: string, algorithm: Algorithm, keys: Keys, style: Style = {}): Buffer {
  const hash = `sha${algorithm.slice(2)}`;
  const { secret, privateKey: key } = keys;
  if (secret) return createHmac(hash, secret).update(text).digest();
  const data = Buffer.from(text);
  if (!key) return Buffer.alloc(0);
  if (algorithm === 'EdDSA') return sign(null, data, key);
  if (algorithm.startsWith('ES'))
    return sign(hash, data, { key, dsaEncoding: style.isDer ? 'der' : 'ieee-p1363' });
  if (algorithm.startsWith('RS')) return sign(hash, data, { key, padding: constants.RSA_PKCS1_PADDING });
  const saltLength = style.saltLength ?? constants.RSA_PSS_SALTLEN_DIGEST;
  return sign(hash, data, { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength });
}

/** Encodes a part of a token: an object as JSON, or a string verbatim. */
export function partOf(value: object | string): string {
  return Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)).toString('base64url');
}

/** Builds a token from a header, claims and a signature of both. */
export function tokenOf(
  header: object | string,
  claims: object | string,
  signer: (text: string) => Buffer,
): string {
  const text = `${partOf(header)}.${partOf(claims)}`;
  return `${text}.${signer(text).toString('base64url')}`;
}
