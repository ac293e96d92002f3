/** Encrypted Kubernetes objects, and the configurations that read them. */
import { createCipheriv, createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { sealed, buildDatabase, deletion, put } from '../store/database-builder.ts';

/** The key with which the API server of the fixtures has encrypted one Secret. */
const FIXTURE_SECRET = Buffer.from('fixture-only-32-byte-aescbc-key!');

export const secretNamed = (name: string): Buffer => createHash('sha256').update(name).digest();

export const aescbc = (name: string, secret = secretNamed(name)): object => ({
  aescbc: { keys: [{ name, secret: secret.toString('base64') }] },
});

export const IDENTITY_PROVIDER = { identity: {} };

/** Returns an EncryptionConfiguration with the providers of each resource. */
export function encryptionConfig(rules: Record<string, object[]>): string {
  const resources = Object.entries(rules).map(([name, providers]) => ({ resources: [name], providers }));
  return JSON.stringify({
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources,
  });
}

export const FIXTURE_CONFIG = encryptionConfig({
  secrets: [aescbc('key1', FIXTURE_SECRET), IDENTITY_PROVIDER],
});

export const PLAIN_SECRET = '{"apiVersion":"v1","kind":"Secret"}';

export function encryptedWith(name: string, seed = 0): Buffer {
  const iv = secretNamed(String(seed)).subarray(0, 16);
  const cipher = createCipheriv('aes-256-cbc', secretNamed(name), iv);
  return Buffer.concat([
    Buffer.from(`k8s:enc:aescbc:v1:${name}:`),
    iv,
    cipher.update(PLAIN_SECRET),
    cipher.final(),
  ]);
}

/** Writes a backup with one revision for each value. A relative key lies below `/registry/`. Null deletes. */
export function writeValues(
  path: string,
  writes: Array<[key: string, value: Buffer | string | null]>,
): string {
  const live = new Map<string, { createRevision: number; version: number }>();
  const records = writes.map(([name, value], at) => {
    const key = name.startsWith('/') ? name : `/registry/${name}`;
    if (value === null) {
      live.delete(key);
      return deletion(at + 2, key);
    }
    const { createRevision = at + 2, version = 0 } = live.get(key) ?? {};
    live.set(key, { createRevision, version: version + 1 });
    return put(at + 2, key, { value, ...live.get(key) });
  });
  writeFileSync(path, sealed(buildDatabase({ records })));
  return path;
}
