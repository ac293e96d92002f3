/** Decodes DER with @peculiar/asn1-schema. The library is large, so import the users of this file on demand. */
import { AsnConvert } from '@peculiar/asn1-schema';
import { CorruptError } from '../../errors.ts';

/**
 * Decodes a value of the given ASN.1 type. Throws `server.tls`. The library skips elements that the type does not expect,
 * so a damaged length can hide the elements after it. `isComplete` rejects such input.
 */
export function parseDer<T>(
  der: Uint8Array | ArrayBuffer,
  type: new () => T,
  { isComplete = false } = {},
): T {
  // The default limits would reject a revocation list with a few thousand entries.
  const berOptions = { maxNodes: der.byteLength, maxContentLength: der.byteLength };
  try {
    const value = AsnConvert.parse(der, type, { berOptions });
    if (isComplete && AsnConvert.serialize(value).byteLength !== der.byteLength)
      throw new SyntaxError('some bytes were skipped');
    return value;
  } catch (cause) {
    throw new CorruptError('server.tls', 'not the DER of a certificate or a revocation list', { cause });
  }
}
