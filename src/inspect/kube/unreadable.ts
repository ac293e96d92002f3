/** Explains why a stored value has no object. */
import type { Finding } from '../../errors.ts';
import type { KubeValue } from '../../format/kube/value.ts';

/** An object that cannot be read in full. */
export interface Unreadable {
  /** The key in etcd. */
  key: string;
  /** With `unknown-fields`, the manifest was written without those fields. Otherwise there is no manifest. */
  kind: 'encrypted' | 'kms' | 'unsupported' | 'undecodable' | 'unknown-fields';
  /** The cause in words. */
  reason: string;
}

/** Returns why a value has no object. */
export function explainUnreadable(key: string, value: KubeValue): Unreadable {
  const { encoding, provider, keyName, apiVersion, kind, problem } = value;
  if (encoding === 'encrypted') {
    const reason = provider === undefined ? 'encrypted' : `encrypted by ${provider}, key ${keyName}`;
    return { key, kind: provider === 'kms' ? 'kms' : 'encrypted', reason };
  }
  if (encoding === 'cbor')
    return { key, kind: 'unsupported', reason: 'stored as CBOR, which is not supported' };
  if (encoding === 'json' && problem !== undefined) return { key, kind: 'unsupported', reason: problem };
  if (kind !== undefined && problem === undefined)
    return { key, kind: 'unsupported', reason: `unknown type ${apiVersion} ${kind}` };
  return { key, kind: 'undecodable', reason: `it does not decode${problem ? `: ${problem}` : ''}` };
}

/** Returns the finding for a value without an object. */
export function unreadableFinding(file: string, key: string, value: KubeValue): Finding {
  const { kind, reason } = explainUnreadable(key, value);
  const isMalformed = kind === 'undecodable';
  const soundCode = kind === 'unsupported' ? 'kube.unsupported' : 'kube.encrypted';
  return {
    code: isMalformed ? 'proto.malformed' : soundCode,
    severity: 'lossy',
    where: { file },
    message: `${key}: ${reason}${isMalformed ? '' : `; ${UNREADABLE_HINTS[kind]}`}`,
    // A client can have stored these bytes, so `verify` does not object to them.
    affects: 'call',
  };
}

export const UNREADABLE_HINTS: Readonly<Record<Unreadable['kind'], string>> = {
  encrypted: 'pass --encryption-config with a file that has the key',
  kms: 'only an API server with the KMS plugin can decrypt; connect one to etcdkit serve',
  unsupported: 'an API server can read it; connect one to etcdkit serve',
  undecodable: '--rev selects an earlier version, and k8s get -w jsonl shows what is stored',
  'unknown-fields': 'use a newer etcdkit, or add the missing fields to the manifests',
};
