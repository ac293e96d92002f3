/** Reads the certificate extensions that Node does not expose, and checks name constraints like Go (RFC 5280 §4.2.1). */
import type { X509Certificate } from 'node:crypto';
import { readElement } from './der.ts';

interface Field {
  tag: number;
  body: Buffer;
}

const TAG = {
  boolean: 1,
  integer: 2,
  permitted: 0xa0,
  excluded: 0xa1,
  extensions: 0xa3,
  dns: 0x82,
  ip: 0x87,
};
/** The last byte of an OID below 2.5.29. */
const OID = { altName: 17, basicConstraints: 19, nameConstraints: 30 };
/** The extensions that Go understands, so that they may be critical. */
const KNOWN_OIDS = [14, 15, 17, 19, 30, 31, 32, 33, 35, 36, 37, 54];
/** Tags of the names that Go can constrain: email, DNS, URI and IP. */
const CONSTRAINED_TAGS = [0x81, TAG.dns, 0x86, TAG.ip];

/** Splits DER into its elements. Throws `server.tls` if it is malformed. */
function elementsOf(bytes: Buffer = Buffer.alloc(0)): Field[] {
  const elements: Field[] = [];
  for (let at = 0; at < bytes.length;) {
    const { tag, start, end } = readElement(bytes, at);
    elements.push({ tag, body: bytes.subarray(start, end) });
    at = end;
  }
  return elements;
}

/** Returns the elements inside the first element. */
const fieldsOf = (bytes: Buffer | undefined): Field[] => elementsOf(elementsOf(bytes)[0]?.body);

function extensionsOf({ raw }: X509Certificate): Array<{ id: number; isCritical: boolean; value: Buffer }> {
  const list = elementsOf(fieldsOf(raw)[0]!.body).find(({ tag }) => tag === TAG.extensions);
  return fieldsOf(list?.body).map(({ body }) => {
    const fields = elementsOf(body);
    const oid = fields[0]!.body;
    return {
      id: oid.length === 3 && oid.readUInt16BE() === 0x551d ? oid[2]! : -1,
      isCritical: fields.some((one) => one.tag === TAG.boolean && one.body[0] !== 0),
      value: fields.at(-1)!.body,
    };
  });
}

const fieldsOfExtension = (certificate: X509Certificate, wanted: number): Field[] =>
  fieldsOf(extensionsOf(certificate).find(({ id }) => id === wanted)?.value);

/** Returns whether the certificate has a critical extension that Go does not know. Throws `server.tls` for bad DER. */
export function hasUnknownCriticalExtension(certificate: X509Certificate): boolean {
  return extensionsOf(certificate).some(({ id, isCritical }) => isCritical && !KNOWN_OIDS.includes(id));
}

/** Returns whether a CA's constraints allow the certificates below it, leaf first. Throws `server.tls` for bad DER. */
export function allowsChain(issuer: X509Certificate, below: readonly X509Certificate[]): boolean {
  const limit = fieldsOfExtension(issuer, OID.basicConstraints).find(({ tag }) => tag === TAG.integer)?.body;
  if (limit && below.length - 1 > limit.reduce((value, byte) => value * 256 + byte, 0)) return false;

  const extension = extensionsOf(issuer).find(({ id }) => id === OID.nameConstraints);
  const subtreesOf = (wanted: number): Field[] =>
    elementsOf(fieldsOf(extension?.value).find(({ tag }) => tag === wanted)?.body).flatMap(({ body }) =>
      elementsOf(body).slice(0, 1),
    );
  const [permitted, excluded] = [subtreesOf(TAG.permitted), subtreesOf(TAG.excluded)];
  const isUnderstood = [...permitted, ...excluded].every(({ tag }) => CONSTRAINED_TAGS.includes(tag));
  if (extension?.isCritical && !isUnderstood) return false;

  const names = below.flatMap((one) => fieldsOfExtension(one, OID.altName));
  return names.every((name) => {
    const [inside, outside] = [permitted, excluded].map((list) => list.filter(({ tag }) => tag === name.tag));
    if (!CONSTRAINED_TAGS.includes(name.tag) || inside!.length + outside!.length === 0) return true;
    // Constraints on email addresses and URIs are not evaluated, so such a name is rejected.
    if (name.tag !== TAG.dns && name.tag !== TAG.ip) return false;
    const matches = ({ body }: Field): boolean =>
      (name.tag === TAG.ip ? isInSubnet : isInDomain)(name.body, body);
    return (inside!.length === 0 || inside!.some(matches)) && !outside!.some(matches);
  });
}

/** `subnet` is an address followed by its mask. */
function isInSubnet(address: Buffer, subnet: Buffer): boolean {
  return (
    subnet.length === 2 * address.length &&
    address.every((byte, at) => ((byte ^ subnet[at]!) & subnet[address.length + at]!) === 0)
  );
}

/** A domain with a leading dot matches only its subdomains. An empty one matches every name. */
function isInDomain(name: Buffer, domain: Buffer): boolean {
  const [host, suffix] = [name.toString().toLowerCase(), domain.toString().toLowerCase()];
  return suffix === '' || host === suffix || host.endsWith(suffix.startsWith('.') ? suffix : `.${suffix}`);
}
